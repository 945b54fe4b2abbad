using System;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys.Runs;
using Serf.Primitives;

namespace Serf.Deploys.Records;

/// <summary>
/// Takes one unchecked run to its verdict: it waits for the return, and then repeats the check until that passes
/// (<c>docs/protocol/rollouts.md#checks</c>). On the handler thread.
/// </summary>
/// <param name="processes">Null if the host starts no commands.</param>
/// <param name="onEnded">Runs when the record has its verdict.</param>
internal sealed class HealthCheck(
    RecordTable.Slot slot, IHandlerHost host, CommandRunner commands, ICommandHost? processes, IRecordHost node,
    IHandlerObserver observer, Action<HealthCheck> onEnded)
    : IRunOwner
{
    // The pause grows, so a quick application delays the rollout little, and a slow one costs few processes.
    private const long PauseMillisecondsMin = 500;
    private const long PauseMillisecondsMax = 5000;

    private readonly UserEvent _event = slot.Run.Event!;
    private readonly HealthWait _health = slot.Run.Event!.Health!;
    private long _pause = PauseMillisecondsMin;
    private long _tryAt;
    private bool _isTrying;
    private bool _isEnded;
    private CommandRun? _running;

    public RecordTable.Slot Slot => slot;

    /// <summary>Null if the host starts no commands.</summary>
    private CheckDirectory? Directory { get; } =
        processes is null ? null : new(slot.Run.Event!, observer, host, processes, commands.Records.Directories);

    /// <returns>When to call this again; <see cref="long.MaxValue"/> if the end of a try comes first.</returns>
    public long Advance()
    {
        long now = host.Now;
        if (_isTrying)
        {
            return long.MaxValue;
        }

        // If the node had this version already, nothing has run that could restart it.
        if (_health.AwaitsReturn && slot.Run is { HasStarted: true, HasReturned: false })
        {
            slot.Run.HasMissedReturn = now >= slot.Run.Deadline;
            return Await(_health.NotReturned, now);
        }

        if (_health.Check.Length == 0)
        {
            End(failure: null);
            return long.MaxValue;
        }

        // The next agent goes on with the check.
        if (commands.IsClosed || host.IsEnding)
        {
            return long.MaxValue;
        }

        if (now < _tryAt)
        {
            return _tryAt;
        }

        _isTrying = true;
        node.Describe(_event, Try);
        return long.MaxValue;
    }

    /// <param name="failure">Null for a success.</param>
    public void End(string? failure)
    {
        Invariant.Holds(!_isEnded, "a check has one verdict");
        _isEnded = true;
        StopTry(failure ?? "");
        ref RecordedRun run = ref slot.Run;
        run.State = failure is null ? RecordState.Ok : RecordState.Failed;
        run.Failure = failure;
        if (failure is null)
        {
            run.Output = null;
        }

        long begunAt = run.Deadline - (long)_health.Timeout.TotalMilliseconds;
        TimeSpan duration = TimeSpan.FromMilliseconds(Math.Max(host.Now - begunAt, 0));
        node.OnVerdict(
            _event,
            new(HealthWait.VerdictName, 1, failure ?? "", duration, host.WallTime, run.Output ?? [], IsOver: true));
        onEnded(this);
    }

    public void StopTry(string failure)
    {
        if (_running is not null)
        {
            processes!.Stop(_running, failure);
        }
        else
        {
            Directory?.Remove();
        }
    }

    void IRunOwner.Complete(Script script, HandlerInvocation invocation, RunOutcome outcome)
    {
        _running = null;
        Tried(outcome);
    }

    private long Await(string state, long now)
    {
        slot.Run.Failure = state;
        if (now < slot.Run.Deadline)
        {
            return slot.Run.Deadline;
        }

        End(_health.AtTimeout(state));
        return long.MaxValue;
    }

    private void Try(HandlerInvocation invocation)
    {
        Invariant.Holds(_isTrying && _running is null, "a check has one try at a time");
        if (RejectionOfTry() is { } rejection)
        {
            Tried(RunOutcome.Refused(rejection));
            return;
        }

        Directory!.Prepare(error =>
        {
            if (error is not null || _isEnded || commands.IsClosed)
            {
                Tried(RunOutcome.Refused(error ?? ""));
                return;
            }

            TimeSpan time = HealthWait.TryTimeOf(TimeSpan.FromMilliseconds(slot.Run.Deadline - host.Now));
            HandlerInvocation check = Directory.Enter(invocation with { Options = new(time), IsCheck = true });
            _running = new CommandRun(_event, _health.Check) { Owner = this, RunningInvocation = check };
            processes!.Start(_running, check);
        });
    }

    // A check is a command, so only the signature of one allows it, and only while its key is listed.
    private string? RejectionOfTry()
    {
        if (_event.Command is null || processes is null || commands.Gate is not { } gate)
        {
            return SignatureGate.NoCommands;
        }

        if (commands.IsClosed || host.IsEnding)
        {
            return FailureText.ShuttingDown;
        }

        return gate.IdentifyCommand(_event).Rejection;
    }

    private void Tried(RunOutcome outcome)
    {
        _isTrying = false;
        if (_isEnded || !_event.IsDeploy || commands.IsClosed)
        {
            Directory?.Remove();
        }

        if (_isEnded)
        {
            return;
        }

        if (outcome.IsSuccess)
        {
            End(failure: null);
            return;
        }

        // The end of the agent says nothing about the node's health.
        if (commands.IsClosed || host.IsEnding)
        {
            return;
        }

        long now = host.Now;
        slot.Run.Output = outcome.Output ?? slot.Run.Output;
        string state = $"{HealthWait.NotPassed} ({outcome.Failure})";

        bool hasRun = outcome is { IsAttempt: true, Kind.IsRefusal: false };

        // The run before the pause has failed its check after all, so the node loses its tag.
        if (hasRun && slot.Run.Kind == RunKind.CheckAfterPause)
        {
            slot.Run.Kind = RunKind.Program;
            slot.Run.HasFailedCheck = true;
            End(state);
            return;
        }

        // More than the check is wrong, so the node goes on with the command.
        if (hasRun && slot.Run.Kind == RunKind.CheckAfterFailure)
        {
            End(state);
            return;
        }

        slot.Run.HasFailedCheck = now >= slot.Run.Deadline;
        _tryAt = Math.Min(now + _pause, Await(state, now));
        _pause = Math.Min(_pause * 3 / 2, PauseMillisecondsMax);
    }
}
