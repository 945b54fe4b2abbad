using System;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Signing;
using Serf.Deploys.Records;

namespace Serf.Deploys.Runs;

/// <summary>Adds commands, records and kept versions to a <see cref="HandlerScheduler"/>.</summary>
internal sealed class DeployRules(HandlerTable table, IHandlerObserver observer, IHandlerHost host, ICommandHost? processes)
    : IRunRules
{
    public KeptRuns Kept => field ??= new(table, Records);

    public CommandRunner Commands => field ??= new(observer, host, processes, () => Kept);

    public RunRecorder Records => Commands.Records;

    public int Count => Commands.Count;

    public bool IsSyncing => Commands.IsSyncing;

    public SignatureGate? Gate { set => Commands.Gate = value; }

    public TimeSpan AgeMax { set => Commands.AgeMax = value; }

    public bool IsClosed { set => Commands.IsClosed = value; }

    public static HandlerScheduler NewScheduler(
        IHandlerObserver observer, IHandlerHost host, int queueDepthMax, ICommandHost? commandHost = null)
    {
        HandlerScheduler scheduler = new(observer, host, queueDepthMax, commandHost);
        scheduler.Rules = new DeployRules(scheduler.Table, observer, host, commandHost);
        return scheduler;
    }

    public void OnHandlersChanged() => Kept.OnHandlersChanged();

    public RunOutcome? Check(HandlerQueue queue, HandlerInvocation run) =>
        (!queue.TakesJobs && run.Event is UserEvent userEvent ? Records.Check(userEvent) : null) ?? Kept.Check(queue, run);

    // The steps of a rollout, and the versions of a kept name, are on the disk before each run.
    public bool FitsBatch(HandlerQueue queue, HandlerInvocation run) =>
        ((UserEvent)run.Event).Rollout == default && !Kept.Concerns(queue, run) && !run.IsRepeat && Kept.Check(queue, run) is null;

    public bool Installs(HandlerQueue queue, HandlerInvocation run) => Kept.Concerns(queue, run);

    public Action? Record(HandlerQueue queue, HandlerInvocation run)
    {
        UserEvent userEvent = (UserEvent)run.Event;
        if (Kept.Concerns(queue, run))
        {
            Kept.Begin(queue, userEvent);
        }

        return RecordProbe.IsDurable(userEvent) ? Records.Begin(userEvent, run.IsRepeat) : null;
    }

    // The record of a batch is on the disk by now. That of a plain event does not wait for it.
    public void OnStarting(HandlerQueue queue, HandlerInvocation run)
    {
        if (!queue.TakesJobs && run.Event is UserEvent plain && !RecordProbe.IsDurable(plain))
        {
            _ = Records.Begin(plain, run.IsRepeat);
        }
    }

    public void OnEnding(HandlerQueue queue, HandlerInvocation run, in RunOutcome outcome) => KeptRuns.End(queue, run, outcome);

    public void OnEnded(HandlerQueue queue, UserEvent userEvent, in RunOutcome outcome, bool isOver)
    {
        if (!queue.TakesJobs)
        {
            bool isLast = !RecordProbe.IsDurable(userEvent) || !table.Describe(userEvent).IsPending;
            Records.End(userEvent, outcome, isOver, isLast);
        }

        Kept.Report(userEvent, isOver, hasFailed: !outcome.IsSuccess);
    }

    public RunOutcome? EndOfFetch(HandlerQueue queue) => KeptRuns.HoldsUpLaterRollout(queue) ? KeptRuns.Replaced : null;

    public void GiveBackFetches()
    {
        if (Commands.IsClosed)
        {
            Commands.GiveBackFetches();
        }
    }

    public long Advance() => Math.Min(Records.Advance(), Commands.EndMigrationWaits());

    public void End() => Commands.End();
}

internal static class DeploySchedulers
{
    extension(HandlerScheduler scheduler)
    {
        public KeptRuns Kept => ((DeployRules)scheduler.Rules).Kept;

        public CommandRunner Commands => ((DeployRules)scheduler.Rules).Commands;

        public RunRecorder Records => ((DeployRules)scheduler.Rules).Records;
    }
}
