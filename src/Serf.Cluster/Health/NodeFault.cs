using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Health;

/// <summary>
/// Something wrong that only its node can see. It travels in the node's summary
/// (<c>docs/protocol/alarms.md#faults-of-one-node</c>).
/// </summary>
/// <inheritdoc cref="Alarm" path="/param"/>
internal sealed class NodeFault(string kind, string name = "", string reason = "", string id = "")
{
    // One long text must not take the room of all other faults. The name of a job must stay whole.
    private const int TextLengthMax = Limits.OnceKeySizeMax;

    public string Kind => kind;

    public string Name { get; } = Cut(name);

    public string Reason { get; } = Cut(reason);

    public string Id => id;

    /// <summary>The failed events that the node keeps for a retry; 0 for a fault of another kind.</summary>
    public long EventCount { get; init; }

    public static NodeFault Read(ref VarintReader fields) => new(
        ByteText.FromBytes(fields.Text()), ByteText.FromBytes(fields.Text()), ByteText.FromBytes(fields.Text()),
        ByteText.FromBytes(fields.Text()))
    {
        EventCount = fields.Rest.IsEmpty ? 0 : (long)fields.Number(long.MaxValue),
    };

    public void Write(ByteBuffer output)
    {
        Varint.WriteText(ByteText.ToBytes(Kind), output);
        Varint.WriteText(ByteText.ToBytes(Name), output);
        Varint.WriteText(ByteText.ToBytes(Reason), output);
        Varint.WriteText(ByteText.ToBytes(Id), output);
        if (EventCount > 0)
        {
            Varint.Write((ulong)EventCount, output);
        }
    }

    private static string Cut(string text)
    {
        if (text.Length <= TextLengthMax)
        {
            return text;
        }

        return text[..(char.IsLowSurrogate(text[TextLengthMax]) ? TextLengthMax - 1 : TextLengthMax)];
    }
}
