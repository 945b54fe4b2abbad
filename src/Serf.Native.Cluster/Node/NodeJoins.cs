using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Native.Node;

/// <summary>
/// Joins the configured addresses: at the start until one answers, and later when the node asks. Node thread only.
/// </summary>
internal sealed class NodeJoins : IJoins, JoinRetry.IHost
{
    private readonly SerfNode _node;
    private readonly INodePlatform _host;
    private readonly IReadOnlyList<string> _addresses;
    private readonly JoinRetry? _retry;
    private readonly StartupLookups _lookups;
    private readonly SeedSearch _search;
    private readonly TimeSpan _timeout;
    private Instant _callsWaitUntil = Instant.Never;
    private bool _isResolvingSeeds;

    // The error of an address that has not answered in the present attempt.
    private string? _unanswered;
    private string _lastError = "no address has answered yet";
    private bool _hasMetItself;
    private bool _hasNoAddress;
    private bool _hasTried;

    public NodeJoins(SerfNode node, INodePlatform host, NodeSettings settings, ILog log)
    {
        RetryJoinOptions options = settings.Join with { IsBrief = true };
        _timeout = settings.JoinTimeout;
        (_node, _host, _addresses, Log) = (node, host, options.Addresses, log);
        _retry = _addresses.Count == 0 ? null : new JoinRetry(this, options, isOptional: true);
        _lookups = new StartupLookups(node, () => _addresses, host.Resolve);
        Span<byte> seed = stackalloc byte[8];
        host.Entropy.Fill(seed);
        _search = new SeedSearch(BinaryPrimitives.ReadUInt64LittleEndian(seed));
        _hasNoAddress = _retry is null;
        Keys = new KeyTrial(node);
    }

    public KeyTrial Keys { get; }

    public ILog Log { get; }

    public bool MayJoin => _node.State == LifecycleState.Alive;

    public bool IsAlone => _node.Swim.AliveCount <= 1;

    public bool IsLastMember => _node.Absent.IsLastMember(_host.Now);

    /// <summary>The node has met another one, or has tried its last peers and has no address to wait for.</summary>
    public bool HasJoined => field = field || !IsAlone
        || ((_hasNoAddress || (_hasTried && IsLastMember)) && !_node.IsRejoining && !Keys.IsRejoining);

    public Instant NextDeadline => Instant.Min(
        _retry?.NextDeadline ?? Instant.Never, Instant.Min(_lookups.NextDeadline, _search.NextDeadline));

    public void Start(Instant now)
    {
        _callsWaitUntil = now + _timeout;
        _lookups.Start(now);
    }

    /// <summary>Whether calls that need the cluster still wait for the first join.</summary>
    public bool DelaysCalls(Instant now) => !HasJoined && now < _callsWaitUntil;

    /// <returns>Null if such calls wait or may run. A node that may be the first one runs them alone.</returns>
    public ClusterException? FailureOfCalls(Instant now) =>
        HasJoined || DelaysCalls(now) || _hasMetItself || _hasNoAddress
            ? null
            : new ClusterException(ClusterError.JoinFailed, "The node has not joined its cluster: " + _lastError);

    public void Advance(Instant now)
    {
        _retry?.Advance(now);
        _lookups.Advance(now);
        if (_search.Advance(_node.Swim.AliveCount, now) && MayJoin)
        {
            JoinSeeds(isQuiet: true);
        }
    }

    public void OnMemberChanged(SerfEventKind kind)
    {
        if (kind is SerfEventKind.MemberLeave or SerfEventKind.MemberFailed && _retry is not null)
        {
            _search.OnMemberGone(_node.Swim.AliveCount, _host.Now);
        }
    }

    public void Begin(IReadOnlyList<string> addresses, CallCompleted onCompleted, bool isConfigured = false) =>
        _host.Resolve(JoinList.Split(addresses), (targets, now) => Keys.Join(targets, isConfigured, onCompleted, now));

    void IJoins.Join(IReadOnlyList<string> addresses, bool replay, CallCompleted onCompleted) =>
        Begin(addresses, onCompleted);

    void IJoins.JoinSeeds() => JoinSeeds(isQuiet: false);

    void IJoins.OnRejoinFailed(NodeAddress peer, string error, Instant now) => Keys.OnRejoinFailed(peer, error, now);

    public void RecordUnanswered(string error) => _unanswered = error;

    /// <summary>Until the retry succeeds, it tries the same addresses itself.</summary>
    public void JoinSeeds(bool isQuiet)
    {
        if (_retry is { IsActive: false } && !_isResolvingSeeds)
        {
            _isResolvingSeeds = true;
            _host.Resolve(_addresses, (targets, now) =>
            {
                _isResolvingSeeds = false;
                _node.JoinSeeds(targets, now, isQuiet);
            });
        }
    }

    void JoinRetry.IHost.BeginJoin(JoinRetry retry, RetryJoinOptions options, LogLevel level)
    {
        _unanswered = null;
        Begin(options.Addresses, Ended, isConfigured: true);

        void Ended(string? error, int count, Instant now)
        {
            _hasNoAddress |= error is null && _unanswered is null;
            _hasTried = true;
            _lastError = error is null ? _lastError : JoinRetry.OneLine(error);
            if (error is null && count == 0 && IsAlone && !_hasMetItself)
            {
                _hasMetItself = true;
                Log.Write(
                    LogLevel.Warn,
                    $"serf: This node has reached only itself, at {_node.Swim.Options.AdvertiseAddress}. It runs alone "
                    + "until it meets another member" + (_unanswered is null ? "" : ": " + _unanswered));
            }

            retry.Ended(error, count, now);
        }
    }

    void JoinRetry.IHost.GiveUp() => Invariant.Holds(false, "a join without a limit never gives up");
}
