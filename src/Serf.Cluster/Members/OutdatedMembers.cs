using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Members;

/// <summary>
/// The voters and workers with a release before 1.24, whose keys and jobs this node cannot share
/// (<c>docs/protocol/extensions.md#mixed-releases-and-rollbacks</c>). This node does neither while there is one.
/// </summary>
/// <remarks>
/// Such a member need not say whether it is a worker, but it needs an event store for both. Nor need it say why it
/// leaves, so it blocks until it is upgraded, removed or reaped: it may have the only vote for a key.
/// </remarks>
internal sealed class OutdatedMembers(NodeContext node, IMemberView members, AbsentMembers absent) : NodePart(node)
{
    private const string Way = "Upgrade through 1.24, or stop all nodes and upgrade them together";

    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);

    // Members that are only remembered are not logged for this long after the start. Most are upgraded by now.
    private static readonly TimeSpan _joinTime = TimeSpan.FromSeconds(10);

    // These have an event store, or cannot be asked about it.
    private readonly SortedSet<ByteString> _blocking = [];

    // These are alive, and a state exchange is to show whether they have a store.
    private readonly SortedSet<ByteString> _unchecked = [];

    private Instant _startedAt;
    private bool _isChecking;
    private bool _isLogged;

    /// <summary>Runs when a node has begun to block, or is known not to.</summary>
    public Action<ByteString, Instant>? OnChanged { get; set; }

    /// <summary>The members that may yet turn out to block.</summary>
    public IReadOnlyCollection<ByteString> Unchecked => _unchecked;

    /// <summary>What this node waits for, beginning with the word "until"; null if it waits for no member.</summary>
    public string? Obstacle => _blocking.Count == 0 ? null : Describe([.. _blocking.Where(IsInCluster)]);

    public bool Blocks(ByteString name) => _blocking.Contains(name);

    /// <summary>Before the start: the node was such a member when this one last knew of it.</summary>
    public void Recall(ByteString name) => _blocking.Add(name);

    public void Start(Instant now)
    {
        _startedAt = now;
        Wake(now);
    }

    /// <summary>A node may have been removed.</summary>
    public void Wake(Instant now)
    {
        if (_blocking.Count + _unchecked.Count > 0)
        {
            DueAt = now;
        }
    }

    public void OnMemberEvent(SerfEventKind kind, ClusterMember member, Instant now)
    {
        if (kind == SerfEventKind.MemberReap || !member.WorksApart || member.Name == Node.Name)
        {
            Dismiss(member.Name, now);
        }
        else if (kind is SerfEventKind.MemberJoin or SerfEventKind.MemberUpdate)
        {
            _unchecked.Add(member.Name);
        }
        else if (_unchecked.Remove(member.Name))
        {
            Block(member.Name, now);
        }

        Wake(now);
    }

    /// <summary>A state exchange has shown that a node has an event store.</summary>
    public void OnStoreSeen(ByteString name, Instant now)
    {
        if (members.Find(name.Span) is { WorksApart: true } && name != Node.Name)
        {
            _unchecked.Remove(name);
            Block(name, now);
        }
    }

    public override void Advance(Instant now)
    {
        _blocking.Where(name => IsGone(name, now)).ToList().ForEach(name => Dismiss(name, now));
        ExpectLost(now);
        if (!_isChecking && _unchecked.Count > 0)
        {
            Check(_unchecked.Min, now);
        }

        Report(now);
        DueAt = _blocking.Count + _unchecked.Count > 0 ? now + _interval : Instant.Never;
    }

    public override void Verify()
    {
        foreach (ByteString name in _unchecked)
        {
            Invariant.Holds(members.Find(name.Span) is { WorksApart: true }, "only outdated members are checked");
            Invariant.Holds(DueAt != Instant.Never, "an outdated member will be checked");
        }
    }

    private static string? Describe(List<ByteString> names) => names switch
    {
        [] => null,
        [{ } only] => $"until {only} has Serf.Native 1.24 or later, or is stopped and removed with "
            + $"'serf force-leave {only}'. {Way}",
        _ => $"until {names[0]} and {names.Count - 1} more have Serf.Native 1.24 or later, or are stopped and removed "
            + $"with 'serf force-leave NAME'. {Way}",
    };

    // A name that only the file of votes has may be long gone. It holds up nothing but the first set of voters.
    private bool IsInCluster(ByteString name) =>
        members.Find(name.Span) is not null || absent.Of(name, Node.Swim.Now) == Presence.Expected
        || absent.Intents.TryGet(name, IntentKind.Leave, out _);

    // Release 1.12 has no file of members. A peer that its votes and its snapshot both name has not left.
    private void ExpectLost(Instant now)
    {
        foreach (ByteString name in _blocking.Where(name => absent.Lost.Find(name.Span) is not null))
        {
            _ = absent.Intents.Offer(name.Span, IntentKind.Join, time: 0, now);
        }
    }

    private bool IsGone(ByteString name, Instant now)
    {
        if (members.Find(name.Span) is { } member)
        {
            return member.Status == MemberStatus.Left && absent.IsRetired(name);
        }

        return absent.IsRetired(name) || now - _startedAt > Node.Options.ReconnectTimeout;
    }

    private void Check(ByteString name, Instant now) => _isChecking = Node.Swim.ExchangeWith(
        name.Span, now, outcome => Node.Later(at => OnChecked(name, outcome.Error is null, at)));

    // The digest of a store has reached OnStoreSeen by now.
    private void OnChecked(ByteString name, bool hasAnswered, Instant now)
    {
        _isChecking = false;
        if (!_unchecked.Contains(name))
        {
            Wake(now);
        }
        else if (hasAnswered)
        {
            Dismiss(name, now);
        }
        else
        {
            Block(name, now);
        }
    }

    private void Block(ByteString name, Instant now)
    {
        if (_blocking.Add(name))
        {
            DueAt = now;
            OnChanged?.Invoke(name, now);
        }
    }

    private void Dismiss(ByteString name, Instant now)
    {
        bool wasUnchecked = _unchecked.Remove(name);
        bool wasBlocking = _blocking.Remove(name);
        if (wasBlocking || wasUnchecked)
        {
            DueAt = now;
            OnChanged?.Invoke(name, now);
        }
    }

    private void Report(Instant now)
    {
        if (_isLogged && _blocking.Count == 0)
        {
            _isLogged = false;
            Node.Log.Write(LogLevel.Info, "serf: No member blocks 'serf once' and the workers any more");
        }

        bool isCertain = now >= _startedAt + _joinTime || _blocking.Any(name => members.Find(name.Span) is not null);
        if (!_isLogged && isCertain && Obstacle is { } obstacle)
        {
            _isLogged = true;
            Node.Log.Write(LogLevel.Warn, $"serf: 'serf once' and the workers of this node are paused {obstacle}");
        }
    }
}
