using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Records;

/// <summary>What kind of event a <see cref="RunMark"/> stands for.</summary>
internal enum RunOrigin : byte
{
    Sent,

    /// <summary>A batch of a kept rollout. Those are ordered by their serials.</summary>
    Kept,

    /// <summary>A node has sent itself the kept version. That is no newer than any rollout.</summary>
    CatchUp,
}

/// <summary>What a record says of an event (<c>docs/protocol/rollouts.md#records</c>).</summary>
/// <param name="Rollout">The default unless the event is a batch.</param>
/// <param name="Content">From <see cref="ContentHash.Of"/>.</param>
/// <param name="Sender">The node that has sent it; empty if that is not known.</param>
internal sealed record RunMark(EventId Event, EventId Rollout, ulong Content, string Sender, RunOrigin Origin)
{
    /// <summary>Its place among rollouts. A plain event counts as a rollout of its own.</summary>
    public EventId Order => Rollout == default ? Event : Rollout;

    public static RunMark Of(UserEvent userEvent)
    {
        RunOrigin origin = userEvent.Role switch
        {
            EventRole.KeptBatch or EventRole.DeployBatch => RunOrigin.Kept,
            EventRole.KeptCatchUp or EventRole.DeployCatchUp => RunOrigin.CatchUp,
            _ => RunOrigin.Sent,
        };
        ulong content = ContentHash.Of(userEvent.Files, userEvent.Payload);
        return new(userEvent.Id, userEvent.Rollout, content, userEvent.Sender.ToString(), origin);
    }

    public static RunMark Read(ref VarintReader fields) => new(
        new EventId(fields.Number(), fields.Number()),
        new EventId(fields.Number(), fields.Number()),
        fields.Number(),
        ByteText.FromBytes(fields.Text()),
        (RunOrigin)fields.Number((ulong)RunOrigin.CatchUp));

    public bool IsNewerThan(EventId rollout) => Origin != RunOrigin.CatchUp && EventId.Compare(Order, rollout) > 0;

    public void Write(ByteBuffer output)
    {
        Varint.Write(Event.Time, output);
        Varint.Write(Event.Hash, output);
        Varint.Write(Rollout.Time, output);
        Varint.Write(Rollout.Hash, output);
        Varint.Write(Content, output);
        Varint.WriteText(ByteText.ToBytes(Sender), output);
        Varint.Write((ulong)Origin, output);
    }
}
