using System.Collections.Generic;
using Serf.Cluster.Files;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Handlers;

// Runs whose events have files. Such a run holds its handler's turn while the files are fetched, but does not count
// as begun: if the agent ends meanwhile, the next one starts it as if nothing had happened. Nor does it count
// against the limit of processes, so other handlers do not wait for the transfer.
internal sealed partial class HandlerScheduler
{
    private readonly List<HandlerQueue> _fetching = [];

    private void AwaitFiles(HandlerQueue queue, HandlerInvocation invocation, UserEvent userEvent)
    {
        if (OutcomeWithoutRun(queue, invocation) is { } known)
        {
            Complete(queue, invocation, known);
            return;
        }

        (invocation.Source as StoredEventQueue)?.Suspend();
        _fetching.Add(queue);
        _processCount -= queue.ProcessCount;
        bool isReplaceable = userEvent.Coalesce && invocation is { Lease: null, IsRepeat: false };
        queue.Claim = new FileClaim(userEvent, isReplaceable, claim => host.Post(() => OnFiles(queue, claim)))
        {
            Replacement = (invocation.Source as StoredEventQueue)?.FindReplacement(userEvent),
        };
        observer.ClaimFiles(queue.Claim);
    }

    private void OnFiles(HandlerQueue queue, FileClaim claim)
    {
        bool lacksProcess = claim is { Path: not null, Event.Files.IsFetchOnly: false } && queue.ProcessCount > 0
            && _processCount >= ProcessCountMax;
        if (queue.Claim != claim || !_fetching.Contains(queue) || host.IsEnding || lacksProcess)
        {
            return;
        }

        HandlerInvocation invocation = EndWait(queue);
        ChangeCount++;
        if (claim.Error is { } error)
        {
            observer.Report(
                claim.IsFinal ? LogLevel.Info : LogLevel.Err,
                $"agent: Script '{queue.Command}' does not run for {Describe(invocation)}: {error}");
            Complete(queue, invocation, new RunOutcome(error) { IsFinal = claim.IsFinal && invocation.Lease is null });
        }
        else if (claim.Event.Files!.IsFetchOnly)
        {
            Complete(queue, invocation, RunOutcome.Success);
        }
        else
        {
            Launch(queue, queue.RunningInvocation = invocation with { FilePath = claim.Path });
        }
    }

    /// <summary>Starts the runs that have their files, and have waited for another process to end.</summary>
    private void StartFetched()
    {
        if (_fetching.Count > 0)
        {
            foreach (HandlerQueue queue in _fetching.FindAll(static one => one.Claim!.Path is not null))
            {
                OnFiles(queue, queue.Claim!);
            }
        }
    }

    private HandlerInvocation EndWait(HandlerQueue queue)
    {
        _fetching.Remove(queue);
        _processCount += queue.ProcessCount;
        (queue.RunningInvocation!.Source as StoredEventQueue)?.Resume();
        return queue.RunningInvocation;
    }

    private bool TrySkipFetch(HandlerQueue queue, string failure)
    {
        if (!_fetching.Contains(queue) || queue.TakesJobs)
        {
            return false;
        }

        Complete(queue, EndWait(queue), new RunOutcome(failure) { IsFinal = true });
        return true;
    }

    /// <summary>A command that a reload has removed does not start. Its successor, if any, takes the event.</summary>
    private void GiveBackRemovedFetches()
    {
        while (_fetching.Find(static one => one is { Filters.Count: 0, RunningInvocation.Source: StoredEventQueue })
            is { } queue)
        {
            HandlerInvocation invocation = EndWait(queue);
            GiveBack(queue, invocation);
            ActivateNext(queue, invocation);
        }
    }

    /// <summary>Leaves the runs that wait for files to the next agent, or to other nodes.</summary>
    private void GiveBackFetches()
    {
        while (_fetching is [.., { } queue])
        {
            GiveBack(queue, EndWait(queue));
        }
    }

    private void ReleaseFiles(HandlerQueue queue)
    {
        if (queue.Claim is { } claim)
        {
            queue.Claim = null;
            observer.ReleaseFiles(claim);
        }
    }
}
