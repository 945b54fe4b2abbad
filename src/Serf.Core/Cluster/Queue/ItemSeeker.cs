using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Gets items for the free handlers of this node (<c>docs/protocol/queue.md</c>). It asks the sender of an
/// item. If the sender does not give the item out, it claims the item from all members.
/// </summary>
internal sealed class ItemSeeker(NodeContext node, EventHistory history, QueuePeers peers, OpenItems open)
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

    // A node that expects a cluster and finds none works alone after this time.
    private static readonly TimeSpan _lonelyTime = TimeSpan.FromMinutes(1);

    private readonly List<ItemRound> _rounds = [];

    // The senders whose call this node waits for, and how many nodes wait there.
    private readonly Dictionary<(uint Sender, uint Name), int> _waiting = [];
    private Instant _aloneAt = Instant.Never;
    private Instant _keepAt = Instant.Never;
    private bool _isAloneLogged;

    /// <summary>The agent is about to exit, and takes no more items.</summary>
    public bool IsClosed { get; private set; }

    public int RoundCount => _rounds.Count;

    public override Instant Deadline =>
        Instant.Min(Instant.Min(DueAt, _keepAt), Earliest(_rounds, static round => round.RepeatAt));

    /// <param name="expectsPeers">The node was in a cluster before, or is about to join one.</param>
    public void Start(bool expectsPeers, Instant now) => _aloneAt = expectsPeers ? now + _lonelyTime : now;

    public void Close()
    {
        IsClosed = true;
        new List<ItemRound>(_rounds).ForEach(End);
    }

    /// <summary>Looks for items as soon as the current call has ended.</summary>
    public void Wake(Instant now) => DueAt = Instant.Min(DueAt, now);

    /// <summary>Makes the record of an item that a handler has offered.</summary>
    public OpenItem NewItem(EventId id, UserEvent happened, Instant now)
    {
        // Only an event that was read from the store has this time.
        long age = happened.AcceptedAt == 0 ? 0 : Node.Effects.WallTime - happened.AcceptedAt;
        OpenItem item = new(id, happened, now + -TimeSpan.FromMilliseconds(Math.Clamp(age, 0, int.MaxValue)))
        {
            AskAt = now,
        };
        if (_waiting.TryGetValue((item.Sender, item.Name), out int count))
        {
            // The sender may have restarted, or its call may get lost.
            item.AskAt = now + _patience + Node.Chance.NextDelay(_crowdInterval * count);
            item.AwaitsCall = true;
        }

        return item;
    }

    /// <summary>Another node has the item, or is about to.</summary>
    /// <param name="witness">Null for its sender.</param>
    public void PutOff(OpenItem item, QueuePeer? witness, Instant now)
    {
        int crowd = _waiting.GetValueOrDefault((item.Sender, item.Name), (peers.Alive.Count + 3) / 4);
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
            open.Visit(item =>
                item.AskAt = Instant.Min(item.AskAt, now + _takenPause + Node.Chance.NextDelay(spread)));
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

        open.Visit(item =>
        {
            if (item.AwaitsCall && item.Sender == sender.Hash && item.Name == call.Name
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

        List<OpenItem> won = [];
        for (int index = 0; index < round.Items.Count; index++)
        {
            OpenItem item = round.Items[index];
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
    private void TryFinish(ItemRound round, List<OpenItem> won, Instant now)
    {
        if (round.Awaited.Count == 0 || round.Left.Count == 0)
        {
            open.Give(round.Taker, round.Target is null ? round.Left : won);
            End(round);
            _keepAt = open.Held.Count == 0 ? _keepAt : Instant.Min(_keepAt, now + (ItemGiver.LeaseTime / 4));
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
            round.Awaited.RemoveWhere(peer => peer.IsSilent(now));
            TryFinish(round, [], now);
        }

        DueAt = Instant.Never;
        foreach (ItemTaker taker in open.Takers)
        {
            if (taker is { WantedCount: > 0, Items.Count: > 0 } && !IsClosed)
            {
                DueAt = Instant.Min(DueAt, IsReady(now) ? Seek(taker, now) : now + _patience);
            }
        }

        _rounds.FindAll(round => round.RepeatAt <= now).ForEach(round => Send(round, now));
    }

    // The node knows the members that it must ask, and they know that they must ask it.
    private bool IsReady(Instant now)
    {
        // A peer that is about to end may have sent a state without any living member.
        bool isAlone = (!history.IsContacted || peers.MetAt == Instant.Never) && now < _aloneAt;
        if (isAlone && !history.IsCatchingUp && !_isAloneLogged)
        {
            _isAloneLogged = true;
            Node.Log.Write(
                LogLevel.Info, "serf: Work queue paused until this node joins its cluster (up to 1 minute)");
        }

        return !isAlone && !history.IsCatchingUp && peers.Self.IsAlive;
    }

    /// <summary>Begins a round about the oldest item that may be asked for, and similar items.</summary>
    /// <returns>When to look again.</returns>
    private Instant Seek(ItemTaker taker, Instant now)
    {
        List<ItemRound> rounds = _rounds.FindAll(round => round.Taker == taker);
        if (rounds is [.., { } last] && now < last.BegunAt + _patience)
        {
            return last.BegunAt + _patience;
        }

        Instant next = Instant.Never;
        List<OpenItem> items = [];
        (QueuePeer? Target, ItemWish Wish) way = default;
        foreach (OpenItem item in taker.Items.Values)
        {
            if (item.Holder is not null || item.Round is not null)
            {
                continue;
            }

            Instant at = item.AskAt;
            (QueuePeer? Target, ItemWish Wish) own = at <= now ? WayOf(item, now, out at) : default;
            if (at > now)
            {
                next = Instant.Min(next, at);
            }
            else if (items is [{ } first, ..] ? own == way && item.Name == first.Name
                : !IsAsked(rounds, own.Target))
            {
                way = own;
                items.Add(item);
                if (items.Count == Limits.ItemsPerMessageMax)
                {
                    break;
                }
            }
        }

        if (items.Count == 0)
        {
            return next;
        }

        Begin(taker, items, way.Target, way.Wish, now);
        return now + _patience;
    }

    private static bool IsAsked(List<ItemRound> rounds, QueuePeer? target) =>
        rounds.Exists(round => round.Target == target);

    /// <param name="at">When the question may be asked.</param>
    /// <returns>The member to ask about an item; none for all members.</returns>
    private (QueuePeer? Target, ItemWish Wish) WayOf(OpenItem item, Instant now, out Instant at)
    {
        at = now;
        if (item.Witness is { IsAlive: true } witness && !witness.IsSilent(now))
        {
            return (witness, ItemWish.Claim);
        }

        if (!item.NeedsClaim)
        {
            QueuePeer? sender = peers.Find(item.Sender);
            if (sender is { IsAlive: true } && !sender.IsSilent(now))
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
    private void Contest(OpenItem item, Instant now, bool needsClaim)
    {
        item.NeedsClaim = needsClaim;
        item.AskAt = now + Node.Chance.NextDelay(TimeSpan.FromMilliseconds(peers.Alive.Count));
    }

    private void Begin(ItemTaker taker, List<OpenItem> items, QueuePeer? target, ItemWish wish, Instant now)
    {
        bool isLook = target is not null && wish == ItemWish.Claim;
        int count = isLook ? 0 : Math.Min(taker.WantedCount, items.Count);
        ItemQuestion question = new(
            Node.Chance.NextUInt64(), wish, count, items[0].Name, items.ConvertAll(static item => item.Id));
        ItemRound round = new(taker, question, items, target, now);

        // A claim lists more items than it claims, so that a node that was away learns sooner which items are
        // done.
        items[..(target is null ? count : items.Count)].ForEach(item => item.Round = round);
        round.Awaited.UnionWith(target is null ? peers.Alive : [target]);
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
                peers.Send(peer, round.Question);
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
        _keepAt = open.Held.Count == 0 ? Instant.Never : now + (ItemGiver.LeaseTime / 4);
        List<OpenItem> held = [.. open.Held];
        while (held is [{ } first, ..])
        {
            List<OpenItem> same = held.FindAll(item => item.Sender == first.Sender);
            same = same[..Math.Min(same.Count, Limits.ItemsPerMessageMax)];
            held.RemoveAll(same.Contains);
            List<EventId> ids = same.ConvertAll(static item => item.Id);
            ItemQuestion kept = new(Token: 0, ItemWish.Keep, Count: 0, Name: 0, ids);
            if (peers.Find(first.Sender) is { IsAlive: true } sender)
            {
                peers.Send(sender, kept);
            }

            // An item that is done and still runs here may have two senders (EqualItems).
            if (ids.FindAll(id => open.Find(id) is null) is { Count: > 0 } done)
            {
                peers.Alive.ForEach(peer => peers.Send(peer, kept with { Ids = done }));
            }
        }
    }
}
