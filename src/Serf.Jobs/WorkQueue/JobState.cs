using System;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>The phases of one turn of a job, in their order.</summary>
internal enum JobPhase : byte
{
    /// <summary>A node holds the job, unless that node has died.</summary>
    Running = 0,

    Waiting = 1,

    /// <summary>The job is given up, and is kept until somebody retries or cancels it.</summary>
    Failed = 2,
}

/// <summary>The words for <see cref="JobPhase"/> in the output, over RPC and over HTTP.</summary>
internal static class JobPhases
{
    public static string Label(this JobPhase phase) => phase switch
    {
        JobPhase.Running => "running",
        JobPhase.Waiting => "waiting",
        _ => "failed",
    };
}

/// <summary>
/// The replicated state of an open job: a last-writer-wins register, ordered by <see cref="IsAfter"/>
/// (<c>docs/protocol/queue.md#job-states</c>).
/// </summary>
/// <param name="Turn">Rises each time that a node takes the job, and with each requested retry.</param>
/// <param name="Node">The node of this turn, see <see cref="EventOrigin.HashOf"/>.</param>
/// <param name="At">When the phase began, in milliseconds since 1970.</param>
internal sealed record JobState(uint Turn, JobPhase Phase, uint Node, long At)
{
    /// <summary>The workers that leave a failed job to the others. Members refuse a state that lists more.</summary>
    internal const int FailedOnCountMax = 4;

    internal const int ReasonSizeMax = 120;

    /// <summary>
    /// The <see cref="FailureCount"/> of a job that has one attempt left, whatever the retries of its next worker are.
    /// Release 2.0 refuses a state with a further field.
    /// </summary>
    internal const ushort LastAttemptFailureCount = ushort.MaxValue;

    // Only in sums, so that a node with a placeholder fetches the worker's state.
    private const ulong PlaceholderPhase = 3;

    // In place of DelaySeconds, it says that BackoffSeconds follow the nodes of FailedOn.
    private const byte BackoffMark = byte.MaxValue;

    // Before the count of FailedOn, it says that a string with the fields of a later release comes first.
    private const byte FurtherFieldsMark = 8;

    // Few states have one, and a full queue can have a state for each job.
    private readonly BoxedRetry? _retry;

    public static JobState New { get; } = new(0, JobPhase.Waiting, 0, 0);

    internal static ByteString LeavingReason { get; } = ByteString.FromText("it has called serf leave");

    internal static ByteString BehindLeaveReason { get; } = ByteString.FromText("its handler has called serf leave");

    /// <summary>Runs that have failed or were interrupted, ever.</summary>
    public ushort RunCount { get; init; }

    /// <summary>Runs that have failed since the job was sent, or since the last requested retry.</summary>
    public ushort FailureCount { get; init; }

    /// <summary>How often a node has died while it held the job, in the same time.</summary>
    public byte CrashCount { get; init; }

    /// <summary>How long the job waits before its next run.</summary>
    public byte DelaySeconds { get; init; }

    /// <summary>
    /// Or the pause of a handler with <c>backoff</c>, which counts from <see cref="At"/>. Such a state has room for
    /// one node less in <see cref="FailedOn"/>.
    /// </summary>
    public int BackoffSeconds { get; init; }

    /// <summary>The last nodes on which the job has failed or was given back, the latest first.</summary>
    public uint[] FailedOn { get; init; } = [];

    /// <summary>Why the last run has failed; empty if none has.</summary>
    public ByteString Reason { get; init; }

    /// <summary>The last requested retry; the default for none.</summary>
    public RetryRequest Retry
    {
        get => _retry?.Request ?? default;
        init => _retry = value == default ? null : new BoxedRetry(value);
    }

    /// <summary>The job waits because a run has failed or crashed.</summary>
    internal bool AwaitsRetry => Phase == JobPhase.Waiting && (FailureCount > 0 || CrashCount > 0);

    /// <summary>The job waits for <see cref="BackoffSeconds"/>, or has done so.</summary>
    internal bool HasBackoff => BackoffSeconds > 0;

    /// <summary>With <see cref="HasBackoff"/>: when the next try is due, in milliseconds since 1970.</summary>
    internal long RetryAt => JobDelay.EndOf(TimeSpan.FromSeconds(BackoffSeconds), At);

    /// <summary>The job has asked its agent to leave, and goes on running. See <see cref="LeavingJobs"/>.</summary>
    internal bool IsLeaving => Phase == JobPhase.Running && Reason == LeavingReason;

    /// <summary>It <see cref="IsLeaving"/>, or its program has it in the same batch as such a job.</summary>
    internal bool OutlivesNode => IsLeaving || (Phase == JobPhase.Running && Reason == BehindLeaveReason);

    /// <summary>A node has made this state from a failed completion, which has no reason and no counts.</summary>
    internal bool IsPlaceholder => Phase == JobPhase.Failed && FailureCount == 0 && Reason.IsEmpty;

    /// <summary>Differs between any two states of a job, for the sums that nodes compare.</summary>
    internal ulong Mixed
    {
        get
        {
            ulong phase = IsPlaceholder ? PlaceholderPhase : (ulong)Phase;
            return new EventId((ulong)At, ((((ulong)Turn << 2) | phase) << 32) | Node).Mixed;
        }
    }

    /// <summary>An upper bound for the bytes that <see cref="Write"/> writes.</summary>
    internal int SizeMax => 56 + Reason.Length + (Retry.Signature is null ? 0 : Signature.Size);

    public bool IsAfter(JobState other)
    {
        if (Turn != other.Turn)
        {
            return Turn > other.Turn;
        }

        if (Phase != other.Phase)
        {
            return Phase > other.Phase;
        }

        if (At != other.At)
        {
            return At > other.At;
        }

        if (Node != other.Node)
        {
            return Node > other.Node;
        }

        return other.IsPlaceholder && !IsPlaceholder;
    }

    internal static JobState Read(ref VarintReader parts)
    {
        // The limit leaves room for further turns.
        JobState state = new(
            (uint)parts.Number(int.MaxValue),
            (JobPhase)parts.Number((ulong)JobPhase.Failed),
            (uint)parts.Fixed(sizeof(uint)),
            (long)parts.Number(long.MaxValue))
        {
            RunCount = (ushort)parts.Number(ushort.MaxValue),
            FailureCount = (ushort)parts.Number(ushort.MaxValue),
            CrashCount = (byte)parts.Number(byte.MaxValue),
            DelaySeconds = (byte)parts.Number(byte.MaxValue),
            Reason = Shorten(parts.Text()),
            Retry = new RetryRequest(parts.Number(), Signature.Read(parts.Text())),
            FailedOn = ReadFailedOn(ref parts),
        };
        if (state is { DelaySeconds: BackoffMark, FailedOn: [.. uint[] nodes, uint seconds] })
        {
            int pause = state.AwaitsRetry ? (int)Math.Min(seconds, JobDelay.Max.TotalSeconds) : 0;
            state = state with { DelaySeconds = 0, BackoffSeconds = pause, FailedOn = nodes };
        }

        return state.Turn == 0 ? New : state;
    }

    internal static ByteString Shorten(ReadOnlySpan<byte> reason) =>
        ByteString.Copy(reason[..Math.Min(reason.Length, ReasonSizeMax)]);

    internal void Write(ByteBuffer output)
    {
        Varint.Write(Turn, output);
        Varint.Write((ulong)Phase, output);
        Varint.WriteFixed(Node, sizeof(uint), output);
        Varint.Write((ulong)At, output);
        Varint.Write(RunCount, output);
        Varint.Write(FailureCount, output);
        Varint.Write(CrashCount, output);
        Varint.Write(BackoffSeconds > 0 ? BackoffMark : DelaySeconds, output);
        Varint.WriteText(Reason.Span, output);
        Varint.Write(Retry.Number, output);
        Varint.WriteText(Retry.Signature is { } signature ? signature.Bytes : [], output);
        uint[] nodes = BackoffSeconds > 0 ? [.. FailedOn, (uint)BackoffSeconds] : FailedOn;
        Varint.Write((ulong)nodes.Length, output);
        foreach (uint node in nodes)
        {
            Varint.WriteFixed(node, sizeof(uint), output);
        }
    }

    /// <summary>The state of a failed job as the history knows it.</summary>
    internal JobCompletion FailureCompletion(EventId id) => new(id, JobOutcome.Failed, Node, At);

    private static uint[] ReadFailedOn(ref VarintReader parts)
    {
        if (parts.Rest is [FurtherFieldsMark, ..])
        {
            _ = parts.Number();
            _ = parts.Text();
        }

        uint[] nodes = new uint[parts.Number(FailedOnCountMax)];
        for (int index = 0; index < nodes.Length; index++)
        {
            nodes[index] = (uint)parts.Fixed(sizeof(uint));
        }

        return nodes;
    }

    private sealed record BoxedRetry(RetryRequest Request);
}
