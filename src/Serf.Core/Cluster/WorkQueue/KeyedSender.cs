using System;
using System.Collections.Generic;
using Serf.Cluster.Events;
using Serf.Cluster.History;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.WorkQueue;

/// <summary>Sends a job with a key, unless this node knows it already (<c>docs/protocol/queue.md#keys</c>).</summary>
/// <param name="writer">Null without an event store.</param>
/// <param name="awaitsJobs">The table is about to get jobs that were sent before this node's start.</param>
internal sealed class KeyedSender(
    NodeContext node, JobTable table, JobMarker marker, UserEventProcessor events, StoreWriter? writer,
    Func<bool> awaitsJobs)
    : NodePart(node)
{
    // Jobs are postponed only in the first moments of an agent.
    private static readonly TimeSpan _postponeInterval = TimeSpan.FromMilliseconds(10);

    // The jobs on their way to the disk, which the table lacks, with the calls that have repeated them.
    // The names have no delays.
    private readonly Dictionary<ByteString, List<Action<EventReceipt, EventRejection?>>> _unwritten =
        new(ByteString.Comparer);

    private List<Action<Instant>> _postponed = [];
    private int _repeatCount;
    private bool _isClosed;

    /// <inheritdoc cref="SerfNode.Send"/>
    public void Send(EventOrder order, Action<EventReceipt, EventRejection?> onCompleted, Instant now)
    {
        if (_isClosed)
        {
            onCompleted(default, new(EventRejectionKind.Overload, StoredDelivery.Stopping));
            return;
        }

        if (_postponed.Count + _repeatCount >= Limits.StoreWaitingCountMax)
        {
            onCompleted(
                default, new(EventRejectionKind.Overload, "event queue is full: too many jobs with keys are waiting"));
            return;
        }

        // A later job must not overtake the postponed ones.
        if (awaitsJobs() || _postponed.Count > 0)
        {
            _postponed.Add(at => Send(order, onCompleted, at));
            DueAt = Instant.Min(DueAt, now + _postponeInterval);
            return;
        }

        UserEvent unsent = new(0, order.WireName, null, coalesce: false);
        if (ObstacleOf(unsent) is { } obstacle)
        {
            onCompleted(default, EventRejection.OfKey(obstacle));
            return;
        }

        // The same nodes in another order must not make another job.
        if (unsent.Target is { Nodes.Count: > 1 })
        {
            order = order with { WireName = WithSortedNodes(order.WireName) };
        }

        // A repeat needs no room, so it is answered before anything can refuse it.
        ByteString keyed = KeyMark.AddTo(order.WireName.Span, order.Key.Span, order.Payload);
        ByteString undelayed = unsent.IsDelayed
            ? KeyMark.AddTo(KeyMark.WithoutDelay(order.WireName.Span), order.Key.Span, order.Payload)
            : keyed;
        EventId? known = table.Keys.Find(keyed, order.Payload);
        if (known is null && unsent.IsDelayed)
        {
            known = table.Keys.Find(undelayed, order.Payload);
        }

        if (known is { } first)
        {
            ConfirmRepeat(first, onCompleted);
            return;
        }

        if (_unwritten.TryGetValue(undelayed, out List<Action<EventReceipt, EventRejection?>>? repeats))
        {
            repeats.Add(onCompleted);
            _repeatCount++;
            return;
        }

        if (marker.ObstacleOfKey(unsent) is { } limit)
        {
            onCompleted(default, EventRejection.OfKey(limit));
            return;
        }

        _unwritten.Add(undelayed, []);
        events.SendKeyed(order, keyed, (id, rejection) => End(undelayed, id, rejection, onCompleted), now);
    }

    /// <summary>Refuses the postponed jobs and all later ones, so that no sender waits for a stopped agent.</summary>
    public void Close(Instant now)
    {
        _isClosed = true;
        SendPostponed(now);
    }

    public override void Advance(Instant now)
    {
        if (awaitsJobs())
        {
            DueAt = now + _postponeInterval;
            return;
        }

        SendPostponed(now);
    }

    public override void Verify() =>
        Invariant.Holds(_postponed.Count == 0 || DueAt != Instant.Never, "a postponed job has a timer");

    private static ByteString WithSortedNodes(ByteString wireName)
    {
        // Unlike that of the event, this target has the files and the delay.
        EventTarget target = EventTarget.In(wireName);
        List<ByteString> nodes = [.. target.Nodes];
        nodes.Sort(static (left, right) => left.CompareTo(right));
        return target.WithNodes(nodes).AddTo(EventTarget.NameIn(wireName));
    }

    private void SendPostponed(Instant now)
    {
        DueAt = Instant.Never;
        List<Action<Instant>> calls = _postponed;
        _postponed = [];
        calls.ForEach(call => call(now));
    }

    private string? ObstacleOf(UserEvent unsent)
    {
        // After a crash, the node would not know what it has sent.
        if (writer is null)
        {
            return "a key needs an agent with an event store";
        }

        // The hash in an ID covers the signature, which differs each time.
        if (unsent.Signature is not null)
        {
            return "a signed job cannot have a key. Open its name with 'serf init -allow-unsigned=NAME', and send it "
                + "unsigned";
        }

        if (!JobClassifier.CanBeJob(unsent) || table.Find(unsent.Name) is not { IsUnhandled: false })
        {
            return $"only a job can have a key, and this node knows no queue {GoText.Quote(unsent.Name.ToString())}. "
                + "Start a worker, or run 'serf queue -create'";
        }

        if (!JobMarker.IsWellFormed(unsent) || SenderMark.IsIn(unsent.WireName.Span))
        {
            return "a job with a key needs a valid name and target";
        }

        return null;
    }

    // An agent that was killed may have written the first job, and not synced it.
    private void ConfirmRepeat(EventId first, Action<EventReceipt, EventRejection?> onCompleted)
    {
        _repeatCount++;
        writer!.Run((store, _) =>
        {
            EventRejection? unsynced = store.Sync() is { } error ? new(EventRejectionKind.Unwritten, error) : null;
            return _ =>
            {
                _repeatCount--;
                Node.Later(_ => onCompleted(unsynced is null ? RepeatOf(first) : new EventReceipt(first), unsynced));
            };
        });
    }

    private EventReceipt RepeatOf(EventId first) => table.Find(first) is { } job
        ? new(first, IsRepeat: true) { DueAt = job.HasDelay ? job.DueAt : 0 }
        : new(first, IsRepeat: true) { Warning = WarningOfEnded(first) };

    // The sender may expect a run, and none will come.
    private string? WarningOfEnded(EventId first)
    {
        JobCompletion[] completions = table.Completions.CompletionsOf(first);
        if (!table.Completions.Contains(first) || Has(JobOutcome.Ok))
        {
            return null;
        }

        if (Has(JobOutcome.Skipped))
        {
            return "the first job with this key was cancelled, so nothing will run. A new job needs another key";
        }

        if (Has(JobOutcome.Expired))
        {
            return "the first job with this key has expired, so nothing will run. A new job needs another key";
        }

        return "the first job with this key has ended, so nothing will run. This node does not know how it ended";

        bool Has(JobOutcome outcome) => Array.Exists(completions, one => one.Outcome == outcome);
    }

    private void End(
        ByteString name, EventId id, EventRejection? rejection, Action<EventReceipt, EventRejection?> onCompleted)
    {
        _unwritten.Remove(name, out List<Action<EventReceipt, EventRejection?>>? repeats);
        _repeatCount -= repeats!.Count;
        onCompleted(new EventReceipt(id), rejection);
        repeats.ForEach(repeat => repeat(rejection is null ? RepeatOf(id) : new EventReceipt(id), rejection));
    }
}
