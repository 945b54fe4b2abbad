using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Cluster.Snapshot;
using Serf.Cluster.Store.Format;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.Membership;
using Serf.Swim.Requests;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster;

/// <summary>
/// The options, the log, the random numbers and the gossip layer that all parts of a node use.
/// </summary>
internal sealed class NodeContext
{
    /// <summary>
    /// How far ahead of the local clock a message may be: a million steps a second for twelve days. A node
    /// that is further behind learns the time from a push/pull.
    /// </summary>
    private const ulong LamportStepMax = 1UL << 40;

    /// <summary>
    /// The same limit above <see cref="LamportClock.ValueMax"/>. Using up the remaining times takes 2^38
    /// messages.
    /// </summary>
    public const ulong LamportHighStepMax = 1UL << 24;

    private readonly Queue<Action<Instant>> _later = new();
    private Prng _random;

    public NodeContext(
        SerfOptions options, SwimOptions swimOptions, ISerfEffects effects, ISwimEffects swimEffects,
        IPartObserver observer, ISwimObserver swimObserver, ulong seed)
    {
        Options = options;
        Tags = options.Tags;
        Effects = effects;
        Observer = observer;
        Log = swimEffects.Log;
        Metrics = swimEffects.Metrics;
        ThrottledLog = new ThrottledLog(Log, "serf");
        ForcedLeaves = new ForcedLeaves(this);
        MemberSigners = new MemberSigners(effects);
        _random = new Prng(seed);
        RunId = new Prng(seed + 1).NextUInt64() | 1;
        Swim = new SwimNode(swimOptions, swimEffects, swimObserver, _random.NextUInt64());
    }

    public SerfOptions Options { get; }

    public ISerfEffects Effects { get; }

    public IPartObserver Observer { get; }

    /// <summary>An extension may set this while it is constructed.</summary>
    public IQueueDirectory Queues { get; set; } = new NoQueues();

    public ILog Log { get; }

    public IMetrics Metrics { get; }

    /// <summary>For log lines that peers can cause.</summary>
    public ThrottledLog ThrottledLog { get; }

    public ForcedLeaves ForcedLeaves { get; }

    public MemberSigners MemberSigners { get; }

    public ref Prng Random => ref _random;

    /// <summary>A random number other than 0, which is new at each start.</summary>
    public ulong RunId { get; }

    /// <summary>Scratch memory for one message. Any call of another part may overwrite it.</summary>
    public ByteBuffer Scratch { get; } = new();

    public SwimNode Swim { get; }

    public RequestPolicy Requests => Swim.Requests;

    /// <summary>Null when the node keeps no snapshot.</summary>
    public SnapshotLog? Snapshot { get; init; }

    /// <inheritdoc cref="Store.StoreOptions.IsDefault"/>
    public bool HasDefaultStore { get; set; }

    public LifecycleState State { get; set; }

    /// <summary>The node's own tags.</summary>
    public Tags Tags { get; set; }

    public ByteString Name => Swim.Options.Name;

    /// <summary>Milliseconds since 1970. Never negative, so that messages and files can hold it.</summary>
    public long WallTime => Math.Max(Effects.WallTime, 0);

    /// <summary>The node is leaving for good, or has done so.</summary>
    public bool IsRetiring { get; set; }

    /// <summary>The host has begun to end. The node may stay alive for long, until its jobs have finished.</summary>
    public bool IsStopping { get; set; }

    /// <summary>The node is neither leaving nor shut down.</summary>
    public bool IsAlive => State == LifecycleState.Alive;

    public bool HasLaterWork => _later.Count > 0;

    public static string Text(ulong value) => value.ToString(CultureInfo.InvariantCulture);

    /// <summary>
    /// Runs <paramref name="work"/> when no other call is in progress. The gossip layer reports in the middle
    /// of its own work, and the completion of one host call may start the next; neither may re-enter a part.
    /// </summary>
    public void Later(Action<Instant> work) => _later.Enqueue(work);

    /// <summary>
    /// The gossip layer believes that the member is alive. A member that is leaving has then not left yet, or
    /// still has to refute its leave.
    /// </summary>
    public bool IsHeard(ClusterMember member) =>
        Swim.Find(member.Name.Span) is { State: MemberState.Alive or MemberState.Suspect };

    /// <summary>Runs the deferred work, including any work that it defers in turn.</summary>
    public void RunLaterWork(Instant now)
    {
        while (_later.TryDequeue(out Action<Instant>? work))
        {
            work(now);
        }
    }

    /// <summary>Reports the end of a call to the host, when no other call is in progress.</summary>
    public void Complete(CallCompleted onCompleted, string? error, int count = 0) =>
        Later(now => onCompleted(error, count, now));

    /// <summary>Writes a message to <see cref="Scratch"/>.</summary>
    public ReadOnlySpan<byte> Encode<TRecord>(scoped in TRecord message)
        where TRecord : IRecord, allows ref struct
    {
        Scratch.Clear();
        Span<byte> space = Scratch.GetSpan(WireCodec.SizeOf(message));
        return space[..WireCodec.Write(message, space)];
    }

    /// <summary>
    /// Refuses Lamport times that no honest node can have reached
    /// (<c>docs/protocol/cluster.md#refused-lamport-times</c>).
    /// </summary>
    /// <param name="clock">The time of the node's own clock.</param>
    public bool IsPlausible(ulong time, ulong clock, Instant now)
    {
        // Near the end of the range only smaller steps are accepted. Otherwise a forged message could lift a
        // clock so high that all peers refuse the node's messages forever. A time earlier than the clock has
        // no effect.
        ulong step = time >= LamportClock.ValueMax ? LamportHighStepMax : LamportStepMax;
        if (time < Limits.LamportTimeMax && (time <= clock || time - clock <= step))
        {
            return true;
        }

        ThrottledLog.Write(now, LogLevel.Warn, $"serf: Refusing a message with Lamport time {time}");
        return false;
    }

    /// <summary>
    /// Refuses user events that are longer than any node sends. An event of several megabytes would push all
    /// other events out of the buffers of the whole cluster, and every state exchange would carry it.
    /// </summary>
    public bool IsEventSize(int size, Instant now)
    {
        if (size <= Limits.UserEventSizeMax)
        {
            return true;
        }

        ThrottledLog.Write(now, LogLevel.Warn, $"serf: Refusing a user event of {size} bytes");
        return false;
    }

    /// <summary>Checks an event that a peer has sent from its event store.</summary>
    /// <param name="clock">The time of the node's event clock.</param>
    public bool Accepts(in EventRecord eventRecord, ulong clock, Instant now) =>
        IsPlausible(eventRecord.Time, clock, now)
        && IsEventSize(eventRecord.Name.Length + eventRecord.Payload.Length, now);
}

/// <summary>
/// A part of a Serf node: it owns the state, the timers and the limits of one capability. Other parts reach
/// it through its methods only.
/// </summary>
internal abstract class NodePart(NodeContext node) : TimedPart
{
    protected NodeContext Node { get; } = node;

    /// <summary>The timer of a part that has only one.</summary>
    protected Instant DueAt { get; set; } = Instant.Never;

    public override Instant Deadline => DueAt;

    /// <summary>Recomputes the part's sums, sizes and indexes, and asserts its invariants. Changes nothing.</summary>
    public virtual void Verify()
    {
    }

    /// <summary>The earliest of several deadlines.</summary>
    protected static Instant Earliest<T>(List<T> items, Func<T, Instant> dueAt)
    {
        Instant next = Instant.Never;
        foreach (T item in items)
        {
            next = Instant.Min(next, dueAt(item));
        }

        return next;
    }
}

/// <summary>The state of this node itself.</summary>
internal enum LifecycleState : byte
{
    Alive = 0,
    Leaving = 1,
    Left = 2,
    Shutdown = 3,
}
