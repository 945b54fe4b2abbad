using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Health;

/// <summary>The failed events of one name on one node.</summary>
internal sealed record FailedCount(string Node, string Name, long Count);

/// <summary>The events that wait for the handlers of one node. It travels in the node's summary.</summary>
/// <param name="Events">The filters of the handler that is furthest behind.</param>
/// <param name="Node">The node that asks sets it.</param>
internal sealed record Backlog(string Events, long WaitingCount, string Node = "")
{
    private const int EventsLengthMax = 100;

    public static Backlog Read(ref VarintReader fields) =>
        new(ByteText.FromBytes(fields.Text()), (long)fields.Number(long.MaxValue));

    public void Write(ByteBuffer output)
    {
        Varint.WriteText(ByteText.ToBytes(Events[..int.Min(Events.Length, EventsLengthMax)]), output);
        Varint.Write((ulong)WaitingCount, output);
    }
}
