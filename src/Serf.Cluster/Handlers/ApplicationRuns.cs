using System;
using System.Collections.Generic;

namespace Serf.Cluster.Handlers;

/// <summary>
/// Decides when the handlers of applications pass an event or a gap to their clients. <see cref="ClientRuns"/> has the
/// runs of the events. On the handler thread.
/// </summary>
internal sealed class ApplicationRuns(HandlerScheduler scheduler, ClientRuns clients, IHandlerObserver observer)
{
    private const string Absent = "the application is not connected";

    // A client may hold back the results of a batch for a moment, which must not look like a timeout.
    private const long BatchTimeoutMillisecondsMin = 1000;

    private HandlerTable Table => scheduler.Table;

    /// <summary>Gives a handler a client. One that is stopping finishes only the run that it has.</summary>
    /// <param name="instance">It is saved in place of a process.</param>
    /// <param name="hasGap">The progress is not known to be that of this instance.</param>
    public void Attach(ApplicationHandler application, JobClient client, ulong instance, bool hasGap)
    {
        EndClient(application);
        application.Client = client;
        application.Defaults = new(Timeout: TimeSpan.Zero, Retries: 0);
        HandlerQueue queue = QueueOf(application)!;
        if (hasGap)
        {
            scheduler.AddGap(queue);
        }

        // The memory of a new process has nothing that earlier runs have left, so it counts as a new handler.
        HandlerProgress progress = queue.Source!.Checkpoint.Progress;
        if (progress.ProcessStart != instance)
        {
            progress.Block = new StoredBlock([], progress.Block.MayBeErased);
            scheduler.Rules?.OnHandlersChanged();
        }

        scheduler.RecordProcess(queue.Source, process: 0, instance);
    }

    /// <param name="takesBacklog">The client still gets the events that wait now.</param>
    public void Stop(ApplicationHandler application, bool takesBacklog) =>
        application.StopAt = takesBacklog ? scheduler.StoredEnd : 0;

    /// <summary>The connection of a client has ended.</summary>
    public void Detach(JobClient client)
    {
        if (Table.Queues.Find(queue => queue.Application?.Client == client)?.Application is { } application)
        {
            // A client that is killed during its stop has not crashed.
            client.IsStopped = application.StopAt is not null;
            (application.Client, application.StopAt) = (null, null);
        }

        FinishGap(client, isHandled: false);
        clients.Stop(client, isGone: true);
    }

    public void FinishGap(JobClient client, bool isHandled)
    {
        if (Table.Queues.Find(one => one.Application?.GapClient == client) is { Source: { } source } queue)
        {
            queue.Application!.GapClient = null;
            queue.IsActive = false;
            source.Checkpoint.Progress.Gaps.End(isHandled);
            Table.Save(source.Checkpoint);
        }
    }

    /// <summary>The node has lost events.</summary>
    public void AddGaps() => Table.Queues.ForEach(scheduler.AddGap);

    /// <summary>A handler is about to be removed, and will not hear of losses until it returns.</summary>
    public void SetAside(ApplicationHandler application) => scheduler.AddGap(QueueOf(application)!);

    /// <summary>Deletes the progress of a handler that is removed, or about to be.</summary>
    public void Forget(ApplicationHandler application, HandlerKey key, IApplicationCheckpoints checkpoints)
    {
        QueueOf(application)?.Source?.Checkpoint.Dispose();
        checkpoints.Delete(key);
    }

    /// <summary>Does what is due for an idle handler. It may remove the queue from the table.</summary>
    /// <returns>Whether the handler may begin its next event.</returns>
    public bool Advance(HandlerQueue queue, ApplicationHandler application, long now)
    {
        if (application.StopAt is { } end && !HasEventsBefore(queue, end, now))
        {
            EndClient(application);
        }

        if (application.Client is not { } client)
        {
            if (queue.Filters.Count == 0)
            {
                Remove(queue);
            }

            return false;
        }

        HandlerProgress progress = queue.Source!.Checkpoint.Progress;
        if (scheduler.LeavesStored || !progress.Gaps.TryBegin(progress.First))
        {
            return true;
        }

        (queue.IsActive, application.GapClient) = (true, client);
        observer.RunOnNode(_ => client.BeginGap());
        return false;
    }

    public void Begin(ApplicationHandler application, HandlerQueue queue, HandlerInvocation invocation, long timeout)
    {
        // The client has got this event in a batch.
        if (invocation.IsPrefetched)
        {
            return;
        }

        // The client may have gone while the run waited for its files, or for the disk.
        if (application.Client is { } client)
        {
            clients.Begin(client, queue, invocation, timeout, BatchOf(application, queue, invocation, timeout));
        }
        else
        {
            scheduler.Complete(queue, invocation, new RunOutcome(Absent, IsAttempt: false));
        }
    }

    private List<HandlerInvocation>? BatchOf(
        ApplicationHandler application, HandlerQueue queue, HandlerInvocation first, long timeout)
    {
        if (application is not { Client: not null, StopAt: null }
            || timeout is > 0 and < BatchTimeoutMillisecondsMin)
        {
            return null;
        }

        int countMax = application.BatchSize.Next(first.Attempt, queue.CountWaiting(scheduler.StoredEnd));
        return scheduler.Peek(queue, first, countMax);
    }

    // A stopping client waits for the disk, but not for a retry or for coalescing.
    private bool HasEventsBefore(HandlerQueue queue, ulong end, long now)
    {
        StoredEventQueue stored = queue.Stored!;
        bool isReading = stored.IsReading && queue.Filters.Count > 0;
        return !scheduler.LeavesStored && stored.FirstNeeded < end
            && (isReading || queue.IsReady(now, takesStored: true));
    }

    private void EndClient(ApplicationHandler application)
    {
        if (application.Client is { } client)
        {
            clients.Stop(client, isGone: false);
        }

        (application.Client, application.StopAt) = (null, null);
    }

    // Whoever waits for these events must not take the results of other handlers for all.
    private void Remove(HandlerQueue queue)
    {
        List<HandlerInvocation> dropped = [.. queue.Stored!.Waiting];
        while (queue.WaitingCount > 0)
        {
            dropped.Add(queue.Take());
        }

        dropped.ForEach(invocation => observer.Dropped(invocation, queue.Command, Absent));
        Table.Remove(queue);
    }

    private HandlerQueue? QueueOf(ApplicationHandler application) =>
        Table.Queues.Find(queue => queue.Application == application);
}
