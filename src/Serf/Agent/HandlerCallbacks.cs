using System;
using Serf.Agent.Files;
using Serf.Agent.Lifecycle;
using Serf.Agent.Store;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent;

/// <summary>
/// Receives what handlers report and ask for, and passes it to the log, the disk or the node thread. On the
/// handler thread.
/// </summary>
/// <param name="runOnDisk">See <see cref="IHandlerObserver.RunOnDisk"/>.</param>
internal sealed class HandlerCallbacks(
    EventRouter router, AgentStore? store, Action<Action> runOnDisk, AgentNotices notices, ILog log, IMetrics metrics)
    : IJobObserver
{
    // While events arrive, it has work once a second.
    private readonly DiskWorker _background = new("progress", idleMilliseconds: 2000);

    public void Ran(byte[] command, TimeSpan time) =>
        metrics.Add(Metric.HandlerTimes, command.AsSpan(0, command.Length - 1), time.TotalMilliseconds);

    public void Report(LogLevel level, string text) => log.Write(level, text);

    public void ReadStored(StoredEventQueue queue, ulong position) =>
        store!.Read(position, (events, next, lostCount) => router.Link.Fill(queue, events, next, lostCount));

    public void RunOnDisk(Action work) => runOnDisk(work);

    public void RunInBackground(Action work) => _background.Run(work);

    public void RunOnNode(Action<Instant> work) => router.Loop.Post(work);

    public void RunOnWorkQueue(Action<IWorkQueue, Instant> work) =>
        router.Loop.Post(now => work(router.Node.Jobs.WorkQueue, now));

    public void Respond(QueryEvent query, byte[] output) => router.Loop.Post(_ => router.OnQueryOutput(query, output));

    public void ClaimFiles(FileClaim claim) => router.Loop.Post(now => router.Node.Files.Claim(claim, now));

    public void ReleaseFiles(FileClaim claim) => router.Loop.Post(now => router.Node.Files.Release(claim, now));

    public void Drained() => notices.Post(new AgentNotice(AgentNoticeKind.HandlersDrained));

    public void Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        if (!outcome.IsFetched)
        {
            router.Http?.Runs.Add(command, outcome, isRetriedJob: invocation.Lease is not null && !isOver);
        }

        if (!outcome.IsFetched && isOver && invocation.Lease is null)
        {
            router.HandlerFailures.Record(invocation.Event, command, outcome.Failure);
        }

        OnEnded(invocation, command, outcome, isOver);
    }

    public void CommandEnded(HandlerInvocation invocation, string command, in RunOutcome outcome) =>
        router.Link.Ended(invocation, command, outcome, isOver: true);

    public void Dropped(HandlerInvocation invocation, string command, string reason) =>
        OnEnded(invocation, command, new RunOutcome(reason), isOver: true);

    /// <summary>An earlier agent has ended during a command. On the main thread, before the node starts.</summary>
    public void Interrupted(EventId id, string command)
    {
        log.Write(LogLevel.Warn, $"agent: Command {id}: {FailureText.Interrupted}: {GoText.Quote(command)}");
        store!.Add(id, RunResults.OfInterruptedCommand(command, router.WallTime));
    }

    private void OnEnded(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        if (invocation.Event is QueryEvent query)
        {
            OnQueryRunEnded(query, RunResults.Of(invocation, command, outcome, isOver, router.WallTime), outcome);
        }
        else
        {
            router.Link.Ended(invocation, command, outcome, isOver);
        }
    }

    private void OnQueryRunEnded(QueryEvent query, HandlerResult result, RunOutcome outcome) =>
        router.Loop.Post(_ => router.OnQueryRunEnded(query, result, outcome));
}
