using Serf.Primitives;

namespace Serf.Cluster.History;

/// <summary>How a job has ended.</summary>
internal enum JobOutcome : byte
{
    Ok = 0,

    /// <summary>The last attempt of its handler failed.</summary>
    Failed = 1,

    /// <summary>A user cancelled or skipped it.</summary>
    Skipped = 2,

    /// <summary>It was too old when its turn came.</summary>
    Expired = 3,

    /// <summary>It has not ended: other nodes know it under another Lamport time. Only its sender has this
    /// completion.</summary>
    Retimed = 4,
}

/// <summary>A job has ended, or is given up.</summary>
/// <param name="Node">The node that has ended it, see <see cref="EventOrigin.HashOf"/>.</param>
/// <param name="At">Milliseconds since 1970. For <see cref="JobOutcome.Retimed"/>, the new Lamport
/// time.</param>
internal readonly record struct JobCompletion(EventId Id, JobOutcome Outcome, uint Node, long At)
{
    /// <summary>A handler has run for the job.</summary>
    public bool IsRun => Outcome is JobOutcome.Ok or JobOutcome.Failed;

    /// <summary>Nothing brings the job back. A failed job can still be retried.</summary>
    public bool IsFinal => Outcome is JobOutcome.Ok or JobOutcome.Skipped or JobOutcome.Expired;

    /// <summary>The job was cancelled or has expired. A completion without a node stands for a tombstone.</summary>
    public bool IsDrop => Node != 0 && Outcome is JobOutcome.Skipped or JobOutcome.Expired;

    /// <summary>The word for the outcome in the history and over HTTP.</summary>
    public string OutcomeText => Outcome switch
    {
        JobOutcome.Ok => "ok",
        JobOutcome.Failed => "failed",
        JobOutcome.Skipped => "skipped",
        _ => "expired",
    };

    internal static EventId ReadId(ref VarintReader parts) =>
        new(parts.Number(Limits.LamportTimeMax - 1), parts.Fixed(sizeof(ulong)));

    internal static void WriteId(EventId id, ByteBuffer output)
    {
        Varint.Write(id.Time, output);
        Varint.WriteFixed(id.Hash, sizeof(ulong), output);
    }

    /// <param name="last">The highest valid outcome. Higher values indicate damage.</param>
    internal static JobCompletion Read(ref VarintReader parts, JobOutcome last = JobOutcome.Expired) =>
        ReadEnd(ReadId(ref parts), ref parts, last);

    /// <summary>Reads what <see cref="WriteEnd"/> has written.</summary>
    internal static JobCompletion ReadEnd(
        EventId id, ref VarintReader parts, JobOutcome last = JobOutcome.Expired) => new(
        id,
        (JobOutcome)parts.Number((ulong)last),
        (uint)parts.Fixed(sizeof(uint)),
        (long)parts.Number(long.MaxValue));

    internal void Write(ByteBuffer output)
    {
        WriteId(Id, output);
        WriteEnd(output);
    }

    /// <summary>Writes all but the ID.</summary>
    internal void WriteEnd(ByteBuffer output)
    {
        output.WriteByte((byte)Outcome);
        Varint.WriteFixed(Node, sizeof(uint), output);
        Varint.Write((ulong)At, output);
    }
}
