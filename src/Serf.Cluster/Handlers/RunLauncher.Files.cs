using System;
using System.Collections.Generic;
using Serf.Cluster.Files;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Handlers;

// Runs whose events have files. Such a run holds its handler's turn while the files are fetched, but does not count
// as begun: if the agent ends meanwhile, the next one starts it as if nothing had happened. Nor does it count
// against the limit of processes, so only the order of scripts makes others wait for the transfer.
internal abstract partial class RunLauncher<TScript>
{
    private readonly List<TScript> _fetching = [];

    /// <summary>Leaves the runs that wait for files to the next agent, or to other nodes.</summary>
    public void GiveBackFetches()
    {
        while (_fetching is [.., { } script])
        {
            GiveBack(script, EndWait(script));
        }
    }

    /// <returns>Null if no such run waits for files.</returns>
    public TScript? FindFetch(Predicate<TScript> isWanted) => _fetching.Find(isWanted);

    /// <summary>Ends a run that waits for files.</summary>
    public void EndFetch(TScript script, RunOutcome outcome) => Complete(script, EndWait(script), outcome);

    public bool IsFetching(TScript script) => _fetching.Contains(script);

    /// <summary>Starts the runs that have their files, and have waited for another process to end.</summary>
    protected void StartFetched()
    {
        if (_fetching.Count > 0)
        {
            foreach (TScript script in _fetching.FindAll(static one => one.Claim!.Path is not null))
            {
                OnFiles(script, script.Claim!);
            }
        }
    }

    protected HandlerInvocation EndWait(TScript script)
    {
        _fetching.Remove(script);
        ProcessCount += script.ProcessCount;
        (script.RunningInvocation!.Source as StoredEventQueue)?.Resume();
        return script.RunningInvocation;
    }

    /// <summary>Copies the files of a handler's run. The copies are removed at its end.</summary>
    /// <param name="onCopied">Receives the invocation with the path of the copies.</param>
    protected void CopyFiles(TScript script, HandlerInvocation invocation, Action<HandlerInvocation> onCopied)
    {
        // Several handlers may run for one event. No command's directory has the Lamport time 0.
        EventId id = new(0, ((UserEvent)invocation.Event).Id.Mixed + (ulong)host.Now + ((ulong)ChangeCount << 40));
        _syncing.Add((script, invocation));
        directories!.MakeDirectory(id, script.Claim!.Files, (directory, error) =>
        {
            if (!_syncing.Remove((script, invocation)))
            {
                directories.RemoveDirectory(directory);
                return;
            }

            script.Copies = directory;
            if (error is not null)
            {
                Complete(script, invocation, new RunOutcome(error));
                return;
            }

            script.RunningInvocation = invocation.WithFilesIn(directory);
            onCopied(script.RunningInvocation);
        });
    }

    /// <returns>False if the run does not wait for files.</returns>
    protected bool TrySkipFetch(TScript script, string failure)
    {
        if (!_fetching.Contains(script))
        {
            return false;
        }

        EndFetch(script, new RunOutcome(failure) { IsFinal = true });
        return true;
    }

    private void AwaitFiles(TScript script, HandlerInvocation invocation, UserEvent userEvent)
    {
        if (TryCompleteWithoutRun(script, invocation))
        {
            return;
        }

        (invocation.Source as StoredEventQueue)?.Suspend();
        _fetching.Add(script);
        ProcessCount -= script.ProcessCount;
        bool isReplaceable = userEvent.Coalesce && invocation is { Grant: null, IsRepeat: false };
        script.Claim = new FileClaim(userEvent, isReplaceable, claim => host.Post(() => OnFiles(script, claim)))
        {
            Replacement = (invocation.Source as StoredEventQueue)?.FindReplacement(userEvent),
            IsForProgram = !userEvent.Files!.IsFetchOnly,
            IsForCopy = Needs(script, invocation, RunNeeds.Copies),
        };
        observer.ClaimFiles(script.Claim);
    }

    private void OnFiles(TScript script, FileClaim claim)
    {
        bool lacksProcess =
            claim is { Path: not null, IsForProgram: true } && script.ProcessCount > 0 && !HasFreeProcess;
        if (script.Claim != claim || !_fetching.Contains(script) || host.IsEnding || lacksProcess)
        {
            return;
        }

        HandlerInvocation invocation = EndWait(script);
        ChangeCount++;
        if (claim.IsPostponed)
        {
            GiveBack(script, invocation);
        }
        else if (claim.Error is { } error)
        {
            observer.Report(
                claim.IsFinal ? LogLevel.Info : LogLevel.Err,
                $"agent: Script '{script.Command}' does not run for {Describe(invocation)}: {error}");
            RunOutcome outcome = new(error) { IsFinal = claim.IsFinal && invocation.Grant is null };
            Complete(script, invocation, claim.IsLost ? outcome.AsFatal() : outcome);
        }
        else if (claim.Payload is { } payload)
        {
            Launch(script, script.RunningInvocation = invocation with { LargePayload = payload });
        }
        else if (claim.IsForProgram)
        {
            Launch(script, script.RunningInvocation = invocation with { FilePath = claim.Path });
        }
        else
        {
            Complete(script, invocation, RunOutcome.Fetched);
        }
    }

    private void ReleaseFiles(TScript script)
    {
        if (script.Copies is { } directory)
        {
            script.Copies = null;
            directories!.RemoveDirectory(directory);
        }

        if (script.Claim is { } claim)
        {
            script.Claim = null;
            observer.ReleaseFiles(claim);
        }
    }
}
