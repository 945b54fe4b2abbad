using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys.Records;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Deploys.Runs;

/// <summary>
/// Runs the commands of <c>serf run</c> (<c>docs/protocol/run.md</c>), as far as <see cref="CommandAdmission"/>
/// allows. A command has no checkpoint, so nothing starts it again, and only a migration waits for another command.
/// On the handlers' thread.
/// </summary>
/// <param name="scheduler">Commands share its settings.</param>
/// <param name="processes">Null if the host starts no commands.</param>
/// <param name="kept">Returns the part that decides about deploys.</param>
internal sealed class CommandRunner(
    HandlerScheduler scheduler, IHandlerObserver observer, IHandlerHost host, ICommandHost? processes,
    Func<KeptRuns> kept)
    : RunLauncher<CommandRun>(observer, host, processes)
{
    private readonly ICommandHost? _processes = processes;
    private readonly List<CommandRun> _runs = [];
    private readonly MigrationQueue _migrations = new();

    // A request to stop can overtake its command. These are the hashes of the IDs: a signature does not cover the
    // Lamport time, so a member can send a copy under another ID that arrives first.
    private readonly RecentSet<ulong> _stopped = new(Limits.RunWatchCountMax);

    /// <summary>The agent is shutting down. Running commands go on, and no other starts.</summary>
    public bool IsClosed
    {
        get => field || scheduler.LeavesStored;
        set;
    }

    /// <summary>Records the rollouts of commands, and those of the scheduler's handlers.</summary>
    public RunRecorder Records => field ??= new(Observer, Host, this, _processes);

    public SignatureGate? Gate => scheduler.Gate;

    /// <summary>Starts a command for this node that has just arrived, or reports why not.</summary>
    public void Begin(HandlerInvocation invocation)
    {
        UserEvent command = (UserEvent)invocation.Event;
        UserEvent? version = CheckRequest.NameIn(command) is { } name ? Records.VersionToCheck(name) : null;
        CommandRun run = new(command, version?.Health!.Check) { CheckedVersion = version };
        string? rejection = Gate is null || _processes is null
            ? SignatureGate.NoCommands
            : CommandAdmission.RejectionAtBegin(run.Event, invocation.SelfName, _runs.Count);
        if (rejection is not null)
        {
            Drop(run, invocation, rejection);
            return;
        }

        _runs.Add(run);
        BeginRun(run, invocation with { Options = new(TimeSpan.FromSeconds(run.Event.Command!.TimeoutSeconds)) });
    }

    /// <summary>Ends a command as its timeout would, or keeps it from starting.</summary>
    public void Stop(EventId id, string signer)
    {
        string failure = FailureText.StoppedBy(signer);
        if (!_stopped.Add(id.Hash) || _runs.Find(one => one.Event.Id.Hash == id.Hash) is not { } run)
        {
            return;
        }

        if (_migrations.IsWaiting(run))
        {
            FailUnstarted(run, FailureText.StoppedBeforeStart);
        }
        else if (!TrySkipFetch(run, failure))
        {
            _processes!.Stop(run, failure);
        }
    }

    /// <summary>The agent no longer waits for the commands. Ends them as their timeouts would.</summary>
    public void StopAll()
    {
        IsClosed = true;
        _ = EndMigrationWaits();
        _runs.ForEach(run => _processes!.Stop(run, FailureText.Interrupted));
        Records.StopChecks();
    }

    /// <summary>Ends the waiting migrations that will not start any more.</summary>
    /// <returns>When to call this again; <see cref="long.MaxValue"/> for never.</returns>
    public long EndMigrationWaits()
    {
        if (_migrations.IsEmpty)
        {
            return long.MaxValue;
        }

        while ((IsClosed || Host.IsEnding) && _migrations.FindWaiting() is { } run)
        {
            GiveBack(run, run.RunningInvocation!);
        }

        while (_migrations.FindOverdue(Host.Now) is { } run)
        {
            FailUnstarted(run, FailureText.BehindMigration);
        }

        return _migrations.Deadline;
    }

    public override void End()
    {
        StopAll();
        base.End();
    }

    public override void Complete(CommandRun script, HandlerInvocation invocation, RunOutcome outcome)
    {
        Log(script, outcome.IsSuccess ? LogLevel.Info : LogLevel.Warn, outcome.Failure ?? "ok");
        Records.End(script.Event, outcome, isOver: true, isLast: true);
        Observer.CommandEnded(invocation, script.Command, outcome);
        Remove(script);
        ReportDeploy(script, hasFailed: !outcome.IsSuccess);
    }

    protected override RunNeeds NeedsOf(CommandRun script, HandlerInvocation invocation) =>
        script.Event.IsDeploy ? RunNeeds.Copies | RunNeeds.SyncedEnd : RunNeeds.Copies;

    protected override TimeSpan AgeMaxOf(CommandRun script) => scheduler.Retries.AgeMax;

    protected override RunOutcome? Check(CommandRun script, HandlerInvocation invocation)
    {
        bool isStopped = _stopped.Contains(script.Event.Id.Hash);
        if (CommandAdmission.FailureAtStart(Gate!, script.Event, isStopped, IsClosed || Host.IsEnding, Host.WallTime)
            is { } failure)
        {
            return new RunOutcome(failure) { IsFinal = true };
        }

        if (RejectionOfCheck(script) is { } rejection)
        {
            return RunOutcome.Refused(rejection) with { IsFinal = true };
        }

        if (Records.Check(script.Event) is { } outdated)
        {
            return outdated;
        }

        // Once it is recorded, the deploy would be compared with itself.
        RunOutcome? skip = script.Event.IsDeploy && !script.IsRecorded ? kept().Check(queue: null, invocation) : null;
        if (skip is { IsUnchanged: true })
        {
            return skip;
        }

        if (RecordProbe.Counts(script.Event) && _runs.Exists(other => Excludes(other, script)))
        {
            return RunOutcome.Refused(FailureText.OlderRolloutRuns) with { IsFinal = true };
        }

        // After a crash, the node would show the version that this one has replaced, and a rollback would skip it.
        if (script is { IsRecorded: true, Event.IsDeploy: true } && Records.WriteError is { } error)
        {
            return RunOutcome.Refused("cannot save the record of the deploy: " + error) with { IsFinal = true };
        }

        if (skip is null && script.Event.IsDeploy)
        {
            Records.Directories.MakeRoomFor(script.Event);
        }

        return skip;
    }

    protected override void Launch(CommandRun script, HandlerInvocation invocation)
    {
        if (TryCompleteWithoutRun(script, invocation))
        {
            return;
        }

        if (script.CheckedVersion is { } version)
        {
            LaunchCheck(script, invocation, version);
            return;
        }

        _processes!.MakeDirectory(script.Event.Id, script.Claim?.Files ?? [], (directory, error) =>
        {
            script.RunningInvocation = invocation.WithFilesIn(directory) with { Directory = directory };
            if (error is not null)
            {
                Complete(script, invocation, RunOutcome.Refused(error));
            }
            else if (!TryCompleteWithoutRun(script, invocation))
            {
                script.IsRecorded = RecordProbe.Counts(script.Event);

                // A node that has lost the event would fetch it again, and report that it has refused to run it.
                StartSynced(script, script.RunningInvocation, Records.Begin(script.Event, isRepeat: false));
                if (script.Event.IsDeploy)
                {
                    kept().OnDeployBegun();
                }
            }
        });
    }

    protected override void StartProgram(CommandRun script, HandlerInvocation invocation)
    {
        if (_migrations.Add(script, Host.Now, Host.WallTime) is { } ahead)
        {
            Log(script, LogLevel.Info, $"waiting for the migration {ahead.Event.Id}");
            return;
        }

        StartProcess(script, invocation);
    }

    protected override string? SaveSignature(HandlerInvocation invocation) =>
        Gate?.SaveFor(invocation) is { } error ? FailureText.Refusal("cannot save the signature: " + error) : null;

    protected override void GiveBack(CommandRun script, HandlerInvocation invocation)
    {
        Records.End(script.Event, RunOutcome.Refused(FailureText.ShuttingDown), isOver: true, isLast: true);
        Drop(script, invocation, FailureText.ShuttingDown);
        Remove(script);
    }

    // Commands have no queue, and the one that ends last would have the last word. Deploys of different names often
    // restart the same service.
    private static bool Excludes(CommandRun running, CommandRun next) =>
        running != next && running.IsRecorded && running.Event.IsDeploy == next.Event.IsDeploy;

    /// <returns>Null unless the run is for a <see cref="CheckRequest"/>, and must not start.</returns>
    private string? RejectionOfCheck(CommandRun run)
    {
        if (CheckRequest.NameIn(run.Event) is not { } name)
        {
            return null;
        }

        // Another rollout may have begun during the wait for the directory or the disk.
        if (run.CheckedVersion is not { } version || version != Records.VersionToCheck(name))
        {
            return "no version with a check is in service here";
        }

        // The text is that of the deploy's signer, whose key may have been removed since.
        return Gate!.IdentifyCommand(version).Rejection;
    }

    // The check runs as it did after the deploy, but for a plain command, so no record and no tag changes.
    private void LaunchCheck(CommandRun run, HandlerInvocation invocation, UserEvent version)
    {
        CheckDirectory directory = new(version, Observer, Host, _processes!, Records.Directories);
        run.CheckDirectory = directory;
        directory.Prepare(error =>
        {
            HandlerOptions options = new(HealthWait.TryTimeOf(version.Health!.Timeout));
            HandlerInvocation check =
                directory.Enter(invocation with { Options = options, IsCheck = true, CheckedVersion = version });
            run.RunningInvocation = check;

            if (error is not null)
            {
                Complete(run, check, RunOutcome.Refused(error));
            }
            else if (!TryCompleteWithoutRun(run, check))
            {
                StartSynced(run, check, sync: null);
            }
        });
    }

    private void StartProcess(CommandRun run, HandlerInvocation invocation)
    {
        Log(run, LogLevel.Info, "starting");
        _processes!.Start(run, invocation);
    }

    private void StartNextMigration()
    {
        _ = EndMigrationWaits();
        if (_migrations.TakeNext() is { } run && !TryCompleteWithoutRun(run, run.RunningInvocation!))
        {
            StartProcess(run, run.RunningInvocation!);
        }
    }

    private void FailUnstarted(CommandRun run, string failure) =>
        Complete(run, run.RunningInvocation!, new RunOutcome(failure) { IsFinal = true });

    private void Drop(CommandRun run, HandlerInvocation invocation, string reason)
    {
        Log(run, LogLevel.Warn, FailureText.Refusal(reason));
        Observer.Dropped(invocation, run.Command, FailureText.Refusal(reason));
        ReportDeploy(run, hasFailed: true);
    }

    private void ReportDeploy(CommandRun run, bool hasFailed)
    {
        if (run.Event.IsDeploy)
        {
            kept().Report(run.Event, isOver: true, hasFailed);
        }
    }

    private void Log(CommandRun run, LogLevel level, string state)
    {
        string signer = run.Event.Admission?.Signer is { } known ? $"of {known.Name}" : "of an unknown signer";
        string subject = run.Event.Files is { IsFetchOnly: true } ? "Files for a command" : "Command";
        subject += run.Event.IsDeploy ? $" of the deploy {run.Event.Name} {run.Event.Details!.Label}," : "";
        Observer.Report(level, $"agent: {subject} {run.Event.Id} {signer}: {state}: {GoText.Quote(run.Command)}");
    }

    private void ReleaseDirectory(CommandRun run)
    {
        // A check may have run in the directory of its deploy, which stays.
        if (run.CheckDirectory is { } ofCheck)
        {
            ofCheck.Remove();
            Records.Directories.OnChecked(run.CheckedVersion!);
        }
        else if (run.RunningInvocation!.Directory is { } path && !Records.TryPassOnDirectory(run.RunningInvocation))
        {
            _processes!.RemoveDirectory(path);
        }
    }

    private void Remove(CommandRun run)
    {
        if (_runs.Remove(run))
        {
            ReleaseDirectory(run);
        }

        EndRun(run);

        // The host may be going through its processes, so the next one starts outside this call.
        if (_migrations.Remove(run) && !_migrations.IsEmpty)
        {
            Host.Post(StartNextMigration);
        }
    }
}

/// <summary>The one run of a command, or a try of its check.</summary>
/// <param name="check">Null for the command itself.</param>
internal sealed class CommandRun(UserEvent command, string? check = null)
    : Script(check ?? ByteText.FromBytes(command.Payload))
{
    public UserEvent Event => command;

    /// <summary>It is a batch or a deploy, and has become the node's record.</summary>
    public bool IsRecorded { get; set; }

    /// <inheritdoc cref="HandlerInvocation.CheckedVersion"/>
    public UserEvent? CheckedVersion { get; init; }

    /// <summary>Null until the check of <see cref="CheckedVersion"/> is launched.</summary>
    public CheckDirectory? CheckDirectory { get; set; }

    /// <summary>Commands must not wait for handlers. They have a limit of their own.</summary>
    public override int ProcessCount => 0;
}
