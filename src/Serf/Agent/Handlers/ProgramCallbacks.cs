using System;
using Serf.Agent.Files;
using Serf.Agent.Lifecycle;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Results.Failed;
using Serf.Hosts;
using Serf.Jobs.Handlers;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Handlers;

/// <summary>Adds the program's disk threads, metrics and alarms to the callbacks of handlers.</summary>
/// <param name="runOnDisk">See <see cref="IHandlerObserver.RunOnDisk"/>.</param>
internal sealed class ProgramCallbacks(ProgramHost program, Action<Action> runOnDisk, AgentNotices notices)
    : HandlerCallbacks(program), IHandlerObserver
{
    // While events arrive, it has work once a second.
    private readonly DiskWorker _background = new("progress", idleMilliseconds: 2000);

    public void Ran(byte[] command, TimeSpan time) =>
        program.Metrics.Add(Metric.HandlerTimes, command.AsSpan(0, command.Length - 1), time.TotalMilliseconds);

    public void RunOnDisk(Action work) => runOnDisk(work);

    public void RunInBackground(Action work) => _background.Run(work);

    public override void Drained() => notices.Post(new AgentNotice(AgentNoticeKind.HandlersDrained));

    public override void Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        if (!outcome.IsFetched)
        {
            program.Http?.Runs.Add(command, outcome, isRetriedJob: invocation.Lease is not null && !isOver);
        }

        bool isKept = invocation.Event is UserEvent userEvent && FailedEvents.Covers(userEvent);
        if (!outcome.IsFetched && isOver && invocation.Lease is null && !isKept)
        {
            program.HandlerFailures.Record(invocation.Event, command, outcome.Failure);
        }

        base.Ended(invocation, command, outcome, isOver);
    }
}
