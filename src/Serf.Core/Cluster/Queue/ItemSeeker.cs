using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Gets items for the free handlers of this node (<c>docs/protocol/queue.md</c>). It asks the sender of an
/// item. If the sender does not give the item out, it claims the item from all members.
/// </summary>
internal sealed class ItemSeeker(
    NodeContext node, EventHistory history, QueuePeers peers, JobTable table, JobLeases leases,
    WorkerRoster roster, QueueQuorum quorum)
    : NodePart(node)
{
    // A handler waits this long for one answer before it asks other members, too.
    private static readonly TimeSpan _patience = TimeSpan.FromMilliseconds(100);

    // An item that another node has is left alone for at least this long. Not shorter than
    // ItemRound.Lifetime: a claim to which this node has agreed must be over before this node asks.
    private static readonly TimeSpan _takenPause = ItemRound.Lifetime;

    // Taken together, the nodes that wait for one sender or watch one item ask about once in this interval.
    private static readonly TimeSpan _crowdInterval = TimeSpan.FromMilliseconds(200);

    // The first item of a sender that returns may come before the news of its return.
    private static readonly TimeSpan _senderPatience = TimeSpan.FromSeconds(3);

    // Time for the members to hear of a node that has just joined, and for the node to hear of them.
    private static readonly TimeSpan _meetingTime = TimeSpan.FromSeconds(2);

    // Jobs that are looked at to fill one question.
    private const int LookCountMax = 256;

    private readonly List<ItemRound> _rounds = [];

    // The senders whose call this node waits for, and how many nodes wait there.
    private readonly Dictionary<(uint Sender, uint Name), int> _waiting = [];
    private Instant _keepAt = Instant.Never;
    private bool _isClosed;

    /// <summary>The most handlers with processes of their own that may hold jobs at the same time.</summary>
    public int ProcessCountMax { get; set; } = int.MaxValue;

    public int RoundCount => _rounds.Count;

    public override Instant Deadline =>
        Instant.Min(Instant.Min(DueAt, _keepAt), Earliest(_rounds, static round => round.RepeatAt));

    private bool TakesJobs => !_isClosed && (roster.Traits & HelloTraits.Draining) == 0;

    /// <summary>The agent is about to exit, and takes no more jobs.</summary>
    public void Close(Instant now)
    {
        _isClosed = true;
        NoteTraits(now);
    }

    /// <summary>The node may have begun or ceased to take jobs.</summary>
    public void NoteTraits(Instant now)
    {
        if (!TakesJobs)
        {
            new List<ItemRound>(_rounds).ForEach(End);
            leases.Takers.ForEach(static taker => taker.Handler.Recall());
        }

        Wake(now);
    }

    /// <summary>A handler is gone.</summary>
    public void Abandon(ItemTaker taker, Instant now)
    {
        _rounds.FindAll(round => round.Taker == taker).ForEach(End);
        Wake(now);
    }

    /// <summary>Looks for items as soon as the current call has ended.</summary>
    public void Wake(Instant now) => DueAt = Instant.Min(DueAt, now);

    /// <summary>The table has a new job.</summary>
    public void NoteJob(Job job, Instant now)
    {
        if (_waiting.TryGetValue((job.Sender, job.Queue.Hash), out int count))
        {
            // The sender may have restarted, or its call may get lost.
            job.AskAt = now + _patience + Node.Chance.NextDelay(_crowdInterval * count);
            job.AwaitsCall = true;
        }

        Wake(job.Queue.HasOwnHandler ? job.AskAt : Instant.Never);
    }

    /// <summary>A job that this node does not hold has a new state.</summary>
    public void NoteState(Job job, Instant now)
    {
        if (job.State.Phase == JobPhase.Running)
        {
            PutOff(job, peers.Find(job.State.Node), now);
            return;
        }

        // A claim to which this node has agreed may still be under way. Its owner objects to a second one.
        (job.Round, job.Witness, job.AwaitsCall) = (null, null, false);
        Contest(job, now + TimeSpan.FromSeconds(job.State.DelaySeconds), needsClaim: true);
        Wake(job.AskAt);
    }

    /// <summary>Another node has the item, or is about to.</summary>
    /// <param name="witness">Null for its sender.</param>
    public void PutOff(Job item, QueuePeer? witness, Instant now)
    {
        int crowd = _waiting.GetValueOrDefault((item.Sender, item.Queue.Hash), (peers.Alive.Count + 3) / 4);
        (item.Round, item.Witness, item.AwaitsCall) = (null, witness, false);
        item.AskAt = now + _takenPause + Node.Chance.NextDelay(_crowdInterval * crowd);
        Wake(now);
    }

    /// <summary>A member has come or gone.</summary>
    public void NoteMembers(bool isGone, Instant now)
    {
        // The answers so far may be missing a required one.
        _rounds.FindAll(static round => round.Target is not { IsAlive: true }).ForEach(End);
        if (isGone)
        {
            // The member may have held any of the items.
            TimeSpan spread = TimeSpan.FromMilliseconds(10 * peers.Alive.Count);
            VisitOwn(item => item.AskAt = item.AskAt <= now || item.State.DelaySeconds > 0
                ? item.AskAt
                : Instant.Min(item.AskAt, now + _takenPause + Node.Chance.NextDelay(spread)));
        }

        Wake(now);
    }

    /// <summary>A member has told news about itself.</summary>
    public void NoteHello(QueuePeer peer, Instant now)
    {
        if (peer.StoppedAt != Instant.Never)
        {
            _rounds.FindAll(round => round.Awaited.Contains(peer)).ForEach(End);
        }

        Wake(now);
    }

    /// <summary>A sender has items from a Lamport time on.</summary>
    public void Take(ItemCall call, QueuePeer sender, Instant now)
    {
        if (!_waiting.Remove((sender.Hash, call.Name)))
        {
            return;
        }

        VisitOwn(item =>
        {
            if (item.AwaitsCall && item.Sender == sender.Hash && item.Queue.Hash == call.Name
                && item.Id.Time >= call.Time)
            {
                (item.AskAt, item.AwaitsCall) = (now, false);
            }
        });
        Wake(now);
    }

    /// <returns>Null if the answer is late, repeated or wrong.</returns>
    public ItemRound? RoundOf(ItemAnswer answer, QueuePeer from, Instant now) =>
        _rounds.Find(round => round.Question.Token == answer.Token) is { } found && now < found.EndAt
        && found.Items.Count == answer.Items.Count && found.Awaited.Contains(from)
            ? found
            : null;

    /// <summary>Handles an answer whose done items have been closed already.</summary>
    public void Take(ItemAnswer answer, QueuePeer from, Instant now)
    {
        if (RoundOf(answer, from, now) is not { } round)
        {
            return;
        }

        round.Awaited.Remove(from);
        from.EndSilence();
        bool isToSender = round.Question.Wish == ItemWish.Take;
        if (isToSender)
        {
            NoteWaiting(round.Question, answer.WaitingCount, from, now);
        }

        List<Job> won = [];
        for (int index = 0; index < round.Items.Count; index++)
        {
            Job item = round.Items[index];
            bool isInRound = item.Round == round;
            switch (answer.Items[index].State)
            {
                case ItemState.Taken when isInRound || item is { Round: null, Holder: null }:
                    PutOff(item, isToSender ? null : from, now);
                    break;
                case ItemState.Yours when isInRound && isToSender:
                    won.Add(item);
                    break;
                case ItemState.Free when isInRound && round.Target is not null:
                    item.Witness = null;
                    Contest(item, now, isToSender || item.NeedsClaim);
                    break;
            }
        }

        TryFinish(round, won, now);
    }

    /// <param name="won">Items that their sender has given.</param>
    private void TryFinish(ItemRound round, List<Job> won, Instant now)
    {
        if (round.Awaited.Count == 0 || round.Left.Count == 0)
        {
            won = round.Target is null ? round.Left : won;
            End(round);
            leases.Give(round.Taker, won, now);
            _keepAt =
                leases.Held.Count == 0 ? _keepAt : Instant.Min(_keepAt, now + (ItemGiver.LeaseTime / 4));
            Wake(now);
        }
    }

    public override void Advance(Instant now)
    {
        if (_keepAt <= now)
        {
            Keep(now);
        }

        _rounds.FindAll(round => round.EndAt <= now).ForEach(End);

        // Each claim waits briefly for a silent member, because the member may be reachable again.
        List<ItemRound> slow = _rounds.FindAll(one => one.Target is null && one.BegunAt + _patience <= now);
        foreach (ItemRound round in slow)
        {
            if (quorum.TakesFrom(now) != Instant.Never)
            {
                round.Awaited.RemoveWhere(peer => peer.IsSilent(now));
                TryFinish(round, [], now);
            }
        }

        DueAt = Instant.Never;
        foreach (ItemTaker taker in leases.Takers)
        {
            if (taker.WantedCount > 0 && TakesJobs && HasProcess(taker))
            {
                DueAt = Instant.Min(DueAt, Seek(taker, now));
            }
        }

        _rounds.FindAll(round => round.RepeatAt <= now).ForEach(round => Send(round, now));
    }

    // Handlers that compete for too few processes take turns, in the order of the list.
    private bool HasProcess(ItemTaker taker) =>
        !taker.Handler.StartsProcesses || leases.Takers.Count <= ProcessCountMax
        || leases.Takers.FindAll(other => other != taker && other.Handler.StartsProcesses
            && (leases.Held.Exists(job => job.Holder == other)
                || _rounds.Exists(round => round.Taker == other)))
            .Count < ProcessCountMax;

    private void VisitOwn(Action<Job> visit)
    {
        foreach (JobQueue queue in table.Queues.FindAll(static queue => queue.HasOwnHandler))
        {
            foreach (Job job in queue.Open)
            {
                visit(job);
            }
        }
    }

    /// <summary>Begins a round for the first of the handler's queues that has a job for it.</summary>
    /// <returns>When to look again.</returns>
    private Instant Seek(ItemTaker taker, Instant now)
    {
        List<ItemRound> rounds = _rounds.FindAll(round => round.Taker == taker);
        if (rounds is [.., { } last] && now < last.BegunAt + _patience)
        {
            return last.BegunAt + _patience;
        }

        Instant next = Instant.Never;
        foreach (ByteString name in taker.Names)
        {
            if (table.Find(name) is not { HasOwnHandler: true, Open.Count: > 0 } queue)
            {
                continue;
            }

            // The node must know the members that it has to ask, and they must know that they have to ask it.
            Instant takesFrom = quorum.TakesFrom(now);
            quorum.Report(isFelt: !history.IsCatchingUp && queue.Open.Min!.CameAt < takesFrom);
            bool isReady = queue.IsDeclared && !history.IsCatchingUp && peers.Self.IsAlive;
            next = Instant.Min(next, isReady && quorum.Pause.Length == 0 ? next : now + _patience);
            if (now < queue.Backoff.Until)
            {
                next = Instant.Min(next, queue.Backoff.Until);
            }
            else if (isReady && takesFrom != Instant.Never
                && ((queue.Backoff.Probe is { } point
                        && TryBegin(taker, queue.OpenBackwardsFrom(point), takesFrom, rounds, now, ref next))
                    || TryBegin(taker, queue.Open, takesFrom, rounds, now, ref next)))
            {
                return now + _patience;
            }
        }

        return next;
    }

    /// <summary>Begins a round about the first job that may be asked for, and similar jobs.</summary>
    /// <param name="next">Lowered to the time at which a job may be asked for.</param>
    private bool TryBegin(
        ItemTaker taker, IEnumerable<Job> jobs, Instant takesFrom, List<ItemRound> rounds, Instant now,
        ref Instant next)
    {
        List<Job> items = [];
        List<QueuePeer>? workers = null;
        (QueuePeer? Target, ItemWish Wish) way = default;
        int lookCount = 0;
        foreach (Job item in jobs)
        {
            if (items.Count == Limits.ItemsPerMessageMax || (items.Count > 0 && ++lookCount > LookCountMax))
            {
                break;
            }

            if (item.Holder is not null || item.Round is not null || item.CameAt < takesFrom)
            {
                continue;
            }

            Instant at = item.AskAt <= now && !Suits(item, ref workers, now) ? now + _takenPause : item.AskAt;
            (QueuePeer? Target, ItemWish Wish) own = at <= now ? WayOf(item, now, out at) : default;
            if (at > now)
            {
                next = Instant.Min(next, at);
            }
            else if (items.Count == 0 ? !IsAsked(rounds, own.Target) : own == way && !RunsAlone(item))
            {
                way = own;
                items.Add(item);
                lookCount = RunsAlone(item) ? LookCountMax : lookCount;
            }
        }

        if (items.Count > 0)
        {
            Begin(taker, items, way.Target, way.Wish, now);
        }

        return items.Count > 0;
    }

    // If a node dies, all jobs that it holds are suspected. Taking them apart finds the one to blame.
    private static bool RunsAlone(Job job) => job.State is { CrashCount: > 0, Phase: JobPhase.Waiting };

    private static bool IsOnLastAttempt(Job job) => job.State.CrashCount >= JobLeases.CrashCountMax - 1;

    private bool Suits(Job job, ref List<QueuePeer>? workers, Instant now) =>
        job.Event.Target?.Selects(Node.Name, Node.Tags) != false
        && !(IsOnLastAttempt(job)
            && (leases.Held.Exists(IsOnLastAttempt)
                || _rounds.Exists(round => round.Left.Exists(IsOnLastAttempt))))
        && (job.State.FailedOn.Length == 0 || job.State.Phase == JobPhase.Running
            || leases.IsBestWorker(job, workers ??= roster.WorkersOf(job.Queue.Name), now));

    private static bool IsAsked(List<ItemRound> rounds, QueuePeer? target) =>
        rounds.Exists(round => round.Target == target);

    /// <param name="at">When the question may be asked.</param>
    /// <returns>The member to ask about an item; none for all members.</returns>
    private (QueuePeer? Target, ItemWish Wish) WayOf(Job item, Instant now, out Instant at)
    {
        at = now;
        if (item.Witness is { IsAlive: true } witness && !witness.IsSilent(now)
            && !witness.HasStoppedAfter(item))
        {
            return (witness, ItemWish.Claim);
        }

        if (!item.NeedsClaim)
        {
            QueuePeer? sender = peers.Find(item.Sender);
            if (sender is { IsAlive: true } && !sender.IsSilent(now) && !sender.HasStoppedAfter(item))
            {
                return (sender, ItemWish.Take);
            }

            if (item.Sender != 0 && sender?.Member.Status != MemberStatus.Alive
                && now < item.CameAt + _senderPatience)
            {
                at = item.CameAt + _senderPatience;
                return default;
            }

            Contest(item, now, needsClaim: true);
        }

        at = Instant.Max(item.AskAt, peers.MetAt == Instant.Never ? now : peers.MetAt + _meetingTime);
        return (null, ItemWish.Claim);
    }

    // Each node waits for a different time. The first claim then stops most other nodes from claiming too.
    private void Contest(Job item, Instant now, bool needsClaim)
    {
        item.NeedsClaim = needsClaim;
        item.AskAt = now + Node.Chance.NextDelay(TimeSpan.FromMilliseconds(peers.Alive.Count));
    }

    private void Begin(ItemTaker taker, List<Job> items, QueuePeer? target, ItemWish wish, Instant now)
    {
        bool isLook = target is not null && wish == ItemWish.Claim;
        int count = isLook ? 0 : Math.Min(taker.WantedCount, items.Count);
        ItemQuestion question = new(
            Node.Chance.NextUInt64(), wish, count, items[0].Queue.Hash,
            items.ConvertAll(static item => item.Id));
        ItemRound round = new(taker, question, items, target, now);

        // A claim lists more items than it claims, so that a node that was away learns sooner which items are
        // done.
        items[..(target is null ? count : items.Count)].ForEach(item => item.Round = round);
        round.Awaited.UnionWith(
            target is null ? peers.Alive.FindAll(peer => !items.TrueForAll(peer.HasStoppedAfter)) : [target]);
        _rounds.Add(round);
    }

    private void Send(ItemRound round, Instant now)
    {
        round.Postpone(now);
        foreach (QueuePeer peer in round.Target is { } target ? [target] : peers.Alive)
        {
            if (round.Awaited.Contains(peer))
            {
                peer.NoteAsked(round.Question.Token, now);
                peers.Send(peer, round.Question, now, round.SendCount - 1);
            }
        }
    }

    private void End(ItemRound round)
    {
        _rounds.Remove(round);
        round.Left.ForEach(static item => item.Round = null);
    }

    private void NoteWaiting(ItemQuestion question, int count, QueuePeer sender, Instant now)
    {
        if (count == 0)
        {
            // The sender has more items, and will not call about them.
            Take(new ItemCall(question.Name, question.Ids[0].Time), sender, now);
            return;
        }

        if (_waiting.Count >= Limits.ItemLineCountMax)
        {
            _waiting.Clear();
        }

        _waiting[(sender.Hash, question.Name)] = Math.Min(count, peers.Alive.Count);
    }

    // The senders answer for the items of this node, so that other free nodes need not ask all members.
    private void Keep(Instant now)
    {
        _keepAt = leases.Held.Count == 0 ? Instant.Never : now + (ItemGiver.LeaseTime / 4);
        List<Job> held = [.. leases.Held];
        while (held is [{ } first, ..])
        {
            List<Job> same = held.FindAll(item => item.Sender == first.Sender);
            same = same[..Math.Min(same.Count, Limits.ItemsPerMessageMax)];
            held.RemoveAll(same.Contains);
            List<EventId> ids = same.ConvertAll(static item => item.Id);
            ItemQuestion kept = new(Token: 0, ItemWish.Keep, Count: 0, Name: 0, ids);
            if (peers.Find(first.Sender) is { IsAlive: true } sender)
            {
                peers.Send(sender, kept, now);
            }

            // An item that is done and still runs here may have two senders (EqualItems).
            if (ids.FindAll(id => table.Completions.Contains(id)) is { Count: > 0 } done)
            {
                peers.Alive.ForEach(peer => peers.Send(peer, kept with { Ids = done }, now));
            }
        }
    }
}
