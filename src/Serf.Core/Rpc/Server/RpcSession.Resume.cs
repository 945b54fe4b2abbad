using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Rpc.Protocol;

namespace Serf.Rpc.Server;

/// <summary>Streams that can be resumed (<c>docs/protocol/rpc.md#resuming-a-stream</c>).</summary>
internal sealed partial class RpcSession
{
    /// <summary>A stored event is held for coalescing. <see cref="Deliver"/> may follow.</summary>
    public void Merging(UserEvent userEvent)
    {
        for (int index = 0; index < _streams.Count && userEvent.IsStored; index++)
        {
            _streams[index].Stored?.Offer(userEvent, isMerging: true);
        }
    }

    /// <summary>
    /// The user events of one stream. They are sent as they happen, or read from the store while the client is behind.
    /// The client has had all events before <c>_next</c>, except those in <c>_held</c> or <c>_owed</c>.
    /// </summary>
    /// <param name="isPlain">The client has not asked to resume, so it gets no positions.</param>
    private sealed class StoredStream(RpcSession session, EventStream stream, IStoredEvents store, bool isPlain)
    {
        // Each position lists them. Further events are sent without coalescing.
        private const int HeldCountMax = 64;

        // After so many unwanted events the client gets a position, which retention would otherwise overtake.
        private const int SkipCountMax = 256;

        // A position is a version byte, the epoch, _next and _lastHash, and then the positions that are left out.
        private const byte Version = 1;
        private const int HeadSize = 1 + (3 * sizeof(ulong));

        // Events that wait for coalescing. Their positions move to _owed when the client falls behind.
        private readonly List<UserEvent> _held = [];
        private readonly List<ulong> _owed = [];
        private readonly ulong _firstEnd = store.End;
        private ulong _epoch = isPlain ? 0 : store.Epoch;
        private ulong _next = store.End;
        private ulong _lastHash = store.LastHash;
        private ulong _firstCovered;
        private int _skipCount;
        private bool _isResuming;
        private bool _isBehind;
        private bool _isReading;

        // A store that was restored, or has lost its end in a power failure, has other events at the same positions.
        private bool _isUnchecked;

        public bool IsPlain => isPlain;

        private ulong Wanted => _owed.Count > 0 ? _owed[0] : _next;

        /// <param name="first">The position of the first event that the client has not had.</param>
        public static StoredStream ForPlain(RpcSession session, EventStream stream, IStoredEvents store, ulong first) =>
            new(session, stream, store, isPlain: true) { _next = first, _firstCovered = first };

        public bool Covers(UserEvent stored) => stored.Position >= _firstCovered;

        /// <param name="position">The last one that the client has received; empty to begin with new events.</param>
        public void Start(ReadOnlySpan<byte> position)
        {
            SendPosition(isGap: !position.IsEmpty && !TryResume(position));
            Continue();
        }

        /// <param name="isMerging">The event is held for coalescing, and may be offered again.</param>
        public void Offer(UserEvent userEvent, bool isMerging)
        {
            int index = _held.Count == 0 ? -1 : _held.IndexOf(userEvent);
            if (_isBehind || (index < 0 && userEvent.Position < _next))
            {
                return;
            }

            if (userEvent.Position > _next || !session.HasRoom())
            {
                _held.ForEach(held => _owed.Add(held.Position));
                _held.Clear();
                _isBehind = true;
                Continue();
                return;
            }

            ReportLosses();
            if (index >= 0)
            {
                _held.RemoveAt(index);
            }

            Pass(userEvent);
            if (!isMerging || !TryHold(userEvent))
            {
                Send(userEvent);
            }
        }

        /// <summary>Reports losses, and reads on if the client is behind. It waits while there is no room.</summary>
        public void Continue()
        {
            if (_isReading || stream.Stored != this)
            {
                return;
            }

            if (!session.HasRoom())
            {
                session.AwaitRoom();
            }
            else if (_isUnchecked || (_isBehind && Wanted < store.End))
            {
                _isReading = true;
                store.Read(_isUnchecked ? _next - 1 : Wanted, OnRead);
            }
            else
            {
                _isBehind = false;
                ReportLosses();
            }
        }

        private static ulong NumberAt(ReadOnlySpan<byte> position, int index) =>
            BinaryPrimitives.ReadUInt64BigEndian(position[(1 + (index * sizeof(ulong)))..]);

        private static void SetNumber(Span<byte> position, int index, ulong number) =>
            BinaryPrimitives.WriteUInt64BigEndian(position[(1 + (index * sizeof(ulong)))..], number);

        private bool TryResume(ReadOnlySpan<byte> position)
        {
            (int count, int rest) = Math.DivRem(position.Length - HeadSize, sizeof(ulong));
            if (position[0] != Version || rest != 0 || count is < 0 or > HeldCountMax)
            {
                return false;
            }

            (ulong epoch, ulong next, ulong hash) =
                (NumberAt(position, 0), NumberAt(position, 1), NumberAt(position, 2));
            bool canCheck = next > 0 && hash != 0;
            bool isValid = next <= store.End && (canCheck || epoch == _epoch);
            for (int index = 0; index < count && isValid; index++)
            {
                ulong owed = NumberAt(position, 3 + index);
                isValid = owed < next && (index == 0 || owed > _owed[index - 1]);
                _owed.Add(owed);
            }

            if (!isValid)
            {
                _owed.Clear();
                return false;
            }

            (_epoch, _next, _lastHash, _isUnchecked, _isBehind) = (epoch, next, hash, canCheck, true);
            _isResuming = true;
            return true;
        }

        private bool TryHold(UserEvent userEvent)
        {
            if (userEvent.IsSuperseded)
            {
                // The client may have the newer event already, and must not get this one after a reconnect.
                SendPosition(isGap: false);
                return true;
            }

            _held.RemoveAll(held => held.MergeName == userEvent.MergeName && held.LamportTime < userEvent.LamportTime);
            if (_held.Count >= HeldCountMax || !stream.Matches(userEvent))
            {
                return false;
            }

            _held.Add(userEvent);
            return true;
        }

        private void OnRead(IReadOnlyList<UserEvent> events, ulong next, ulong lostCount)
        {
            _isReading = false;
            if (stream.Stored != this)
            {
                return;
            }

            if (_isUnchecked)
            {
                Check(events.Count > 0 && events[0].Position == _next - 1 ? events[0] : null);
            }
            else
            {
                SendStored(events, next);
            }

            Continue();
        }

        /// <param name="last">The event before <c>_next</c>; null if the store no longer has it.</param>
        private void Check(UserEvent? last)
        {
            _isUnchecked = false;
            if (last is null ? _epoch != store.Epoch : last.Id.Mixed != _lastHash)
            {
                _owed.Clear();
                (_epoch, _next, _lastHash) = (store.Epoch, _firstEnd, 0);
                SendPosition(isGap: true);
            }
        }

        private void SendStored(IReadOnlyList<UserEvent> events, ulong next)
        {
            ReportLosses();
            ulong first = ulong.MaxValue;
            foreach (UserEvent userEvent in events)
            {
                // Events that are written and not yet delivered are offered later.
                if (userEvent.Position >= store.End || !session.HasRoom())
                {
                    next = userEvent.Position;
                    break;
                }

                PassDropped(userEvent.Position);
                if (userEvent.Position == Wanted)
                {
                    first = Math.Min(first, userEvent.Position);
                    _owed.Remove(userEvent.Position);
                    Pass(userEvent);
                    store.Review(userEvent);
                    Send(userEvent);
                }
            }

            PassDropped(Math.Min(next, store.End));
            if (_isResuming && stream.Handlers.Count > 0 && first != ulong.MaxValue)
            {
                _isResuming = false;
                session._agent.OnHandlersResumed(stream.Handlers, first);
            }
        }

        private void Pass(UserEvent userEvent)
        {
            if (userEvent.Position == _next)
            {
                (_next, _lastHash) = (_next + 1, userEvent.Id.Mixed);
            }
        }

        // The store has none of the wanted events before this position.
        private void PassDropped(ulong end)
        {
            if (Wanted < end)
            {
                while (_owed.Count > 0 && _owed[0] < end)
                {
                    _owed.RemoveAt(0);
                }

                (_next, _lastHash) = _next < end ? (end, 0) : (_next, _lastHash);
                SendPosition(isGap: true);
            }
        }

        private void ReportLosses()
        {
            if (!isPlain && _epoch != store.Epoch)
            {
                _epoch = store.Epoch;
                SendPosition(isGap: true);
            }
        }

        private void Send(UserEvent userEvent)
        {
            // The signature was good, but has expired, or its key was removed, before the client could get the event.
            bool isLost = _isBehind && stream.Names(userEvent)
                && userEvent.Admission is { Signer: not null, Rejection: not (null or SignatureGate.Replayed) };
            if (stream.Matches(userEvent))
            {
                _skipCount = 0;
                StreamRecord record = isPlain ? new(userEvent, 0) : new(userEvent, 0, default, Position(), _isBehind);
                session.Send("", stream.Sequence, record, isRecord: true);
            }
            else if (isLost || ++_skipCount == SkipCountMax)
            {
                SendPosition(isLost);
            }
        }

        private void SendPosition(bool isGap)
        {
            _skipCount = 0;
            if (!isPlain)
            {
                session.Send("", stream.Sequence, new MarkRecord(isGap, Position()), isRecord: true);
            }
            else if (isGap)
            {
                session.KeepGap(stream);
                session.ReportDropped("agent.ipc: Dropping event to ipc.client: ");
            }
        }

        private byte[] Position()
        {
            int count = _held.Count + _owed.Count;
            byte[] position = new byte[HeadSize + (count * sizeof(ulong))];
            position[0] = Version;
            SetNumber(position, 0, _epoch);
            SetNumber(position, 1, _next);
            SetNumber(position, 2, _lastHash);
            for (int index = 0; index < count; index++)
            {
                SetNumber(position, 3 + index, _isBehind ? _owed[index] : _held[index].Position);
            }

            return position;
        }
    }
}
