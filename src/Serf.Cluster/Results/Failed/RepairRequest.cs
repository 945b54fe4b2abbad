using System;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Results.Failed;

/// <summary>What an operator does with the failed events of a node.</summary>
internal enum RepairAction : byte
{
    /// <summary>Shows those of a name, and the progress of their last retry.</summary>
    List,

    /// <summary>Begins to retry those of a name.</summary>
    Retry,

    /// <summary>Discards those of a name, and stops their retry.</summary>
    Clear,

    /// <summary>Discards one.</summary>
    Discard,

    /// <summary>The same, and also gives up an event that a handler still retries.</summary>
    Cancel,
}

/// <summary>A request about the failed events of each node (<c>docs/protocol/failed-events.md#requests</c>).</summary>
internal sealed record RepairRequest(RepairAction Action, ByteString Name = default)
{
    public const int LimitMax = 1000;

    private static readonly TimeSpan _sinceMax = TimeSpan.FromDays(36_500);

    /// <summary>For the actions on one event.</summary>
    public EventId Id { get; init; }

    /// <summary>If not zero, all stored events of at most this age are meant, and not the failed ones.</summary>
    public TimeSpan Since { get; init => field = value < _sinceMax ? value : _sinceMax; }

    /// <summary>The most events that a node lists.</summary>
    public int Limit { get; init; }

    /// <summary>Tells a retry from others of the same name. A repeated request with it begins nothing.</summary>
    public ulong Token { get; init; }

    /// <summary>The nodes that are asked.</summary>
    public EventTarget Target { get; init; } = EventTarget.Of([], []);

    /// <summary>Of <see cref="Content"/>, for a retry; null for none.</summary>
    public Signature? Signature { get; init; }

    /// <summary>The retry of one event has no payload, so neither signature can stand for the other.</summary>
    public SignedContent Content =>
        new(SignedKind.Retry, Name, Target.Bytes, ByteText.ToBytes($"{(long)Since.TotalMilliseconds}"));

    /// <returns>Null if the bytes are damaged, or ask for something that this release cannot do.</returns>
    public static RepairRequest? Read(ReadOnlySpan<byte> bytes)
    {
        VarintReader fields = new(bytes);
        RepairRequest request = new(
            (RepairAction)fields.Number((ulong)RepairAction.Cancel), ByteString.Copy(fields.Text()))
        {
            Id = new EventId(fields.Number(Limits.LamportTimeMax - 1), fields.Number()),
            Since = TimeSpan.FromMilliseconds((long)fields.Number((ulong)_sinceMax.TotalMilliseconds)),
            Limit = (int)fields.Number(LimitMax),
            Token = fields.Number(),
            Signature = Signature.Read(fields.Text()),
        };
        ReadOnlySpan<byte> target = fields.Text();
        if (fields.IsDamaged || !(target.IsEmpty || target.StartsWith(EventTarget.Separator)))
        {
            return null;
        }

        return target.IsEmpty ? request : request with { Target = EventTarget.In(ByteString.Copy(target)) };
    }

    public byte[] ToBytes()
    {
        using ByteBuffer output = new();
        Varint.Write((ulong)Action, output);
        Varint.WriteText(Name.Span, output);
        Varint.Write(Id.Time, output);
        Varint.Write(Id.Hash, output);
        Varint.Write((ulong)Since.TotalMilliseconds, output);
        Varint.Write((ulong)Limit, output);
        Varint.Write(Token, output);
        Varint.WriteText(Signature is null ? default : Signature.Bytes, output);
        Varint.WriteText(Target.Bytes.Span, output);
        return output.Written.ToArray();
    }
}
