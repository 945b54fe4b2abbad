using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Events;
using Serf.Cluster.History;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Jobs.WorkQueue;

/// <summary>What the workers say about a job that has ended.</summary>
internal enum SurveyResult : byte
{
    /// <summary>None runs it, and none has succeeded.</summary>
    Over,
    MayRun,
    Succeeded,
}

/// <summary>Asks the workers of a queue about a job that has ended.</summary>
internal delegate void RunSurvey(EventId id, ByteString queue, Action<SurveyResult, Instant> onAnswered, Instant now);

/// <summary>Sends a job with a key, unless a known job holds the key (<c>docs/protocol/queue.md#keys</c>).</summary>
/// <param name="writer">Null without an event store.</param>
/// <param name="lacksJobs">The table may lack jobs that the cluster or this node's store has.</param>
internal sealed class KeyedSender(
    NodeContext node, UserEventState eventState, JobTable table, WorkerRegistry registry, JobMarker marker,
    UserEventProcessor events, StoreWriter? writer, Predicate<Instant> lacksJobs, RunSurvey survey)
    : NodePart(node)
{
    // Most nodes have caught up by then. Otherwise the client repeats its request.
    private static readonly TimeSpan _postponeTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _postponeInterval = TimeSpan.FromMilliseconds(10);

    // The jobs on their way to the disk, which the table lacks, with the calls that have repeated them.
    // The names have no delays.
    private readonly Dictionary<ByteString, List<Action<EventReceipt, EventRejection?>>> _unwritten =
        new(ByteString.Comparer);

    private readonly Queue<Call> _postponed = new();
    private int _repeatCount;
    private bool _isClosed;

    /// <summary>Whether some member has failed or stopped, and is expected back.</summary>
    public required Predicate<Instant> MissesMembers { get; init; }

    /// <summary>For the sender of a key through a node that has not met its cluster.</summary>
    public static string Advice(bool missesMembers) => missesMembers
        ? "Send it again, and remove members that are gone for good with 'serf force-leave -prune NAME'"
        : "Send it again later";

    /// <inheritdoc cref="ClusterNode.Send"/>
    public void Send(EventOrder order, Action<EventReceipt, EventRejection?> onCompleted, Instant now)
    {
        if (_postponed.Count + _repeatCount >= Limits.StoreWaitingCountMax)
        {
            onCompleted(
                default, new(EventRejectionKind.Overload, "event queue is full: too many jobs with keys are waiting"));
            return;
        }

        _postponed.Enqueue(new Call(order, onCompleted, now + _postponeTimeout));
        Advance(now);
    }

    /// <summary>Refuses the postponed jobs and all later ones, so that no sender waits for a stopped agent.</summary>
    public void Close(Instant now)
    {
        _isClosed = true;
        Advance(now);
    }

    public override void Advance(Instant now)
    {
        while (_postponed.TryPeek(out Call? call))
        {
            if (_isClosed || !lacksJobs(now))
            {
                Decide(_postponed.Dequeue(), now);
            }
            else if (call.Until <= now)
            {
                _postponed.Dequeue().Refuse(new(
                    EventRejectionKind.Overload,
                    "this node has not heard from its cluster yet: a key needs all earlier jobs. "
                    + Advice(MissesMembers(now))));
            }
            else
            {
                DueAt = now + _postponeInterval;
                return;
            }
        }

        DueAt = Instant.Never;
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

    // The header Idempotency-Key is specified with quotes, and most clients leave them out.
    private static byte[] OtherSpellingOf(ReadOnlySpan<byte> key) =>
        key is [(byte)'"', .. ReadOnlySpan<byte> bare, (byte)'"'] ? [.. bare] : [(byte)'"', .. key, (byte)'"'];

    private static EventId? LatestOf(EventId? one, EventId? other) =>
        one is null || other?.Time > one.Value.Time ? other : one;

    private void Decide(Call call, Instant now)
    {
        EventOrder order = call.Order;
        UserEvent unsent = new(0, order.WireName, null, coalesce: false);
        if (RejectionOf(unsent) is { } rejection)
        {
            call.Refuse(rejection);
            return;
        }

        // The same nodes in another order must not make another job.
        if (unsent.Target is { Nodes.Count: > 1 })
        {
            order = order with { WireName = WithSortedNodes(order.WireName) };
        }

        // A repeat needs no room, so it is answered before anything can refuse it.
        Spelling own = new(order, order.Key.Span, unsent.IsDelayed, table.Keys);
        Spelling other = new(order, OtherSpellingOf(order.Key.Span), unsent.IsDelayed, table.Keys);
        if (TryRepeat(call, own) || TryRepeat(call, other))
        {
            return;
        }

        if (marker.ObstacleOfKey(unsent) is { } limit)
        {
            call.Refuse(JobRejections.OfKey(limit));
            return;
        }

        if (LatestOf(own.Job, other.Job) is { } dropped && call.Surveyed != dropped)
        {
            TakeOverKey(call, dropped, unsent.Name, now);
            return;
        }

        _unwritten.Add(own.Undelayed, []);
        SendNew(order, own.Name, (id, error) => End(own.Undelayed, id, error, call.OnCompleted), now);
    }

    /// <param name="keyedName">The name with its <see cref="KeyMark"/>.</param>
    private void SendNew(
        in EventOrder order, ByteString keyedName, Action<EventId, EventRejection?> onCompleted, Instant now)
    {
        EventOrder keyed = order with { WireName = keyedName };
        if (events.RejectionOf(order) is { } rejection)
        {
            onCompleted(default, rejection);
        }
        else if (events.ExcessOf(keyed) is > 0 and int excess)
        {
            onCompleted(default, JobRejections.OfKey($"the job is {excess} bytes too large to have a key"));
        }
        else
        {
            events.SendStored(keyed, onCompleted, now);
        }
    }

    /// <returns>False unless a job holds the key, or is about to.</returns>
    private bool TryRepeat(Call call, Spelling key)
    {
        if (key.Job is { } holder && !table.Keys.HasFreedKey(holder))
        {
            ConfirmRepeat(holder, call.OnCompleted);
            return true;
        }

        if (_unwritten.TryGetValue(key.Undelayed, out List<Action<EventReceipt, EventRejection?>>? repeats))
        {
            repeats.Add(call.OnCompleted);
            _repeatCount++;
            return true;
        }

        return false;
    }

    // A cancel does not stop a run that has begun, and two jobs with one key must not run side by side.
    private void TakeOverKey(Call call, EventId dropped, ByteString queue, Instant now)
    {
        survey(dropped, queue, OnAnswered, now);

        void OnAnswered(SurveyResult result, Instant at)
        {
            // The worker's answer can overtake the completion, or this node has missed that.
            if (result == SurveyResult.Succeeded)
            {
                table.End(new JobCompletion(dropped, JobOutcome.Ok, Node: 0, At: 0));
                Decide(call with { Surveyed = dropped }, at);
                return;
            }

            if (result == SurveyResult.MayRun)
            {
                call.Refuse(JobRejections.OfBusyKey($"job {dropped} was cancelled, but a worker may still run it"));
                return;
            }

            // The new job may have the same hash, so only a later Lamport time gives it another ID.
            eventState.Clock.Witness(dropped.Time);
            table.FreeKey(dropped);
            Decide(call with { Surveyed = dropped }, at);
        }
    }

    private EventRejection? RejectionOf(UserEvent unsent)
    {
        if (_isClosed)
        {
            return new(EventRejectionKind.Overload, StoredDelivery.Stopping);
        }

        if (ObstacleOf(unsent) is { } obstacle)
        {
            return JobRejections.OfKey(obstacle);
        }

        JobQueue? queue = table.Find(unsent.Name);
        if (queue is { IsUnhandled: false })
        {
            return null;
        }

        // No queue is created for a job that would then be refused.
        if (marker.ObstacleOfKey(unsent) is { } limit)
        {
            return JobRejections.OfKey(limit);
        }

        EventRejection noQueue = JobRejections.OfKey(
            $"only a job can have a key, and this node knows no queue {GoText.Quote(unsent.Name.ToString())}. "
            + "Start a worker, or run 'serf queue -create'. To send a plain event, leave out the key");
        return registry.IsHandled(unsent.Name, queue) ? noQueue : noQueue with { Kind = EventRejectionKind.NoQueue };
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

        if (!JobClassifier.CanBeJob(unsent))
        {
            return "only a job can have a key";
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
                Node.Later(_ => AnswerRepeat(first, unsynced, onCompleted));
            };
        });
    }

    /// <param name="unwritten">Null, or why the first job is not on the disk.</param>
    private void AnswerRepeat(
        EventId first, EventRejection? unwritten, Action<EventReceipt, EventRejection?> onCompleted)
    {
        Job? job = table.Find(first);
        if ((unwritten ?? RejectionOfRepeat(job)) is { } rejection)
        {
            onCompleted(new EventReceipt(first), rejection);
            return;
        }

        onCompleted(new(first, IsRepeat: true) { DueAt = job is { HasDelay: true } ? job.DueAt : 0 }, null);
    }

    // The sender would expect a run, and none will come.
    private EventRejection? RejectionOfRepeat(Job? job)
    {
        if (job is { State.Phase: JobPhase.Failed })
        {
            return new(
                EventRejectionKind.FailedJob,
                $"job {job.Id} has this key, and has failed. To run it again, use 'serf queue -retry={job.Id}' or "
                + $"POST /v1/jobs/{job.Id}/retry");
        }

        if (job is { State.Phase: JobPhase.Waiting } && job.ExpiresAt <= Node.WallTime)
        {
            return JobRejections.OfBusyKey($"job {job.Id} is past its time limit, but has not ended");
        }

        return null;
    }

    private void End(
        ByteString name, EventId id, EventRejection? rejection, Action<EventReceipt, EventRejection?> onCompleted)
    {
        _unwritten.Remove(name, out List<Action<EventReceipt, EventRejection?>>? repeats);
        _repeatCount -= repeats!.Count;
        onCompleted(new EventReceipt(id), rejection);
        repeats.ForEach(repeat => AnswerRepeat(id, rejection, repeat));
    }

    /// <summary>An order with one way to write its key. A job has its sender's, which all releases find.</summary>
    private sealed class Spelling
    {
        public Spelling(in EventOrder order, ReadOnlySpan<byte> key, bool isDelayed, KeyIndex index)
        {
            Name = KeyMark.AddTo(order.WireName.Span, key, order.Payload);
            Undelayed = isDelayed ? KeyMark.AddTo(KeyMark.WithoutDelay(order.WireName.Span), key, order.Payload) : Name;
            Job = index.Find(Name, order.Payload, isDelayed ? Undelayed : default);
        }

        /// <summary>The name on the wire, with its <see cref="KeyMark"/>.</summary>
        public ByteString Name { get; }

        /// <summary>The same without the delay.</summary>
        public ByteString Undelayed { get; }

        /// <summary>The job that holds the key, or the last one that has freed it; null for none.</summary>
        public EventId? Job { get; }
    }

    /// <param name="Until">It is postponed no longer than this.</param>
    private sealed record Call(EventOrder Order, Action<EventReceipt, EventRejection?> OnCompleted, Instant Until)
    {
        /// <summary>A job that has freed the key, and of which no run lasts.</summary>
        public EventId? Surveyed { get; init; }

        public void Refuse(EventRejection rejection) => OnCompleted(default, rejection);
    }
}
