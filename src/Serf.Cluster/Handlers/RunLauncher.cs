using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Handlers;

/// <summary>
/// The steps from the beginning of a run to its program, which handlers and commands share: the wait for files, the
/// wait for the disk, and the last check after each. One thread owns this.
/// </summary>
/// <param name="directories">Null if the host copies no files, and syncs no disks.</param>
internal abstract partial class RunLauncher<TScript>(
    IHandlerObserver observer, IHandlerHost host, IRunDirectories? directories)
    : IRunOwner
    where TScript : Script
{
    // Runs that begin as soon as a file is synced.
    private readonly List<(TScript Script, HandlerInvocation Invocation)> _syncing = [];

    // Runs that succeed as soon as the machine's disks are synced.
    private readonly List<(TScript Script, HandlerInvocation Invocation)> _installed = [];

    /// <summary>The maximum number of processes that run at the same time, not counting workers.</summary>
    protected virtual int ProcessCountMax => Limits.HandlerCountMax;

    public bool HasFreeProcess => ProcessCount < ProcessCountMax;

    /// <summary>Runs in progress, those of workers included.</summary>
    public int Count { get; private set; }

    /// <summary>A run waits for the disk, and no event store would keep it for the next start.</summary>
    public bool IsSyncing => _syncing.Exists(static run => run.Invocation.Source is null);

    /// <summary>Changes with the beginning and the end of each run.</summary>
    public long ChangeCount { get; private set; }

    protected IHandlerObserver Observer => observer;

    protected IHandlerHost Host => host;

    private int ProcessCount { get; set; }

    /// <summary>A run has ended.</summary>
    public abstract void Complete(TScript script, HandlerInvocation invocation, RunOutcome outcome);

    void IRunOwner.Complete(Script script, HandlerInvocation invocation, RunOutcome outcome)
    {
        if (outcome.IsSuccess && Needs((TScript)script, invocation, RunNeeds.SyncedEnd))
        {
            CompleteWhenSynced((TScript)script, invocation, outcome);
            return;
        }

        Complete((TScript)script, invocation, outcome);
    }

    /// <summary>The agent is shutting down. Runs that have not begun are left to the next agent.</summary>
    public virtual void End()
    {
        foreach ((TScript script, HandlerInvocation invocation) in _syncing)
        {
            GiveBack(script, invocation);
        }

        _syncing.Clear();
        while (_installed is [.., { } run])
        {
            _installed.Remove(run);
            Complete(run.Script, run.Invocation, RunOutcome.Interrupted);
        }

        GiveBackFetches();
    }

    protected static string Describe(HandlerInvocation invocation) => invocation.Event is UserEvent userEvent
        ? $"{userEvent.Name} {userEvent.Id}"
        : invocation.Event.ToString();

    /// <summary>The last check, for an event that has not expired.</summary>
    /// <returns>Null if the program may start.</returns>
    protected abstract RunOutcome? Check(TScript script, HandlerInvocation invocation);

    /// <summary>The run has its files. It goes on with <see cref="Start"/> or <see cref="StartSynced"/>.</summary>
    protected abstract void Launch(TScript script, HandlerInvocation invocation);

    protected abstract void StartProgram(TScript script, HandlerInvocation invocation);

    /// <summary>The run will not start before the agent exits.</summary>
    protected abstract void GiveBack(TScript script, HandlerInvocation invocation);

    protected abstract RunNeeds NeedsOf(TScript script, HandlerInvocation invocation);

    /// <summary>No run begins for an older event; zero for no limit.</summary>
    protected abstract TimeSpan AgeMaxOf(TScript script);

    /// <summary>Ends a run without a result if it must wait for the clock. It begins again later.</summary>
    protected virtual bool TryHold(TScript script, HandlerInvocation invocation) => false;

    /// <summary>Writes the signatures of a run that the disk lacks. On the disk's thread.</summary>
    /// <returns>Null, or the failure of the run.</returns>
    protected abstract string? SaveSignature(HandlerInvocation invocation);

    protected void BeginRun(TScript script, HandlerInvocation invocation)
    {
        Count++;
        ChangeCount++;
        ProcessCount += script.ProcessCount;
        (script.Owner, script.RunningInvocation) = (this, invocation);
        if (invocation.IsPrefetched)
        {
            StartProgram(script, invocation);
            return;
        }

        if (TryHold(script, invocation))
        {
            return;
        }

        if (invocation.Event is UserEvent { Files: not null } withFiles)
        {
            AwaitFiles(script, invocation, withFiles);
        }
        else
        {
            Launch(script, invocation);
        }
    }

    protected void EndRun(TScript script)
    {
        Count--;
        ChangeCount++;
        ProcessCount -= script.ProcessCount;
        script.RunningInvocation = null;
        ReleaseFiles(script);
    }

    protected void Start(TScript script, HandlerInvocation invocation)
    {
        if (!TryCompleteWithoutRun(script, invocation))
        {
            StartProgram(script, invocation);
        }
    }

    /// <summary>Starts the run when the disk has its event and signature: it may power off the machine.</summary>
    /// <param name="sync">Further work for the disk's thread; null for none.</param>
    protected void StartSynced(TScript script, HandlerInvocation invocation, Action? sync)
    {
        _syncing.Add((script, invocation));
        observer.RunOnDisk(() =>
        {
            string? error = SaveSignature(invocation);
            sync?.Invoke();
            host.Post(() =>
            {
                _syncing.Remove((script, invocation));
                if (host.IsEnding)
                {
                    GiveBack(script, invocation);
                }
                else if (error is not null && !invocation.IsInterrupted)
                {
                    Complete(script, invocation, new RunOutcome(error, IsAttempt: false));
                }
                else
                {
                    Start(script, invocation);
                }
            });
        });
    }

    /// <returns>False if the program is to run for the event.</returns>
    protected bool TryCompleteWithoutRun(TScript script, HandlerInvocation invocation)
    {
        // The clock may have been set during a wait for the files or the disk.
        if (TryHold(script, invocation))
        {
            return true;
        }

        RunOutcome? known = invocation switch
        {
            { IsInterrupted: true } => invocation.Source!.InterruptedOutcome,
            _ when IsExpired(script, invocation) => RunOutcome.Expired,
            _ => Check(script, invocation),
        };
        if (known is { } outcome)
        {
            Complete(script, invocation, outcome);
        }

        return known is not null;
    }

    // A power failure could undo what the program has written, and the node would never install it again.
    private void CompleteWhenSynced(TScript script, HandlerInvocation invocation, RunOutcome outcome)
    {
        _installed.Add((script, invocation));
        directories!.SyncDisks(error =>
        {
            if (_installed.Remove((script, invocation)))
            {
                Complete(script, invocation, error is null ? outcome : new(error) { Output = outcome.Output });
            }
        });
    }

    // Only a host with directories can copy files and sync its disks.
    private bool Needs(TScript script, HandlerInvocation invocation, RunNeeds need) =>
        directories is not null && (NeedsOf(script, invocation) & need) != 0;

    protected bool IsInTime(UserEvent userEvent, TimeSpan ageMax)
    {
        long now = host.WallTime;
        return userEvent.SentAt == 0
            || (now <= userEvent.ExpiresAt
                && (ageMax <= TimeSpan.Zero || now - userEvent.AgesFrom <= ageMax.TotalMilliseconds));
    }

    private bool IsExpired(TScript script, HandlerInvocation invocation)
    {
        if (invocation.Event is not UserEvent userEvent || IsInTime(userEvent, AgeMaxOf(script)))
        {
            return false;
        }

        string text =
            $"agent: Event {userEvent.Name} {userEvent.Id} has expired: script '{script.Command}' does not run for it";

        // The sender has set no such limit, and no other worker will get the job.
        if (invocation.Grant is not null && IsInTime(userEvent, ageMax: TimeSpan.Zero))
        {
            observer.Report(LogLevel.Warn, $"{text}. The job is dropped, because it is older than handler_max_age");
        }
        else
        {
            observer.Report(LogLevel.Info, text);
        }

        return true;
    }
}
