using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Cluster.Rpc;

/// <summary>Body of <c>event</c> and <c>publish</c>.</summary>
/// <param name="Payload">Null if none was given.</param>
/// <param name="Lifetime">Seconds after which no handler runs for the event; 0 for no limit.</param>
internal record struct EventRequest(
    ByteString Name, byte[]? Payload, bool Coalesce, uint Lifetime = 0) : IRecord
{
    /// <summary>The nodes that the event is for; null for all. Only <c>publish-to</c> has them.</summary>
    public EventTarget? Target { get; init; }

    /// <summary>The client will wait for the results.</summary>
    public bool IsAwaited { get; set; }

    /// <summary>The event must not overtake the connection's previous one, if the agent had no room for that.</summary>
    public bool IsChained { get; set; }

    /// <summary>The agent must not send an event that every node would refuse for its signature.</summary>
    public bool IsChecked { get; set; }

    /// <summary>The client would rather wait than make the store drop events of this agent's handlers.</summary>
    public bool IsPaced { get; set; }

    /// <summary>Only for <c>publish</c>: the name must be a queue, and is made one if it is none.</summary>
    public bool IsJob { get; set; }

    /// <summary>Only with <see cref="IsJob"/>: the sender's W3C <c>traceparent</c>; empty for none.</summary>
    public ByteString Trace { get; set; }

    /// <summary>See <see cref="EventOrder.Key"/>.</summary>
    public ByteString Key { get; set; }

    /// <summary>What the node sends, once <see cref="Target"/> is part of the name.</summary>
    public readonly EventOrder Order =>
        new(Name, Payload, Coalesce) { Lifetime = Lifetime, IsAwaited = IsAwaited, Trace = Trace, Key = Key };

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        if (fields.Includes(IsAwaited))
        {
            IsAwaited = fields.Flag(4, "Awaited"u8, IsAwaited);
        }

        if (fields.Includes(IsChained))
        {
            IsChained = fields.Flag(5, "Chained"u8, IsChained);
        }

        IsChecked = fields.Flag(8, "Checked"u8, IsChecked, isOptional: true);
        Coalesce = fields.Flag(2, "Coalesce"u8, Coalesce);
        IsJob = fields.Flag(6, "Job"u8, IsJob, isOptional: true);
        Key = fields.Includes(!Key.IsEmpty) ? fields.Text(9, "Key"u8, Key) : default;
        if (fields.Includes(Lifetime != 0))
        {
            Lifetime = fields.Number(3, "Lifetime"u8, Lifetime);
        }

        Name = fields.Text(0, "Name"u8, Name);
        IsPaced = fields.Flag(10, "Paced"u8, IsPaced, isOptional: true);
        Payload = fields.Bytes(1, "Payload"u8, Payload);
        if (fields.Includes(!Trace.IsEmpty))
        {
            Trace = fields.Text(7, "Trace"u8, Trace);
        }
    }
}
