using Serf.Cluster;
using Serf.Deploys.Records;
using Serf.Primitives;

namespace Serf.Deploys.Alarms;

/// <summary>What a node knows of the last rollout of one name.</summary>
/// <param name="Key">See <see cref="RecordProbe.KeyOf"/>.</param>
/// <param name="Start">The Lamport time of its first event, which may be the transfer of its files.</param>
/// <param name="LamportTime">That of its last event.</param>
internal sealed record LastRollout(ByteString Key, ulong Start, ulong LamportTime)
{
    /// <summary>Its last event; null for an entry from the file.</summary>
    public UserEvent? Last { get; init; }

    /// <summary>Its client has closed it as failed or stopped, so no further batch will come.</summary>
    public bool IsGivenUp { get; set; }

    /// <summary>Null unless the rollout was closed as failed.</summary>
    public FailedRollout? Failure { get; set; }

    /// <summary>Null for a kept rollout, before the first batch, and after a newer event.</summary>
    public RolloutProgress? Progress { get; set; }

    public static LastRollout Of(UserEvent step) => new(
        RecordProbe.KeyOf(step), step.Rollout == default ? step.LamportTime : step.Rollout.Time, step.LamportTime)
    {
        Last = step,
    };

    public static LastRollout Read(ref VarintReader fields)
    {
        ByteString key = ByteString.Copy(fields.Text());
        return new(key, fields.Number(), fields.Number())
        {
            IsGivenUp = true,
            Failure = fields.Number(1) == 1 ? FailedRollout.Read(ref fields) : null,
            Progress = fields.Number(1) == 1 ? RolloutProgress.Read(key, ref fields) : null,
        };
    }

    public bool IsAfter(LastRollout other) => (Start, LamportTime).CompareTo((other.Start, other.LamportTime)) > 0;

    public void Write(ByteBuffer output)
    {
        Varint.WriteText(Key.Span, output);
        Varint.Write(Start, output);
        Varint.Write(LamportTime, output);
        Varint.Write(Failure is null ? 0UL : 1, output);
        Failure?.Write(output);
        Varint.Write(Progress is null ? 0UL : 1, output);
        Progress?.Write(output);
    }
}
