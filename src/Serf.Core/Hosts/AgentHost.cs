using System;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Failed;
using Serf.Cluster.Signing;
using Serf.Hosts.History;
using Serf.Jobs.Rpc;
using Serf.Once;
using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>
/// A host with a handler thread, a history and clients: the program's agent, and those of the test cluster and the
/// simulator. Its life is <see cref="Open"/>, <see cref="HandlerRules.Apply"/>, <see cref="NodeHost.Start"/>, and then
/// the steps of <see cref="GracefulLeave"/>.
/// </summary>
internal abstract class AgentHost : NodeHost, IOnceHost, IHandlerLinkHost
{
    /// <param name="store">Null without an event store.</param>
    protected AgentHost(IPlatform platform, HostSetup setup, HostStore? store, SignatureGate gate)
        : base(
            platform,
            setup with { Store = store is null ? null : (store.Events, store), Votes = store?.Votes, Gate = gate })
    {
        Store = store;
        Router.Recorder = Recorder = new EventRecorder(this, store is null ? new RecentEvents() : store, gate);
        Router.Streamed = store is null ? null : new StreamedEvents(store, Node, gate, platform, Log);
        Leave = new GracefulLeave(this);
        Rules = new HandlerRules(this, gate);
    }

    public HostStore? Store { get; }

    public EventRecorder Recorder { get; }

    public GracefulLeave Leave { get; }

    public HandlerRules Rules { get; }

    public abstract IAgentHandlers Handlers { get; }

    /// <summary>Set by <see cref="Open"/>.</summary>
    public HandlerLink Link { get; private set; } = null!;

    /// <summary>Null without an event store.</summary>
    public ApplicationRegistry? Applications { get; private set; }

    /// <summary>Null without an event store.</summary>
    public JobClients? JobClients { get; private set; }

    public override IHandlerResultStore? Runs => Link.Results;

    public override Instant NextDeadline => Instant.Min(
        base.NextDeadline, Instant.Min(Recorder.Readers.NextDeadline, Applications?.NextDeadline ?? Instant.Never));

    OnceResults IOnceHost.OnceResults => Node.Summaries.Once;

    /// <summary>Connects the handlers, and reads the stored state. Call it before the store's thread starts.</summary>
    /// <param name="state">Null without an event store.</param>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public void Open(AgentState? state)
    {
        Link = new HandlerLink(Node, this, Handlers, Store, Gate!, Store?.Events.End ?? 0);
        Node.Deploys.Connect(Link, Handlers.Deploys);
        if (Store is null || state is null)
        {
            return;
        }

        Store.Events.Synced = Handlers.OnStoreSynced;
        FailedEvents failed =
            new(state.Directory, Store.Run, Log, Store.Events.Start, Store.Events.End, state.Exclusion);
        Node.Results.Repairs.Responder = Link.Repairs = new RepairResponder(Node, Link, Store, failed, Gate!, Log);
        Link.Results.OnMended = Link.Repairs.OnMended;
        Store.Events.Dropped = start =>
        {
            failed.OnStoreDropped(start);
            Handlers.Do(scheduler => scheduler.OnStoreDropped(start));
        };
        Store.Events.FirstNeeded = () => Handlers.FirstNeeded;
        if (state.Records is { } records)
        {
            Node.Deploys.Link!.OpenRecords(records.Directory, records.BootId, Log);
            Node.Summaries.Open(new(records.Directory, Store.Run, Log), Platform);
        }

        Node.ReportDepartures(state.Directory, state.Disk);
        Node.Deploys.Kept.Cluster = state.Cluster;
        Node.Deploys.Kept.Open(state.Directory, state.Disk, state.Tags, Now);
        if (state.Clients is { } clients)
        {
            JobClients = new(Platform, Node.Jobs, Rules, Handlers.Do, clients.Jobs);
            Applications = new(Handlers, clients.Events, clients.Checkpoints, Rules.Update, () => Now, Log);
        }
    }

    public override void Advance(Instant now)
    {
        base.Advance(now);
        Recorder.Readers.Advance(now);
        Applications?.Advance(now);
    }

    public override (int RunCount, bool WasMerging) PassToHandlers(SerfEvent serfEvent) => Link.Deliver(serfEvent);

    public override void HoldForHandlers(UserEvent userEvent) => Link.Merging(userEvent);

    public override void ReportGapToHandlers() => Applications?.RecordLoss();

    public override void MemberChanged(SerfEventKind kind, MemberInfo member)
    {
        base.MemberChanged(kind, member);
        Recorder.Feeds?.Publish(kind, member);
    }

    public virtual void Refused(UserEvent command) => Link.Results.Refuse(command);

    public virtual void JobEnded(JobCompletion completion, bool isAgain)
    {
        // An event store has the completion already.
        if (Store is null || Recorder.IsFollowed)
        {
            Recorder.RecordEnd(HistoryEntry.Of(completion, isAgain));
        }

        Link.Results.OnChanged(completion.Id);
    }

    public virtual void RunEnded(HistoryEntry run) => Recorder.RecordEnd(run);

    public void Audit(HistoryEntry entry) => Recorder.Audit(entry);

    void IHandlerLinkHost.Post(Action<Instant> work, bool canWait)
    {
        if (canWait && !Recorder.IsFollowed)
        {
            Platform.PostWithoutWaking(work);
        }
        else
        {
            Platform.Post(work);
        }
    }
}
