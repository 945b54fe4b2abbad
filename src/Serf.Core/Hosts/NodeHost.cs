using System;
using System.Buffers.Binary;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Hosts;

/// <summary>
/// Builds, starts and advances a node, and receives its effects. A derived class adds the joins and the handlers. The
/// platform calls <see cref="Advance"/> after each batch of work, and at the deadline. Node thread only.
/// </summary>
internal abstract class NodeHost : IOnceHost, ILoopTimer
{
    private readonly HostSetup _setup;

    /// <exception cref="SerfException">The node refuses its options.</exception>
    protected NodeHost(IPlatform platform, HostSetup setup)
    {
        (Platform, _setup) = (platform, setup);
        Node = new SerfNode(
            setup.Serf, setup.Swim, this, setup.Network, setup.Seed ?? NewSeed(), setup.Snapshot, setup.Store);
        Router = new EventRouter(this);
    }

    public IPlatform Platform { get; }

    public SerfNode Node { get; }

    public EventRouter Router { get; }

    public abstract IJoins Joins { get; }

    public abstract IHandlerResultStore? Runs { get; }

    public ILog Log => _setup.Network.Log;

    public IMetrics Metrics => _setup.Network.Metrics;

    public IEntropy Entropy => Platform.Entropy;

    public Instant Now => Platform.Now;

    public long WallTime => Platform.WallTime;

    public SignatureGate? Gate => _setup.Gate;

    public IFileHost? FileHost => _setup.Files;

    public VoteStore? Votes => _setup.Votes;

    public virtual Instant NextDeadline => Instant.Min(Node.NextDeadline, Joins.NextDeadline);

    public virtual void Start(Instant now)
    {
        Node.Start(now);
        Joins.Start(now);
    }

    public virtual void Advance(Instant now)
    {
        Joins.Advance(now);
        Node.Advance(now);
        Router.ReportLosses(now);
    }

    public void RecordLag(TimeSpan lateness, Instant now) => Node.Swim.RecordLag(lateness, now);

    /// <summary>Called by the router for each event that the node delivers.</summary>
    /// <returns>The number of runs, and whether <see cref="HoldForHandlers"/> had the event.</returns>
    public abstract (int RunCount, bool WasMerging) PassToHandlers(SerfEvent serfEvent);

    /// <inheritdoc cref="ISerfEffects.Merging"/>
    public abstract void HoldForHandlers(UserEvent userEvent);

    /// <summary>The node has lost user events. Handlers learn that before the next event.</summary>
    public abstract void ReportGapToHandlers();

    public abstract void NameLost();

    public virtual void MemberChanged(SerfEventKind kind, MemberInfo member) => Joins.OnMemberChanged(kind);

    void ISerfEffects.Deliver(SerfEvent serfEvent) => Router.Deliver(serfEvent);

    void ISerfEffects.Merging(UserEvent userEvent) => Router.Merging(userEvent);

    void ISerfEffects.SeedsWanted() => Joins.JoinSeeds();

    void ISerfEffects.JoinUnanswered(string error) => Joins.RecordUnanswered(error);

    void ISerfEffects.RejoinFailed(NodeAddress peer, string error, Instant now) =>
        Joins.OnRejoinFailed(peer, error, now);

    private ulong NewSeed()
    {
        Span<byte> seed = stackalloc byte[sizeof(ulong)];
        Entropy.Fill(seed);
        return BinaryPrimitives.ReadUInt64LittleEndian(seed);
    }
}
