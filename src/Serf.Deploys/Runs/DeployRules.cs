using System;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Deploys.Records;

namespace Serf.Deploys.Runs;

/// <summary>Adds commands, records and kept versions to a <see cref="HandlerScheduler"/>.</summary>
internal sealed class DeployRules : IRunRules
{
    private readonly HandlerScheduler _scheduler;

    /// <param name="processes">Null if the host starts no commands.</param>
    public DeployRules(
        HandlerScheduler scheduler, IHandlerObserver observer, IHandlerHost host, ICommandHost? processes)
    {
        _scheduler = scheduler;
        Commands = new CommandRunner(scheduler, observer, host, processes, () => Kept!);
        Kept = new KeptRuns(scheduler.Table, Records);
    }

    public CommandRunner Commands { get; }

    public RunRecorder Records => Commands.Records;

    public KeptRuns Kept { get; }

    // The table of kept events brings its own again, and a rollout may be the repair of what is retried.
    public bool IsUrgent(UserEvent userEvent) => userEvent.Keep is not null;

    public RunNeeds NeedsOf(HandlerQueue queue, HandlerInvocation run)
    {
        if (run.Event is not UserEvent userEvent)
        {
            return RunNeeds.None;
        }

        // After a power failure, the handler must not seem to have the version that it has begun to replace.
        if (Kept.Concerns(queue, run))
        {
            return RunNeeds.Record | RunNeeds.Copies | RunNeeds.SyncedEnd;
        }

        // The files of a kept version must outlive any run.
        RunNeeds needs = userEvent.Keep is null ? RunNeeds.None : RunNeeds.Copies;
        return !queue.IsSupplied && userEvent.Rollout != default ? needs | RunNeeds.Record : needs;
    }

    public RunOutcome? Check(HandlerQueue queue, HandlerInvocation run)
    {
        if (!queue.IsSupplied && run.Event is UserEvent userEvent && Records.Check(userEvent) is { } outdated)
        {
            return outdated;
        }

        return Kept.Check(queue, run);
    }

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
        if (!queue.IsSupplied && run.Event is UserEvent plain && !RecordProbe.IsDurable(plain))
        {
            _ = Records.Begin(plain, run.IsRepeat);
        }
    }

    // The steps of a rollout, and the versions of a kept name, are on the disk before each run.
    public bool FitsBatch(HandlerQueue queue, HandlerInvocation run) =>
        (NeedsOf(queue, run) & RunNeeds.Record) == 0 && !run.IsRepeat && Kept.Check(queue, run) is null;

    public void OnEnding(HandlerQueue queue, HandlerInvocation run, in RunOutcome outcome) =>
        KeptRuns.End(queue, run, outcome);

    public void OnEnded(HandlerQueue queue, UserEvent userEvent, in RunOutcome outcome, bool isOver)
    {
        if (!queue.IsSupplied)
        {
            bool isLast = !RecordProbe.IsDurable(userEvent) || !_scheduler.Table.Describe(userEvent).IsPending;
            Records.End(userEvent, outcome, isOver, isLast);
        }

        Kept.Report(userEvent, isOver, hasFailed: !outcome.IsSuccess);
    }

    public void OnHandlersChanged() => Kept.OnHandlersChanged();

    public void EndNeedlessFetches()
    {
        if (Commands.IsClosed)
        {
            Commands.GiveBackFetches();
        }

        while (_scheduler.FindFetch(KeptRuns.HoldsUpLaterRollout) is { } queue)
        {
            _scheduler.EndFetch(queue, KeptRuns.Replaced);
        }
    }

    public long Advance() => Math.Min(Records.Advance(), Commands.EndMigrationWaits());
}
