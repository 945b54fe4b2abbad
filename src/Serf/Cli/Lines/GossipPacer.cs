using System.Globalization;
using System.Text;
using Serf.Cli.Client;

namespace Serf.Cli.Lines;

/// <summary>
/// Tells when an agent of HashiCorp Serf is full. It confirms every event, but gossips the newest first, and members
/// drop an event that is 512 behind the newest.
/// </summary>
internal sealed class GossipPacer(RpcClient client)
{
    private const int EventCountMax = 128;

    private int _room = EventCountMax;

    /// <param name="isIdle">No request is open, so the agent can be asked.</param>
    public bool HasRoom(bool isIdle)
    {
        // The queue of an agent that is alone never shrinks.
        if (_room == 0 && isIdle
            && (Stat("event_queue") < EventCountMax || Stat("members") - Stat("failed") - Stat("left") <= 1))
        {
            _room = EventCountMax;
        }

        return _room > 0;
    }

    public void CountEvent() => _room--;

    private int Stat(string key) =>
        int.TryParse(client.Stat("serf", Encoding.UTF8.GetBytes(key)), NumberStyles.None, null, out int value)
            ? value
            : 0;
}
