using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Swim.PushPull;

namespace Serf.Cluster.Gossip;

/// <summary>
/// Waits until a member has a copy of what only this node has (<c>docs/protocol/requests.md#waiting-for-a-copy</c>).
/// It asks one member at a time, and one call serves all waits. A derived class says what is asked, and of whom.
/// </summary>
/// <param name="pauseMax">The longest pause between two calls.</param>
internal abstract class CopyWait(NodeContext node, PeerClient peers, TimeSpan pauseMax) : NodePart(node)
{
    // A member that confirms nothing this often in a row may be catching up, or have a full disk.
    private const int TurnMissCountMax = 8;

    // Oldest first.
    private readonly List<Wait> _waits = [];
    private readonly Queue<(Wait Wait, bool IsCopied)> _ended = new();
    private Instant _askAt;
    private long _callNumber;
    private bool _isCalling;

    /// <summary>How long a client waits for its answer. That is below the timeouts of clients.</summary>
    protected static TimeSpan ClientWaitMax => TimeSpan.FromSeconds(8);

    protected PeerClient Peers => peers;

    protected IReadOnlyList<Wait> Waits => _waits;

    /// <summary>Rises whenever the next member is to be asked.</summary>
    protected uint Turn { get; private set; }

    /// <summary>The calls in a row that have confirmed nothing.</summary>
    protected int MissCount { get; private set; }

    /// <summary>The next member is asked after this time, and a later response still counts. Null for never.</summary>
    protected virtual TimeSpan? ResponseTime => null;

    public sealed override void Advance(Instant now)
    {
        Review(now);
        _ = End(wait => wait.Until <= now, isCopied: false);
        if (_waits.Count > 0 && _askAt <= now)
        {
            Ask(now);
        }

        Schedule();
    }

    public sealed override void Verify() =>
        Invariant.Holds(_waits.Count == 0 || DueAt != Instant.Never || _isCalling, "each wait will end");

    /// <summary>Ends the waits that need no call.</summary>
    protected virtual void Review(Instant now)
    {
    }

    /// <summary>Writes the next request. It may end waits too.</summary>
    /// <returns>Null if there is nobody to ask.</returns>
    protected abstract CopyCall? Prepare(ByteBuffer request, Instant now);

    /// <param name="wait">Its limit is no earlier than that of any open wait.</param>
    protected void Begin(Wait wait, Instant now)
    {
        if (_waits.Count == 0 && !_isCalling)
        {
            MissCount = 0;
            _askAt = now;
        }

        _waits.Add(wait);
        Schedule();
    }

    /// <summary>Ends waits. Their callers hear of it after the current work, in the order of the ends.</summary>
    /// <returns>Whether any wait has ended.</returns>
    protected bool End(Predicate<Wait> isOver, bool isCopied)
    {
        List<Wait> ended = _waits.FindAll(isOver);
        if (ended.Count == 0)
        {
            return false;
        }

        _waits.RemoveAll(isOver);
        ended.ForEach(wait => _ended.Enqueue((wait, isCopied)));
        Node.Later(TellEnded);
        Schedule();
        return true;
    }

    protected void EndAll(bool isCopied) => End(static _ => true, isCopied);

    /// <summary>Tells the callers of the ended waits at once.</summary>
    protected void TellEnded(Instant now)
    {
        while (_ended.TryDequeue(out (Wait Wait, bool IsCopied) end))
        {
            end.Wait.OnEnded(end.IsCopied, now);
        }
    }

    private void Schedule() => DueAt = _waits.Count == 0 ? Instant.Never : Instant.Min(_askAt, _waits[0].Until);

    private void Ask(Instant now)
    {
        if (_isCalling)
        {
            Turn++;
        }

        long number = ++_callNumber;
        using ByteBuffer request = new();
        if (Prepare(request, now) is not { } call)
        {
            Pause(hasResponse: false, now);
            return;
        }

        _isCalling = true;
        _askAt = ResponseTime is { } time ? now + time : Instant.Never;
        if (!peers.Call(call.Member, request.Written, now, (outcome, at) => Handle(number, call, outcome, at)))
        {
            Handle(number, call, new PeerOutcome("no connection"), now);
        }
    }

    private void Handle(long number, CopyCall call, PeerOutcome outcome, Instant now)
    {
        bool hasConfirmed = call.OnOutcome(outcome, now);
        outcome.Response?.Dispose();
        if (number == _callNumber && hasConfirmed)
        {
            _isCalling = false;
            MissCount = 0;
            _askAt = now;
        }
        else if (number == _callNumber)
        {
            Pause(hasResponse: outcome.Error is null, now);
        }

        Schedule();
    }

    // The first call may overtake what it asks for, so the pauses begin with two milliseconds.
    private void Pause(bool hasResponse, Instant now)
    {
        _isCalling = false;
        MissCount++;
        TimeSpan pause = TimeSpan.FromMilliseconds(1 << Math.Min(MissCount, TurnMissCountMax));
        _askAt = now + (pause < pauseMax ? pause : pauseMax);
        if (!hasResponse || MissCount >= TurnMissCountMax)
        {
            Turn++;
        }
    }

    /// <param name="Id">The event whose copy is awaited; the default for all that this node has.</param>
    /// <param name="OnEnded">Receives whether a member has the copy.</param>
    protected record Wait(EventId Id, Instant Until, Action<bool, Instant> OnEnded);

    /// <param name="OnOutcome">Returns whether the member has confirmed anything.</param>
    protected sealed record CopyCall(ClusterMember Member, Func<PeerOutcome, Instant, bool> OnOutcome);
}
