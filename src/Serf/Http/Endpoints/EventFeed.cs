using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Deploys;
using Serf.Jobs.Handlers;
using Serf.Primitives;

namespace Serf.Http.Endpoints;

/// <summary>
/// One client that follows events (<c>docs/http.md#events</c>). It never misses an event: a slow or
/// reconnecting client receives events from the event store, and the full member list instead of individual
/// changes.
/// </summary>
/// <param name="results">The kinds of <see cref="HistoryEntry"/> that the client also receives.</param>
internal sealed class EventFeed(
    HttpSession session, EventFeeds feeds, List<EventFilter> filters, List<string> results) : IHttpFeed
{
    // Two nodes may have received concurrent events in a different order. After a reconnect, this many events
    // before the client's last one are therefore checked again.
    private const ulong OrderDepth = 64;

    // Proxies end connections that are idle for too long: nginx after a minute.
    private static readonly TimeSpan _heartbeatInterval = TimeSpan.FromSeconds(15);

    // Position of the next event. Older ones were sent, or are not wanted.
    private ulong _next;

    // Events are sent as they happen; otherwise they are read first.
    private bool _isCurrent = true;
    private bool _isReading;
    private bool _needsMembers;
    private bool _isGone;
    private Instant _heartbeatAt;

    // Records of runs and finished jobs that the client was too slow for, and has not been told of.
    private ulong _lostResultCount;

    // The last event that the client received before it disconnected, and its position; null where it is not
    // known.
    private EventId? _last;
    private ulong? _lastPosition;

    /// <summary>The client knows that an event can have files, which it does not receive.</summary>
    public bool WantsFiles { get; init; }

    /// <summary>The client knows that it must not act on an event that no handler may run for.</summary>
    public bool WantsRefused { get; init; }

    /// <summary>The client knows that it also gets the events that are addressed to other nodes.</summary>
    public bool WantsAll { get; init; }

    // A client that reconnects with it receives all later events.
    private EventId? SeenId => _isCurrent ? feeds.LastId : null;

    private bool WantsCommands => results.Contains(HistoryEntry.CommandEvent);

    private bool WantsMembers => WantsKind("*") || WantsKind("member-");

    /// <param name="last">The last event that the client has received; null for none.</param>
    /// <param name="withMembers">Begins with the current members.</param>
    /// <param name="recentCount">Number of matching past events to send, if the client has not received any
    /// yet.</param>
    /// <param name="perNameCount">The same for each name, however many events came after them.</param>
    public void Start(EventId? last, bool withMembers, int recentCount, int perNameCount)
    {
        feeds.Add(this);
        _isCurrent = last is null && recentCount + perNameCount == 0;
        _isReading = !_isCurrent;
        if (withMembers || (last is not null && WantsMembers))
        {
            session.Send(feeds.Members(last ?? SeenId));
        }

        if (last == default(EventId))
        {
            BeginAt(0);
        }
        else if (last is { } id)
        {
            _last = id;
            feeds.Past.FindPosition(id, Resume);
        }
        else if (perNameCount > 0)
        {
            feeds.ByName.Find(perNameCount, entries => FindRecent(recentCount, position =>
            {
                entries.FindAll(entry => entry.Position < position && !_isGone)
                    .ForEach(entry => Send(entry.Event, entry.CameAt));
                BeginAt(position);
            }));
        }
        else if (recentCount > 0)
        {
            FindRecent(recentCount, BeginAt);
        }
    }

    public void Publish(UserEvent userEvent, ulong position)
    {
        if (!_isCurrent || position < _next)
        {
            return;
        }

        if (session.HasRoom)
        {
            _next = position + 1;
            Send(userEvent, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        }
        else
        {
            _next = position;
            _isCurrent = false;
            session.AwaitRoom();
        }
    }

    public void Publish(SerfEventKind kind, MemberInfo member)
    {
        if (_needsMembers || !(WantsKind("*") || WantsKind(kind.Label())))
        {
            return;
        }

        if (session.HasRoom)
        {
            session.Send(feeds.PieceOf(kind, member));
        }
        else
        {
            _needsMembers = true;
            session.AwaitRoom();
        }
    }

    public void Publish(HistoryEntry run)
    {
        if (!results.Contains(run.Kind) || !EventKinds.IsWanted(run, WantsCommands))
        {
            return;
        }

        if (session.HasRoom)
        {
            ReportLostResults();
            session.Send(feeds.PieceOf(run));
        }
        else
        {
            _lostResultCount++;
            session.AwaitRoom();
        }
    }

    public void Advance(Instant now)
    {
        if (now >= _heartbeatAt)
        {
            // Proxies end connections that are idle for too long. This record has no data. With its ID the
            // client can resume after the newest event, even if its filters have left that event out.
            session.Send(SeenId is { } seen ? Encoding.ASCII.GetBytes($"id: {seen}\n\n") : ": \n\n"u8);
            _heartbeatAt = now + _heartbeatInterval;
        }
    }

    public bool SendLate(Instant now)
    {
        if (!session.HasRoom)
        {
            return false;
        }

        ReportLostResults();
        if (_needsMembers)
        {
            _needsMembers = false;
            session.Send(feeds.Members(SeenId));
        }

        if (!_isCurrent && !_isReading)
        {
            ReadOn();
        }

        return session.HasRoom;
    }

    public void Abandoned()
    {
        _isGone = true;
        feeds.Remove(this);
    }

    private void ReportLostResults()
    {
        if (_lostResultCount > 0)
        {
            session.Send(feeds.ResultGap(_lostResultCount));
            _lostResultCount = 0;
        }
    }

    private void Resume(ulong? position)
    {
        _isReading = false;
        if (_isGone)
        {
            return;
        }

        _lastPosition = position;
        if (position is { } known)
        {
            _next = known - Math.Min(known, OrderDepth);
        }
        else
        {
            session.Send(feeds.Gap(0));
        }

        ReadOn();
    }

    /// <summary>Finds the first of the last <paramref name="count"/> events that pass the filters.</summary>
    private void FindRecent(int count, Action<ulong> onCompleted) => feeds.Past.FindLast(
        Limits.HistoryCountMax, start => FindRecent(start, start + Limits.HistoryCountMax, count, [], onCompleted));

    /// <param name="end">The search stops at this position, even if new events keep arriving.</param>
    /// <param name="found">Positions of the matching events before <paramref name="start"/>.</param>
    private void FindRecent(ulong start, ulong end, int count, Queue<ulong> found, Action<ulong> onCompleted) =>
        feeds.Past.Read(start, (events, next, _) =>
        {
            ulong position = next - (ulong)events.Count;
            foreach (UserEvent userEvent in events)
            {
                ulong own = Math.Min(userEvent.Position, position++);
                if (Wants(userEvent))
                {
                    found.Enqueue(own);
                }

                if (found.Count > count)
                {
                    found.Dequeue();
                }
            }

            if (start < next && next < end && !_isGone)
            {
                FindRecent(next, end, count, found, onCompleted);
            }
            else
            {
                onCompleted(found.TryPeek(out ulong first) ? first : next);
            }
        });

    private void BeginAt(ulong position)
    {
        _next = position;
        if (!_isGone)
        {
            ReadOn();
        }
    }

    private void ReadOn()
    {
        _isReading = true;
        feeds.Past.Read(_next, HandleRead);
    }

    private void HandleRead(IReadOnlyList<UserEvent> events, ulong next, ulong lostCount)
    {
        _isReading = false;
        if (_isGone)
        {
            return;
        }

        // After a reconnect the client has the events up to its last one. If that event is unknown, Resume
        // has reported the gap before the first read.
        ulong wanted = Math.Max(_next, _lastPosition + 1 ?? 0);
        if (_last is not null && _lastPosition is null && _next == 0)
        {
            wanted = lostCount;
        }

        // Without an event store an event does not know its position, and there are no gaps between events.
        ulong position = next - (ulong)events.Count;
        foreach (UserEvent userEvent in events)
        {
            ulong own = Math.Min(userEvent.Position, position++);
            ReportGap(wanted, own);
            wanted = Math.Max(wanted, own + 1);
            if (IsMissed(userEvent, own))
            {
                Send(userEvent, cameAt: 0);
            }
        }

        // The positions of compacted jobs have no event, and may also follow the events.
        ReportGap(wanted, next);
        _next = Math.Max(next, _next);
        _isCurrent = events.Count == 0 && _next >= feeds.End;
        if (_isCurrent)
        {
            _last = null;
        }
        else if (session.HasRoom)
        {
            ReadOn();
        }
        else
        {
            session.AwaitRoom();
        }
    }

    private void ReportGap(ulong from, ulong end)
    {
        if (end > from)
        {
            session.Send(feeds.Gap(end - from));
        }
    }

    // An event that this node received before the client's last event may have arrived after it on another
    // node. It is sent even if the client may have it: the client detects duplicates by its ID.
    private bool IsMissed(UserEvent userEvent, ulong position) => _last is not { } last
        || position > _lastPosition
        || (userEvent.LamportTime >= last.Time && userEvent.Id != last);

    private void Send(UserEvent userEvent, long cameAt)
    {
        if (Wants(userEvent))
        {
            session.Send(feeds.PieceOf(userEvent, cameAt));
        }
    }

    private bool Wants(UserEvent userEvent)
    {
        if (!EventKinds.IsWanted(userEvent, filters, WantsCommands, WantsFiles))
        {
            return false;
        }

        // The record of a command only informs.
        if (userEvent.Command is not null)
        {
            return true;
        }

        return (WantsAll || feeds.IsForThisNode(userEvent))
            && (WantsRefused || feeds.AdmissionOf(userEvent)?.Rejection is null);
    }

    private bool WantsKind(string beginning) =>
        filters.Exists(filter => filter.Type.StartsWith(beginning, StringComparison.Ordinal));
}
