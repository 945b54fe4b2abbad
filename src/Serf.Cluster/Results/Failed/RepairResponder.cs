using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Results.Failed;

/// <summary>Carries out a <see cref="RepairRequest"/> on this node. Node thread only.</summary>
internal sealed class RepairResponder(
    ClusterNode node, HandlerLink link, IStoreRunner store, FailedEvents failed, SignatureGate gate, ILog log)
{
    public const string StillRetried = "a handler has not finished the event; to give it up needs http_control";

    // Retries that run, and lists that are being read.
    private const int PassCountMax = 16;

    // Finished retries stay for the clients that wait for them.
    private const int RetryCountMax = 4 * PassCountMax;

    // The last one of each name, oldest first.
    private readonly List<RetryPass> _retries = [];
    private readonly List<RetryPass> _running = [];

    public ClusterNode Node => node;

    public HandlerLink Link => link;

    public IStoreRunner Store => store;

    public FailedEvents Failed => failed;

    public SignatureGate Gate => gate;

    /// <param name="found">Called once, at once or later.</param>
    public void Answer(RepairRequest request, Action<RepairAnswer> found)
    {
        switch (request.Action)
        {
            case RepairAction.List when request.Limit == 0 && request.Since == TimeSpan.Zero:
                found(StateOf(request.Name));
                break;
            case RepairAction.List:
                List(request, found);
                break;
            case RepairAction.Retry:
                found(BeginRetry(request) is { } refusal ? new(FailureText.Refusal(refusal)) : StateOf(request.Name));
                break;
            case RepairAction.Clear:
                RetryOf(request.Name)?.Stop();
                Confirm(failed.Remove(request.Name), $"{request.Name}", answer => found(StateOf(request.Name) with
                {
                    DiscardedCount = answer.DiscardedCount,
                }));
                break;
            default:
                link.Stored!.FindRuns(request.Id, (userEvent, _) => Discard(userEvent, request.Action, found));
                break;
        }
    }

    /// <summary>The handlers get a live event.</summary>
    public void OnDelivered(UserEvent userEvent)
    {
        foreach (RetryPass pass in _running)
        {
            pass.NoteNewer(userEvent);
        }
    }

    /// <inheritdoc cref="HandlerResultStore.OnMended"/>
    public void OnMended(UserEvent userEvent)
    {
        // The retry of many events saves them together.
        if (failed.Remove(userEvent) > 0 && RetryOf(userEvent.Name) is not { IsRunning: true })
        {
            failed.Save();
        }
    }

    private RetryPass? RetryOf(ByteString name) => _retries.Find(pass => pass.Name == name);

    private RepairAnswer StateOf(ByteString name) =>
        new() { Count = failed.CountOf(name), Retry = RetryOf(name)?.Progress };

    private string? RefusalOfPass() =>
        _running.Count >= PassCountMax ? "too many retries and lists are in progress; try again later" : null;

    private void List(RepairRequest request, Action<RepairAnswer> found)
    {
        if (RefusalOfPass() is { } refusal)
        {
            found(new(FailureText.Refusal(refusal)));
            return;
        }

        Begin(new RetryPass(this, request, admission: null), pass => found(StateOf(request.Name) with
        {
            Count = request.Since > TimeSpan.Zero ? pass.ListedCount : failed.CountOf(request.Name),
            Events = pass.Listed,
        }));
    }

    /// <returns>Null, or why the retry does not begin.</returns>
    private string? BeginRetry(RepairRequest request)
    {
        RetryProgress? last = RetryOf(request.Name)?.Progress;
        if (last?.Token == request.Token)
        {
            return null;
        }

        if (last is { IsRunning: true })
        {
            return $"an earlier retry still runs, and has done {last.DoneCount} of {last.TotalCount} events";
        }

        // The signature covers the nodes, and any member could pass it on to others.
        if (!request.Target.IsEverybody && !request.Target.Selects(node.Name, node.Tags))
        {
            return "the request does not select this node";
        }

        if (RefusalOfPass() is { } refusal)
        {
            return refusal;
        }

        // A node with nothing to run needs no signature.
        bool mayRun = request.Since > TimeSpan.Zero || failed.CountOf(request.Name) > 0;
        Admission? admission =
            mayRun ? gate.AdmitRetry(request.Name, request.Content, request.Signature, link.Host.WallTime) : null;
        if (admission?.Rejection is { } rejection)
        {
            return rejection;
        }

        // The signature must be fresh now, but the runs may take longer than it lasts.
        RetryPass pass = new(this, request, admission is null ? null : admission with { Validity = Validity.Always });
        _retries.RemoveAll(old => old.Name == request.Name);
        if (_retries.Count >= RetryCountMax)
        {
            _retries.RemoveAt(_retries.FindIndex(static old => !old.IsRunning));
        }

        _retries.Add(pass);
        Begin(pass, ReportEnd);
        return null;
    }

    private void Begin(RetryPass pass, Action<RetryPass> onEnded)
    {
        _running.Add(pass);
        pass.Begin(() =>
        {
            _running.Remove(pass);
            onEnded(pass);
        });
    }

    private void ReportEnd(RetryPass pass)
    {
        if (pass.Progress is { TotalCount: > 0 } end)
        {
            log.Write(
                LogLevel.Info,
                $"agent: Retried {end.TotalCount} events {pass.Name} on request: {end.SucceededCount} succeeded, "
                + $"{end.FailedCount} failed, {end.SkippedCount} skipped");
        }
    }

    private void Discard(UserEvent? userEvent, RepairAction action, Action<RepairAnswer> found)
    {
        if (userEvent is null || !FailedEvents.Covers(userEvent))
        {
            found(new());
            return;
        }

        node.ReviewStored(userEvent);
        string subject = $"{userEvent.Name} {userEvent.Id}";
        if (action == RepairAction.Cancel)
        {
            link.Ask(
                scheduler => scheduler.GiveUp(userEvent, onRunning: () => failed.GiveUp(userEvent)),
                hasGivenUp => Confirm(Math.Max(failed.Remove(userEvent), hasGivenUp ? 1 : 0), subject, found));
        }
        else if (failed.Remove(userEvent) > 0)
        {
            Confirm(1, subject, found);
        }
        else
        {
            link.Ask(
                scheduler => scheduler.Table.Describe(userEvent).IsPending,
                isPending => found(new(isPending ? FailureText.Refusal(StillRetried) : "")));
        }
    }

    // The answer follows the write, because the store's thread works in order.
    private void Confirm(long count, string subject, Action<RepairAnswer> found)
    {
        if (count > 0)
        {
            log.Write(LogLevel.Warn, $"agent: Failed events {subject} discarded on request: {count}");
        }

        failed.Save();
        store.Run((_, _) => _ => found(new() { DiscardedCount = count }));
    }
}
