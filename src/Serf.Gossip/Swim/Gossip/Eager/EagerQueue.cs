using System;
using System.Numerics;
using Serf.Primitives;

namespace Serf.Swim.Gossip.Eager;

/// <summary>
/// Messages for eager members. Each is sent to a few of them at once, again after two short pauses, and then
/// by ticks. No member gets a message twice before all have it. A message waits in the line of its stage,
/// where the first one is always due first.
/// </summary>
internal sealed class EagerQueue
{
    /// <summary>The stage of the ticks, after those of the eager rounds.</summary>
    public const int TickStage = 3;

    // How often other members must repeat a message to this node before this node skips its own repetitions.
    // The message then spreads without them.
    private const int EchoCountMax = 2;

    private readonly BroadcastList[] _lines = [new(), new(), new(), new()];

    // Messages that this node must send to certain members first.
    private readonly BroadcastList _unsent = new();
    private readonly BroadcastEntries _entries = new();
    private readonly int _countMax;
    private readonly int _sizeMax;
    private EagerRound _round = EagerRound.None;

    // By stage: where the next packet for the same member continues, and how far this round's packets got.
    private readonly int[] _cursors = new int[TickStage + 1];
    private readonly int[] _reached = new int[TickStage + 1];
    private bool _isFirstRound;

    /// <param name="countMax">
    /// The capacity of the queue. A message that was already sent is evicted first, because it spreads by
    /// itself.
    /// </param>
    /// <param name="sizeMax">A longer message does not fit into any packet, and is dropped.</param>
    public EagerQueue(int countMax, int sizeMax)
    {
        _countMax = countMax;
        _sizeMax = sizeMax;
    }

    /// <summary>Messages that may wait for a repetition. Further ones push out the oldest.</summary>
    public int RepeatCountMax { get; set; } = int.MaxValue;

    public int Count => UnsentCount + _lines[1].Count + _lines[2].Count + _lines[TickStage].Count;

    public int UnsentCount => _lines[0].Count + _unsent.Count;

    /// <summary>Messages that were dropped without being sent to any member.</summary>
    public long DroppedCount { get; private set; }

    /// <summary>The next message would push out another that was never sent.</summary>
    public bool IsFullOfUnsent => UnsentCount >= _countMax;

    /// <summary>Some messages wait for members that this node must send to first.</summary>
    public bool HasUnsent => _unsent.Count > 0;

    /// <summary>When another message is next due; <see cref="Instant.Never"/> for none.</summary>
    public Instant Due
    {
        get
        {
            Instant due = Instant.Never;
            foreach (BroadcastList line in _lines)
            {
                due = line.Count > 0 ? Instant.Min(due, line[0].Due) : due;
            }

            return due;
        }
    }

    // The first round has one line.
    private int LastStage => _isFirstRound ? 0 : TickStage;

    /// <summary>Adds a message.</summary>
    /// <param name="onCompleted">Called when the eager rounds of the message are over.</param>
    /// <param name="sentTo">The <see cref="Membership.SwimMember.SentBit"/>s of members that have it.</param>
    /// <param name="firstHop">
    /// The bits of the members that this node sends to first. If there are none, the message waits for its
    /// repetition.
    /// </param>
    public void Add(
        ReadOnlySpan<byte> message, ByteString name, Action<bool>? onCompleted, ulong sentTo,
        ulong firstHop = EagerRing.Anyone, Instant now = default)
    {
        if (message.Length > _sizeMax)
        {
            DroppedCount++;
            onCompleted?.Invoke(false);
            return;
        }

        if (_entries.Find(name.Span) is { } older)
        {
            if (older.Stage == 0 && older.Transmissions == 0)
            {
                // The new message takes the place of the older message, which no member has received.
                BroadcastEntries.Report(older, transmitted: false);
                older.Set(message, name, onCompleted, older.Id);
                older.SentTo = sentTo;
                older.FirstHop = firstHop;
                return;
            }

            LineOf(older).Remove(older);
            _entries.End(older, transmitted: false);
        }

        while (Count >= _countMax)
        {
            Drop();
        }

        BroadcastEntry entry = _entries.Create(message, name, onCompleted);
        entry.SentTo = sentTo;
        entry.FirstHop = firstHop;
        if (firstHop == 0)
        {
            entry.Stage = 1;
            entry.FirstHop = EagerRing.Anyone;
            entry.Due = now + EagerRound.SecondDelay;
        }

        LineOf(entry).Add(entry);
        DropRepeats();
    }

    /// <summary>Drops the message of that name, if there is one.</summary>
    public void Remove(ByteString name)
    {
        if (_entries.Find(name.Span) is { } entry)
        {
            LineOf(entry).Remove(entry);
            _entries.End(entry, transmitted: true);
        }
    }

    /// <inheritdoc cref="GossipQueue.RecordEcho"/>
    public void RecordEcho(ReadOnlySpan<byte> message, ReadOnlySpan<byte> name)
    {
        if (!name.IsEmpty)
        {
            if (_entries.Find(name) is { Stage: > 0 } entry
                && (message.IsEmpty || entry.Message.SequenceEqual(message)))
            {
                entry.EchoCount++;
            }

            return;
        }

        for (int stage = 1; stage <= TickStage; stage++)
        {
            BroadcastList line = _lines[stage];
            for (int index = 0; index < line.Count; index++)
            {
                if (line[index] is { } entry && entry.Message.SequenceEqual(message))
                {
                    entry.EchoCount++;
                    return;
                }
            }
        }
    }

    /// <summary>Skips the repetitions of messages that other members repeat often enough.</summary>
    public void DropEchoed()
    {
        for (int stage = 1; stage <= TickStage; stage++)
        {
            BroadcastList line = _lines[stage];
            int kept = 0;
            for (int index = 0; index < line.Count; index++)
            {
                BroadcastEntry entry = line[index];
                if (entry.EchoCount < EchoCountMax)
                {
                    line[kept++] = entry;
                }
                else
                {
                    _entries.End(entry, transmitted: true);
                }
            }

            line.RemoveRange(kept, line.Count - kept);
            line.Trim();
        }
    }

    /// <summary>The first message that is due; null for none.</summary>
    public BroadcastEntry? FirstDue(Instant now)
    {
        foreach (BroadcastList line in _lines)
        {
            if (line.Count > 0 && line[0].Due <= now)
            {
                return line[0];
            }
        }

        return null;
    }

    /// <returns>
    /// The <see cref="Membership.SwimMember.SentBit"/>s of the members in <paramref name="ready"/> that this node owes
    /// a first transmission of the earliest message that any of them lacks; 0 for none.
    /// </returns>
    public ulong FirstUnsent(ulong ready)
    {
        ulong unsent = 0;
        for (int index = 0; unsent == 0 && index < _unsent.Count; index++)
        {
            unsent = _unsent[index].FirstHop & ~_unsent[index].SentTo & ready;
        }

        return unsent;
    }

    /// <param name="isFirst">
    /// If true, the round is for the messages that this node must send to certain members first; otherwise
    /// for all other messages.
    /// </param>
    public void BeginRound(in EagerRound round, bool isFirst = false)
    {
        _round = round;
        _isFirstRound = isFirst;
    }

    /// <summary>The next packet is the first one for another member.</summary>
    public void BeginTarget()
    {
        for (int stage = 0; stage <= TickStage; stage++)
        {
            _reached[stage] = Math.Max(_reached[stage], _cursors[stage]);
            _cursors[stage] = 0;
        }
    }

    /// <summary>Takes the due messages that the target does not have, until one does not fit into the rest of
    /// <paramref name="limit"/>.</summary>
    /// <returns>Bytes used, overheads included.</returns>
    public int Take(GossipTarget target, int overhead, int limit, int partCountMax, IBroadcastSink sink)
    {
        int used = 0;
        int count = 0;
        for (int stage = 0; stage <= LastStage; stage++)
        {
            BroadcastList line = LineAt(stage);
            ref int cursor = ref _cursors[stage];
            int transmitLimit = _isFirstRound ? int.MaxValue
                : stage == TickStage ? _round.TransmitLimit : _round.EagerLimit;
            for (; cursor < line.Count && line[cursor].Due <= _round.Horizon; cursor++)
            {
                BroadcastEntry entry = line[cursor];
                ulong sentTo = _round.SentTo(entry);
                bool hasIt = ((sentTo | ~entry.FirstHop) & target.SentBits) != 0
                    && (target.NeighbourPlace == 0 || target.NeighbourPlace == entry.NeighbourPlace);
                if (hasIt || entry.Transmissions >= transmitLimit)
                {
                    continue;
                }

                if (count == partCountMax || overhead + entry.Length > limit - used)
                {
                    return used;
                }

                entry.Transmissions += BitOperations.PopCount(target.SentBits);
                entry.SentTo = sentTo | target.SentBits;
                entry.NeighbourPlace =
                    target.NeighbourPlace == 0 ? entry.NeighbourPlace : target.NeighbourPlace;
                entry.IsSent = true;
                used += overhead + entry.Length;
                count++;
                sink.Add(entry.Message);
            }
        }

        return used;
    }

    /// <summary>
    /// Moves the messages that were sent in this round to their next stage. After the first round all
    /// messages move on to their repetitions, unless they wait for a member.
    /// </summary>
    /// <param name="living">
    /// The <see cref="Membership.SwimMember.SentBit"/>s of living members. A message that has not been sent yet waits
    /// for any of them.
    /// </param>
    /// <param name="awaited">The bits of the members that every message waits for.</param>
    public void EndRound(ulong living = 0, ulong awaited = 0)
    {
        BeginTarget();

        // The last stage comes first, so that no message moves twice.
        for (int stage = LastStage; stage >= 0; stage--)
        {
            BroadcastList line = LineAt(stage);
            int end = _isFirstRound ? line.Count : _reached[stage];
            int kept = 0;
            for (int index = 0; index < end; index++)
            {
                BroadcastEntry entry = line[index];
                ulong missing = entry.FirstHop & ~entry.SentTo & (entry.Transmissions == 0 ? living : awaited);
                if (_isFirstRound ? missing != 0 : !MovesOn(entry))
                {
                    line[kept++] = entry;
                }
                else
                {
                    MoveOn(entry);
                }
            }

            line.RemoveRange(kept, end - kept);
            _reached[stage] = 0;
            line.Trim();
        }

        _round = EagerRound.None;
        if (_isFirstRound)
        {
            _isFirstRound = false;
            DropRepeats();
        }
    }

    /// <summary>Drops the oldest messages until <paramref name="countMax"/> remain. They are not counted as
    /// dropped.</summary>
    public void Prune(int countMax)
    {
        long dropped = DroppedCount;
        while (Count > Math.Max(0, countMax))
        {
            Drop();
        }

        DroppedCount = dropped;
    }

    private BroadcastList LineOf(BroadcastEntry entry) =>
        entry.Stage == 0 && entry.FirstHop != EagerRing.Anyone ? _unsent : _lines[entry.Stage];

    private BroadcastList LineAt(int stage) => _isFirstRound ? _unsent : _lines[stage];

    // The limits fall when members go, or when members that wait for ticks join.
    private bool MovesOn(BroadcastEntry entry) => entry.IsSent || entry.Transmissions >= _round.TransmitLimit
        || (entry.Transmissions >= _round.EagerLimit && entry.Stage < TickStage);

    private void MoveOn(BroadcastEntry entry)
    {
        bool isEagerOver = entry.Transmissions >= _round.EagerLimit;
        bool isOver = entry.Transmissions >= _round.TransmitLimit;
        entry.IsSent = false;
        entry.FirstHop = EagerRing.Anyone;
        entry.Stage = isEagerOver ? TickStage : Math.Min(entry.Stage + 1, TickStage);
        if (isOver || entry.Stage == TickStage)
        {
            // Enough members have the message for it to spread by itself, so its end need not wait for the
            // ticks.
            BroadcastEntries.Report(entry, transmitted: true);
        }

        if (isOver)
        {
            _entries.End(entry, transmitted: true);
        }
        else
        {
            entry.Due = _round.DueAt(entry.Stage);
            _lines[entry.Stage].Add(entry);
        }
    }

    private void DropRepeats()
    {
        while (Count - UnsentCount > RepeatCountMax)
        {
            Drop();
        }
    }

    // Drops the oldest message of the last stage that has any. Messages that were never sent are therefore
    // dropped last.
    private void Drop()
    {
        int stage = TickStage;
        while (stage > 0 && _lines[stage].Count == 0)
        {
            stage--;
        }

        BroadcastList line = _lines[stage].Count > 0 ? _lines[stage] : _unsent;
        BroadcastEntry entry = line[0];
        bool wasSent = entry.Transmissions > 0 || stage > 0;
        DroppedCount += wasSent ? 0 : 1;
        line.RemoveAt(0);
        _entries.End(entry, wasSent);
    }
}
