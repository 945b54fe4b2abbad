using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire;

namespace Serf.Cluster;

/// <summary>Sizes of the tables of the work queue. All are empty when no item is open.</summary>
internal readonly record struct ItemTables(int Open, int Held, int Rounds, int Leases, int Work);

/// <summary>
/// The work queue of a node (<c>docs/protocol/queue.md</c>). It handles calls from handlers and messages from
/// members, answers questions about items, and ends items. <see cref="ItemSeeker"/> asks the questions.
/// </summary>
internal sealed class ItemDesk : NodePart, IItemDesk
{
    // At shutdown: how long to wait for all members to confirm this node's marks, and how long for any one
    // member.
    private static readonly TimeSpan _allPatience = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _anyPatience = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _endInterval = TimeSpan.FromMilliseconds(10);

    private readonly EventHistory _history;
    private readonly QueuePeers _peers;
    private readonly DoneBook _book;
    private readonly OpenItems _open;
    private readonly ItemSeeker _seeker;
    private readonly MarkSender _marks;
    private readonly NodePart[] _parts;

    // At shutdown: the waiting calls, their deadline, and the time since which no handler has had an item.
    private Action<Instant>? _ended;
    private Instant _endAt = Instant.Never;
    private Instant _idleSince = Instant.Never;

    /// <param name="writer">
    /// Null without an event store. The node then has no items, but still answers questions.
    /// </param>
    public ItemDesk(NodeContext node, EventHistory history, IMemberView members, StoreWriter? writer)
        : base(node)
    {
        _history = history;
        _peers = new QueuePeers(node, members) { Loopback = Hear };
        Giver = new ItemGiver(node, _peers);
        _book = new DoneBook(node, writer) { Refused = Giver.Forget };
        _open = new OpenItems(node);
        _seeker = new ItemSeeker(node, history, _peers, _open);
        _marks = new MarkSender(node, _peers);
        Equal = new EqualItems(node, _peers, _book, Giver, Announce);
        _parts = [Giver, _seeker, _marks, Equal];
    }

    public ItemGiver Giver { get; }

    public EqualItems Equal { get; }

    /// <summary>The host has <c>one:</c> handlers.</summary>
    public bool HasHandlers => _open.Takers.Count > 0;

    /// <summary>How much unfinished work the parts remember.</summary>
    public ItemTables Tables =>
        new(_open.Count, _open.Held.Count, _seeker.RoundCount, Giver.LeaseCount, _book.WorkCount);

    // The node asks for this after each packet, and most nodes never see an item.
    public override Instant Deadline => !_book.IsUsed ? DueAt : Instant.Min(
        Instant.Min(Instant.Min(DueAt, Giver.Deadline), _seeker.Deadline),
        Instant.Min(_marks.Deadline, Equal.Deadline));

    public void Start(Instant now) =>
        _seeker.Start(Node.Options.ExpectsPeers || _history.HasPast, now);

    /// <summary>A member has joined, gone or changed its metadata.</summary>
    public void NoteMember(ByteString name, bool isGone, Instant now)
    {
        _peers.NoteChange(name, now);
        _marks.Schedule(now);
        if (_open.Takers.Count > 0)
        {
            _seeker.NoteMembers(isGone, now);
        }
    }

    /// <summary>Other nodes receive an early event of this node under another Lamport time.</summary>
    public void Retime(EventId stored, EventId sent, Instant now) => _book.With([stored, sent], now, at =>
    {
        _book.Add(new ItemMark(stored, ItemOutcome.Retimed, 0, (long)sent.Time), at);
        _open.Retime(stored, sent);
        if (_book.Find(stored) is { } mark)
        {
            Announce(mark with { Id = sent }, at);
        }
    });

    public void Offer(IItemHandler handler, UserEvent item, Instant now)
    {
        EventId stored = item.Id;
        _book.With([stored], now, at =>
        {
            ItemTaker taker = _open.TakerOf(handler);
            EventId id = _book.SharedId(stored);
            if (_book.Find(id) is not null)
            {
                _open.Release(taker, id);
                _open.Close(taker, item.Position);
                return;
            }

            OpenItem open = _open.Find(id) ?? _seeker.NewItem(id, item, at);
            _open.Add(taker, open);
            if (open.Holder == taker)
            {
                // Other nodes get their chance first.
                _open.Release(open);
                open.AskAt = at + ItemGiver.LeaseTime;
            }

            _seeker.Wake(open.AskAt);
        });
    }

    public void Want(IItemHandler handler, int count, Instant now) => _book.With([], now, at =>
    {
        _open.TakerOf(handler).WantedCount = Math.Min(count, Limits.ItemsPerMessageMax);
        _seeker.Wake(at);
    });

    public void Finish(EventId id, ItemOutcome outcome, Instant now) => _book.With([id], now, at =>
    {
        ItemMark mark =
            new(_book.SharedId(id), outcome, _peers.Self.Hash, Math.Max(Node.Effects.WallTime, 0));
        _open.Release(taker: null, mark.Id);
        if (mark.IsRun || _book.Find(mark.Id) is null)
        {
            Announce(mark, at);
        }
    });

    public void Remove(IItemHandler handler, Instant now) => _book.With([], now, at =>
    {
        _open.Remove(_open.TakerOf(handler));
        _seeker.Wake(at);
    });

    /// <inheritdoc cref="SerfNode.FinishItems"/>
    public void BeginEnd(TimeSpan limit, Action<Instant> ended, Instant now)
    {
        _seeker.Close();

        // A handler that a reload has just removed may have left marks that no other node has.
        if (_open.Takers.Count == 0 && Equal.IsIdle && _marks.CountPeers().Behind == 0)
        {
            ended(now);
            return;
        }

        _ended += ended;
        _endAt = Instant.Min(_endAt, now + limit);
        DueAt = now;
    }

    /// <returns>False if the message cannot be decoded.</returns>
    public bool Hear(SerfMessageType type, ReadOnlySpan<byte> body, Instant now)
    {
        ItemMessage? message = ItemMessage.Read(type, body, out ReadOnlySpan<byte> name);
        if (message is not null && !_book.IsOverloaded && !Node.Name.Equals(name)
            && _peers.FindAlive(name) is { } from)
        {
            Hear(message, from, now);
        }

        return message is not null;
    }

    public override void Advance(Instant now)
    {
        foreach (NodePart part in _parts)
        {
            if (part.Deadline <= now)
            {
                part.Advance(now);
            }
        }

        if (DueAt <= now)
        {
            TryEnd(now);
        }
    }

    private void TryEnd(Instant now)
    {
        bool isIdle = _open.Held.Count == 0 && _book.IsIdle && Equal.IsIdle;
        _idleSince = isIdle ? Instant.Min(_idleSince, now) : Instant.Never;
        (int all, int behind) = _marks.CountPeers();
        bool isOver =
            _idleSince + (behind == 0 ? default : behind < all ? _allPatience : _anyPatience) <= now;
        DueAt = now + _endInterval;
        if (isOver || _endAt <= now)
        {
            Node.Later(_ended!);
            (_ended, _endAt, DueAt) = (null, Instant.Never, Instant.Never);
        }
    }

    private void Hear(ItemMessage message, QueuePeer from, Instant now)
    {
        switch (message)
        {
            case ItemQuestion question:
                _book.With(question.Ids, now, at => Answer(question, from, at));
                break;
            case ItemAnswer answer:
                from.NoteAnswer(answer.Token, now);
                Take(answer, from, now);
                break;
            case ItemCall call:
                _book.With([], now, at => _seeker.Take(call, from, at));
                break;
            case DoneMarks done:
                // This includes marks of items from before this node joined: their node may leave once it has
                // this receipt.
                _book.With(done.Marks.ConvertAll(static mark => mark.Id), now, at =>
                {
                    done.Marks.ForEach(mark => End(mark, at));
                    _peers.Send(from, new DoneReceipt(done.Token));
                });
                break;
            case DoneReceipt receipt:
                _marks.Take(receipt, from, now);
                break;
        }
    }

    private void Take(ItemAnswer answer, QueuePeer from, Instant now)
    {
        if (_seeker.RoundOf(answer, from, now) is not { Question.Ids: { } ids })
        {
            return;
        }

        _book.With(ids, now, at =>
        {
            for (int index = 0; index < ids.Count; index++)
            {
                if (answer.Items[index] is (ItemState.Done, ItemMark mark))
                {
                    End(mark with { Id = ids[index] }, at);
                }
            }

            _seeker.Take(answer, from, at);
        });
    }

    private void Answer(ItemQuestion question, QueuePeer asker, Instant now)
    {
        List<(ItemState State, ItemMark Mark)> items = new(question.Ids.Count);
        int givenCount = 0;
        foreach (EventId id in question.Ids)
        {
            ItemMark? mark = _book.Find(id);
            if (question.Wish == ItemWish.Keep)
            {
                Equal.NoteKept(id, now);
                if (mark is null && !Equal.Holds(id))
                {
                    Giver.Lease(id, asker, now + ItemGiver.LeaseTime);
                }

                continue;
            }

            ItemState state = mark is not null ? ItemState.Done
                : _open.Find(id) is { Holder: not null } || Equal.Holds(id) ? ItemState.Taken
                : question.Wish == ItemWish.Take ? Giver.Give(id, asker, givenCount < question.Count, now)
                : Judge(id, asker, isClaimed: items.Count < question.Count, now);
            givenCount += state == ItemState.Yours ? 1 : 0;
            items.Add((state, mark ?? default));
        }

        if (question.Wish != ItemWish.Keep)
        {
            int waitingCount = question.Wish == ItemWish.Take
                ? Giver.NoteAsked(question, asker, isServed: givenCount > 0)
                : 0;
            _peers.Send(asker, new ItemAnswer(question.Token, waitingCount, items));
        }
    }

    // Two nodes that claim one item each need the other's consent. A node that consents gives up its own
    // claim, so at most one of them wins.
    private ItemState Judge(EventId id, QueuePeer asker, bool isClaimed, Instant now)
    {
        QueuePeer self = _peers.Self;
        OpenItem? own = asker == self ? null : _open.Find(id);
        bool comesFirst = (self.Hash ^ id.Mixed) < (asker.Hash ^ id.Mixed);
        if ((Giver.HolderOf(id, now) is { } holder && holder != asker)
            || (own?.Round is { Target: null } && (comesFirst || !isClaimed)))
        {
            return ItemState.Taken;
        }

        if (isClaimed)
        {
            Giver.Withdraw(id, now);
            if (own is not null)
            {
                _seeker.PutOff(own, asker, now);
            }
        }

        return ItemState.Free;
    }

    // Before its first contact, a node's events may still be assigned new IDs.
    private void Announce(ItemMark mark, Instant now)
    {
        if (End(mark, now) && _history.IsContacted)
        {
            _marks.Add(mark, now);
        }
    }

    /// <returns>Whether the mark is new.</returns>
    private bool End(ItemMark mark, Instant now)
    {
        Giver.End(mark.Id);
        _open.Close(mark.Id);
        return _book.Add(mark, now);
    }
}
