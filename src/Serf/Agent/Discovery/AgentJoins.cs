using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Lifecycle;
using Serf.Agent.Logging;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Host;
using Serf.Hosts;
using Serf.Net.Dns;
using Serf.Net.Mdns;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Discovery;

/// <summary>
/// All joins of an agent: those that clients ask for, the retry join, the configured addresses whenever the
/// node is alone, and discovery by multicast DNS. On the node's thread, unless a comment names the main
/// thread.
/// </summary>
/// <param name="port">The port of addresses that have none.</param>
internal sealed class AgentJoins(
    AgentOptions options,
    SerfNode node,
    NodeLoop loop,
    AgentLog log,
    AgentNotices notices,
    ushort port)
    : IJoins, JoinRetry.IHost, MdnsJoiner.IHost, IDisposable
{
    private readonly AgentOptions _options = options;
    private readonly Resolver _resolver = new(text => log.Write(LogLevel.Debug, text));

    // The options of the last reload, or of the start.
    private AgentOptions _current = options;
    private JoinRetry? _retry;
    private bool _isResolvingSeeds;
    private bool _hasTriedSeeds;

    // Why the startup joins have not succeeded yet; null once they have.
    private string? _notReadyReason = SeedsOf(options, options) is { Length: > 0 } seeds
        ? "joining " + string.Join(", ", seeds)
        : null;

    private string? _unanswered;
    private MdnsDiscovery? _mdns;

    // The node has seen as many members as min_members asks for, and that is more than itself.
    private bool _hasMetMinimum;

    /// <summary>
    /// Why the node has not joined its startup addresses, or the members known from its last run; null if it
    /// has. Names that do not exist, or resolve only to this node, are ignored: the first node of a cluster
    /// has no peers. The node is also considered joined once another node has joined it, unless
    /// <see cref="Settings.MinMembers"/> asks for more. A node that has joined stays so for this run.
    /// </summary>
    public string? NotReadyReason => !MayJoin ? RpcNames.Leaving
        : _hasMetMinimum ? null
        : MinMembers > 1
            ? $"it has found {node.Swim.AliveCount} of the {MinMembers} members that min_members asks for"
                + (JoinNotReadyReason is { } reason ? "; " + reason : "")
        : JoinNotReadyReason;

    /// <summary>
    /// Why a lasting node is not back in its cluster, although it has tried all its last peers; null if it is. Its
    /// results count them as down. Other nodes are ready then, because their peers may start only after them.
    /// </summary>
    public string? IsolationReason
    {
        get
        {
            List<ByteString> missing = node.Absent.MissedLastPeers(MonotonicClock.Now);
            return missing is [{ } first, ..]
                ? VisibleText.Of(
                    $"none of its previous members answers: {first}"
                    + (missing.Count > 1 ? $" and {missing.Count - 1} more" : "")
                    + ". Remove those that are gone for good with 'serf force-leave -prune NAME'")
                : null;
        }
    }

    public ILog Log { get; } = log;

    public bool IsAlone => !node.Members().Exists(
        member => member.Status == MemberStatus.Alive && member.Name != node.Name);

    public bool IsLastMember => node.Absent.IsLastMember(MonotonicClock.Now);

    public bool MayJoin => node.State == LifecycleState.Alive;

    /// <summary>When to join the configured addresses because the node is alone.</summary>
    public Instant NextDeadline { get; private set; } = Instant.Never;

    private int MinMembers => _current.Config.FindsPeers ? _current.Get(Settings.MinMembers) : 1;

    private string? JoinNotReadyReason => node.Absent.HasMetMember ? null
        : (_hasTriedSeeds && IsLastMember ? null : _notReadyReason) ?? RejoinNotReadyReason;

    private string? RejoinNotReadyReason => node.IsRejoining ? "rejoining the previously known members" : null;

    /// <summary>
    /// Main thread, once: begins the retry join and the repeated lookups. A notice reports when the retry join has
    /// reached its limit.
    /// </summary>
    public void StartRetry() => loop.Post(now =>
    {
        BeginRetry(isOptional: false);
        StartupLookups lookups = new(node, () => SeedsOf(_options, _current), (names, found) =>
        {
            if (!TryResolve(names, found))
            {
                found([], MonotonicClock.Now);
            }
        });
        lookups.Start(now);
        loop.Add(lookups);
    });

    /// <summary>Main thread, once: opens the sockets for multicast DNS and starts to search.</summary>
    /// <exception cref="SerfException">See <see cref="StartStep.Discovery"/>.</exception>
    public void StartDiscovery(in NodeAddress advertised, IEntropy entropy)
    {
        MdnsSettings settings = _options.Mdns;
        if (!settings.IsOn)
        {
            return;
        }

        if (settings.Interface.Length > 0)
        {
            Log.Write(LogLevel.Info, "agent: Starting mDNS listener on interface " + settings.Interface);
        }

        MdnsService service = MdnsDiscovery.CreateService(_options, advertised);
        MdnsDiscovery discovery = MdnsDiscovery.Open(settings, service, this, loop.Mailbox, entropy);
        _mdns = discovery;
        loop.Post(_ =>
        {
            loop.Add(discovery);
            discovery.Start();
        });
    }

    /// <param name="retry">Decides the level of an error; null if the join is not retried.</param>
    /// <param name="isRequested">A client has named the addresses, not the configuration.</param>
    public void Begin(
        IReadOnlyList<string> texts, bool replay, CallCompleted onCompleted, LogLevel level = LogLevel.Info,
        JoinRetry? retry = null, bool isRequested = false)
    {
        IReadOnlyList<string> addresses = JoinList.Split(texts);
        string replayText = replay ? "true" : "false";
        Log.Write(level, $"agent: joining: [{string.Join(' ', addresses)}] replay: {replayText}");
        void EndJoin(string? error, int count, Instant end)
        {
            if (error is null && count == 0 && addresses.Count > 0)
            {
                Log.Write(level, "agent: Join reached only this node"
                    + (_unanswered is null ? "" : $"; {_unanswered}"));
            }

            End(error, count, end, onCompleted, retry);
        }

        if (!TryResolve(
            addresses, (targets, now) => node.BeginJoin(targets, !replay, EndJoin, now, isRequested: isRequested)))
        {
            End("too many joins wait for their names", 0, MonotonicClock.Now, onCompleted, retry);
        }
    }

    public void Join(IReadOnlyList<string> addresses, bool replay, CallCompleted onCompleted) =>
        Begin(addresses, replay, onCompleted, isRequested: true);

    /// <summary>A member has changed. It may be gone again before anyone asks whether the node is ready.</summary>
    public void OnMemberChanged(SerfEventKind kind) => CountMembers();

    /// <summary>An address did not answer; <see cref="ISerfEffects.JoinUnanswered"/>.</summary>
    public void RecordUnanswered(string error) => _unanswered = error;

    /// <summary>Joins the addresses of the start join.</summary>
    public void BeginStart(CallCompleted onCompleted) => Begin(
        _options.StartJoin,
        _options.Get(Settings.ReplayOnJoin),
        (error, count, now) =>
        {
            // If the start join fails, the agent exits, and must not report ready in the meantime.
            _notReadyReason = error is null && _current.RetryJoin.Count == 0 ? null : _notReadyReason;
            onCompleted(error, count, now);
        });

    /// <summary>
    /// The node is alone, and wants the configured addresses to be tried. It cannot accept them during the
    /// call, so <see cref="Advance"/> passes them before the thread sleeps.
    /// </summary>
    public void JoinSeeds()
    {
        // Until the retry join succeeds, it tries the same addresses with its own interval and limit.
        NextDeadline = _retry is { IsActive: true } ? NextDeadline : default;
    }

    public void Advance(Instant now)
    {
        if (NextDeadline > now)
        {
            return;
        }

        NextDeadline = Instant.Never;
        if (!_isResolvingSeeds)
        {
            // One lookup at a time, however slow the name server is.
            _isResolvingSeeds = true;
            if (!TryResolve(SeedsOf(_options, _current), SetSeeds))
            {
                _isResolvingSeeds = false;
            }
        }
    }

    /// <summary>
    /// Applies the retry join of a new configuration. New addresses are joined immediately. An unfinished
    /// retry join continues with the new settings.
    /// </summary>
    public void Reload(AgentOptions options)
    {
        AgentOptions old = _current;
        _current = options;
        CountMembers();
        bool isActive = _retry is { IsActive: true };
        Setting[] changing = !isActive ? [Settings.RetryJoin] :
        [
            Settings.RetryJoin, Settings.ReplayOnJoin, Settings.RetryInterval, Settings.RetryCountMax,
        ];
        if (Array.TrueForAll(changing, setting => setting.IsSame(old.Config, options.Config)))
        {
            return;
        }

        bool isOptional = !isActive || _retry!.IsOptional;
        if (_retry is not null)
        {
            _retry.Stop();
            loop.Remove(_retry);
            _retry = null;
            _notReadyReason = options.RetryJoin.Count == 0 ? null : _notReadyReason;
        }

        BeginRetry(isOptional);
    }

    /// <summary>The agent advertises another address.</summary>
    public void ChangeAddress(in NodeAddress advertised) => _mdns?.ChangeAddress(advertised);

    /// <summary>The node is leaving, and must no longer be discoverable.</summary>
    public void Leave() => _mdns?.Leave();

    /// <summary>Main thread: stops resolving names.</summary>
    public void StopResolving() => _resolver.Dispose();

    public void Dispose() => _mdns?.Dispose();

    void JoinRetry.IHost.BeginJoin(JoinRetry retry, RetryJoinOptions options, LogLevel level) =>
        Begin(
            options.Addresses,
            options.Replays,
            (error, count, now) =>
            {
                retry.Ended(error, count, now);
                _hasTriedSeeds = true;
                if (retry == _retry)
                {
                    _notReadyReason = retry is { IsActive: true, IsOptional: false } ? _unanswered : null;
                }
            },
            level,
            retry);

    void JoinRetry.IHost.GiveUp() => notices.Post(new AgentNotice(AgentNoticeKind.JoinGivenUp));

    List<NodeAddress> MdnsJoiner.IHost.Members() =>
        node.Members().FindAll(member => member.Status == MemberStatus.Alive)
            .ConvertAll(member => member.Address);

    void MdnsJoiner.IHost.BeginJoin(IReadOnlyList<string> addresses, CallCompleted onCompleted) =>
        Begin(addresses, _current.Get(Settings.ReplayOnJoin), onCompleted);

    private void CountMembers() => _hasMetMinimum |= MinMembers > 1 && node.Swim.AliveCount >= MinMembers;

    private void SetSeeds(IReadOnlyList<JoinTarget> targets, Instant now)
    {
        _isResolvingSeeds = false;
        node.JoinSeeds(targets, now);
    }

    // Name resolution is slow. IP addresses do not wait for it.
    private bool TryResolve(
        IReadOnlyList<string> addresses, Action<IReadOnlyList<JoinTarget>, Instant> found)
    {
        if (!JoinAddress.CanAnswerAtOnce(addresses, port))
        {
            return _resolver.TryBegin(addresses, port, targets => loop.Post(now => found(targets, now)));
        }

        found(_resolver.Resolve(addresses, port), MonotonicClock.Now);
        return true;
    }

    // A reload does not change the addresses of the start join.
    private static string[] SeedsOf(AgentOptions start, AgentOptions current) =>
        [.. start.StartJoin, .. current.RetryJoin];

    private void BeginRetry(bool isOptional)
    {
        if (_current.Config.Has(Settings.RetryJoin))
        {
            _retry = new JoinRetry(this, _current.ToRetryJoinOptions(), isOptional);
            loop.Add(_retry);
        }
    }

    private void End(string? error, int count, Instant now, CallCompleted onCompleted, JoinRetry? retry)
    {
        if (count > 0)
        {
            Log.Write(LogLevel.Info, $"agent: joined: {count} nodes");
        }

        if (error is not null)
        {
            Log.WriteLines(retry?.ErrorLevel ?? LogLevel.Warn, "agent: error joining: " + error);
        }

        onCompleted(error, count, now);
        _unanswered = null;
    }
}
