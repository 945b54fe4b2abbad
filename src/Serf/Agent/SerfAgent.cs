using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Threading;
using Serf.Agent.Addressing;
using Serf.Agent.Api;
using Serf.Agent.Api.Http;
using Serf.Agent.Api.Rpc;
using Serf.Agent.Configuration;
using Serf.Agent.Discovery;
using Serf.Agent.Handlers;
using Serf.Agent.Keys;
using Serf.Agent.Lifecycle;
using Serf.Agent.Logging;
using Serf.Agent.Results;
using Serf.Agent.Signing;
using Serf.Agent.State;
using Serf.Agent.Store;
using Serf.Agent.Telemetry;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Signing;
using Serf.Host;
using Serf.Linux.Processes;
using Serf.Linux.Runtime;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Server;
using Serf.Wire.Crypto;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Agent;

/// <summary>
/// A running agent: one node with its sockets, event handlers and RPC sessions. Methods run on the node
/// thread, unless their comment names another thread. Methods of <see cref="IHandlerObserver"/> run on the
/// handler thread.
/// </summary>
internal sealed partial class SerfAgent : ISerfEffects, IHandlerObserver
{
    private const int DiskStackSize = 256 * 1024;

    private static readonly StartStep _listen = new("Failed to create memberlist: ");

    // Timeout for sending the last answers to clients.
    private static readonly TimeSpan _rpcFlushTimeout = TimeSpan.FromSeconds(1);

    private readonly AgentOptions _options;
    private readonly AgentLog _log;
    private readonly IMetrics _metrics;
    private readonly AgentNotices _notices;
    private readonly NodeMailbox _mailbox = new();
    private readonly NodeEffects _effects;
    private readonly SerfNode _node;
    private readonly NodeLoop _loop;
    private readonly HandlerRunner _handlers;
    private readonly AgentJoins _joins;
    private readonly AgentTags _tags;
    private readonly AgentAddress _address;
    private readonly AgentSnapshot? _snapshot;
    private readonly AgentStore? _store;
    private readonly IPastEvents _past;
    private readonly NodeAddress _advertise;
    private readonly int _grantedBufferSize;
    private readonly SystemEntropy _entropy = new();
    private readonly List<RpcSession> _eventSessions = [];
    private readonly QueryHandlerResponder _queryResponder;
    private readonly Keyring? _keyring;
    private readonly QueryHistory _queryHistory;
    private readonly SignatureGate _gate;
    private readonly HandlerResultStore _results;
    private readonly HistorySubscriptions _history;
    private readonly RpcPort _rpcPort;
    private RpcServer? _rpc;
    private RpcServer? _reloadServer;
    private Protection _protection;
    private Tags? _lastReload;
    private volatile HttpServer? _http;

    // How long the settings let a stopping agent wait for running jobs.
    private TimeSpan _jobEndTime;
    private int _leavingCount;
    private bool _isStopped;

    /// <summary>
    /// Main thread: opens the gossip sockets and creates the node. <see cref="Start"/> starts it.
    /// </summary>
    /// <exception cref="SerfException">See <see cref="StartStep.Node"/>.</exception>
    public SerfAgent(
        AgentOptions options, AgentNetwork network, GossipKeys keys, AgentLog log, IMetrics metrics,
        AgentNotices notices)
    {
        _options = options;
        _log = log;
        _metrics = metrics;
        _notices = notices;
        _log.Write(LogLevel.Info, "agent: Serf agent starting");

        // The first join addresses may come with a reload.
        SerfOptions serfOptions = options.ToSerfOptions() with { HasSeeds = true };
        Keyring? keyring = Validate(options, serfOptions, keys);
        _keyring = keyring;
        _snapshot = AgentSnapshot.Open(options, log, metrics);
        _store = AgentStore.Open(options, log);
        _past = _store is null ? new RecentEvents() : _store;
        GossipSockets? sockets = null;
        try
        {
            _gate = SignatureFile.OpenGate(options, ((IHandlerObserver)this).RunOnDisk, log);
            sockets = _listen.Run(() => GossipSockets.Open(network.Bind));
            Bound = sockets.Address;
            _advertise = _listen.Run(() => network.Advertised(Bound));
        }
        catch (SerfException)
        {
            sockets?.Dispose();
            _snapshot?.Dispose();
            _store?.Close(0);
            throw;
        }

        Span<byte> seed = stackalloc byte[8];
        _entropy.Fill(seed);
        _grantedBufferSize = sockets.GrantedBufferSize;
        _effects = new NodeEffects(sockets, _mailbox, log, metrics);
        _node = new SerfNode(
            serfOptions,
            options.ToSwimOptions(_advertise, Bound.Port, keyring, _entropy),
            this,
            _effects,
            BinaryPrimitives.ReadUInt64LittleEndian(seed),
            _snapshot?.Log,
            _store is null ? null : (_store.Events, _store));
        _loop = new NodeLoop(_node, _mailbox);
        _queryResponder = new QueryHandlerResponder(_node, log);
        _joins = new AgentJoins(options, _node, _loop, log, notices, Bound.Port);
        _tags = new AgentTags(options, _node, _loop, log);
        _address = new AgentAddress(
            network, _effects, _node, log, keys.Exist, address => _joins.ChangeAddress(address));
        _queryHistory = new QueryHistory(log, RecordEntry);
        _rpcPort = new RpcPort(options.Get(Settings.RpcAddress));
        _handlers =
            new HandlerRunner(this) { Loop = { RpcAddress = _rpcPort.Address, Scheduler = { Gate = _gate } } };
        _results = new(_handlers, _past, StoredInvocationOf, work => _loop.Post(_ => work()), _gate, new(_node));
        _history = new HistorySubscriptions(_past, _gate);
        _loop.Add(_history);
        if (_store is not null)
        {
            _handlers.UseStore(_store.Checkpoints);
            _store.Start(_loop, _handlers);
        }

        ConfigureHandlers(options);
        _protection = new Protection(options);
        ReloadRequests = new ReloadRequests(notices, work => _loop.Post(work));
        AuthKey = ByteString.FromText(options.Get(Settings.RpcAuth));
        ReadAuthKey = ByteString.FromText(options.Get(Settings.RpcReadAuth));
    }

    /// <summary>The bind address with the port that is actually bound.</summary>
    public NodeAddress Bound { get; }

    /// <summary>Checks the settings of the node.</summary>
    /// <returns>The keys, or null for none.</returns>
    /// <exception cref="SerfException">See <see cref="StartStep.Node"/>.</exception>
    public static Keyring? Validate(AgentOptions options, SerfOptions serfOptions, GossipKeys keys)
    {
        SerfNode.Validate(serfOptions);
        SerfNode.ValidateName(serfOptions, ByteString.FromText(options.Get(Settings.NodeName)));
        Keyring? keyring = keys.ToKeyring();
        GossipKeys.CheckSigners(options, keyring);
        return options.Label.Length <= Label.SizeMax
            ? keyring
            : throw Settings.Label.Reject(
                $"{_listen.Words}could not use {GoText.Quote(options.Label.Span)} as a label: too long");
    }

    /// <summary>
    /// Checks whether the snapshot can be opened and an address can be advertised. Creates no file and opens
    /// no port.
    /// </summary>
    /// <param name="network">Null if the host does not have the address yet.</param>
    /// <exception cref="SerfException">See <see cref="StartStep.Node"/>.</exception>
    public static void ValidateStart(AgentOptions options, AgentNetwork? network)
    {
        AgentSnapshot.Validate(options);
        _listen.Run(() => network?.Advertised(network.Bind));
    }

    /// <summary>Main thread, once: starts the node and its sockets.</summary>
    public void Start()
    {
        _address.Warn(_advertise);
        ReviewProtection();
        if (_grantedBufferSize < GossipSockets.ReceiveBufferSize)
        {
            _log.Write(
                LogLevel.Warn,
                $"agent: The receive buffer for gossip is limited to {_grantedBufferSize} bytes: "
                + $"events may be lost in bursts. To raise the limit: "
                + $"sysctl -w net.core.rmem_max={GossipSockets.ReceiveBufferSize}");
        }

        _snapshot?.Start(_loop);
        MemberFile.Open(_options.Config, _node, _loop, ((IHandlerObserver)this).RunOnDisk, _log);

        // A node whose snapshot has peers connects to them immediately. Their answers wait for the loop.
        _effects.Start(_node.Swim);
        _node.Start(MonotonicClock.Now);
        _loop.Add(_effects);
        _joins.Start();
        _address.Watch(_loop, _advertise);
        _loop.Start();
    }

    /// <summary>Main thread, once: serves the clients of the RPC port.</summary>
    /// <exception cref="SerfException">
    /// <c>listen tcp 127.0.0.1:7373: bind: address already in use</c>
    /// </exception>
    public void StartRpc()
    {
        ClientListener listener = _rpcPort.Take();
        NodeAddress bound = SocketText.Address(listener.Socket.LocalEndPoint);
        if (OpenPort.WarningOf(_options, bound, RpcServer.Rights) is { } warning)
        {
            _log.Write(LogLevel.Warn, "agent.ipc: " + warning);
        }

        if (_options.EventHandlers.Count > 0
            && Environment.GetEnvironmentVariable(HandlerEnvironment.AddressVariable) is { Length: > 0 } given
            && given != _rpcPort.Address && given != _options.Get(Settings.RpcAddress))
        {
            _log.Write(
                LogLevel.Warn,
                $"agent: Handlers inherit {HandlerEnvironment.AddressVariable}={given}, "
                + $"but this agent listens on {_rpcPort.Address}");
        }

        RpcServer server = new(listener, this, _mailbox);
        _rpc = server;
        _loop.Post(_ =>
        {
            _loop.Add(server);
            server.Start();
        });
    }

    /// <summary>Main thread, once, after <see cref="StartRpc"/>: opens the HTTP port, if there is
    /// one.</summary>
    /// <exception cref="SerfException">As for <see cref="StartRpc"/>.</exception>
    public void StartHttp(AgentMetrics metrics)
    {
        if (!_options.Config.Has(Settings.HttpAddress))
        {
            return;
        }

        HttpServer server = HttpServer.Open(_options, this, _rpc!.Guard, _past, metrics, _mailbox);
        _loop.Post(_ =>
        {
            _loop.Add(server);
            server.Feeds.Gate = _gate;
            server.Feeds.Begin();
            server.Start();
            _http = server;
        });
    }

    /// <summary>Main thread: joins the configured addresses and waits for the result.</summary>
    /// <param name="manager">The service manager, which is asked for more time; null for none.</param>
    /// <param name="joined">Number of addresses that answered.</param>
    /// <returns>Null, or the original's error text.</returns>
    public string? StartJoin(ServiceNotifier? manager, out int joined)
    {
        using ManualResetEventSlim done = new(false);
        string? failure = null;
        int answered = 0;
        _loop.Post(_ => _joins.BeginStart((error, count, _) =>
        {
            failure = error;
            answered = count;
            done.Set();
        }));
        while (!done.Wait(ServiceNotifier.ExtensionPeriod))
        {
            manager?.ExtendTimeout();
        }

        joined = answered;
        return failure;
    }

    /// <inheritdoc cref="AgentJoins.StartRetry"/>
    public void StartRetryJoin() => _joins.StartRetry();

    /// <inheritdoc cref="AgentJoins.StartDiscovery"/>
    public void StartDiscovery() => _joins.StartDiscovery(_advertise, _entropy);

    /// <summary>Main thread: begins to leave. A notice reports the end.</summary>
    public void BeginLeave() => _loop.Post(now => Leave(now, (error, _, _) => _notices.Post(error is null
        ? new AgentNotice(AgentNoticeKind.LeaveFinished)
        : new AgentNotice(AgentNoticeKind.LeaveFailed, error))));

    public ReloadRequests ReloadRequests { get; }

    /// <summary>Whether an event store keeps user events, including those that wait for a handler.</summary>
    public bool HasStore => _store is not null;

    public HandlerRunner Handlers => _handlers;

    /// <summary>Main thread: lets the node thread ping the service manager, if it expects pings.</summary>
    public void StartWatchdog(ServiceNotifier? manager)
    {
        if (manager is not null && manager.WatchdogPeriod > TimeSpan.Zero)
        {
            _loop.Post(_ => _loop.Add(new ServiceWatchdog(manager.Ping, manager.WatchdogPeriod)));
        }
    }

    /// <summary>
    /// Main thread: closes RPC and stops the node. Events that it has received are written to the snapshot
    /// and passed to the handlers, which keep running. A second call does nothing.
    /// </summary>
    public void StopNode()
    {
        if (_isStopped)
        {
            return;
        }

        _isStopped = true;
        ReloadRequests.Close();
        _rpcPort.CloseUnused();
        _joins.StopResolving();
        foreach (ClientServer? server in (ClientServer?[])[_http, _rpc, _reloadServer])
        {
            if (server is not null)
            {
                _loop.Post(_ => server.Stop());
                server.WaitClosed(_rpcFlushTimeout);
            }
        }

        using ManualResetEventSlim done = new(false);
        _loop.Post(_ =>
        {
            _log.Write(LogLevel.Info, "agent: requesting serf shutdown");
            _node.Shutdown(MonotonicClock.Now);
            done.Set();
        });
        done.Wait();
        _snapshot?.Close(_loop, _log);
        if (_store is not null && !_store.Finish())
        {
            _log.Write(LogLevel.Err, "agent: The last user events have not been written to disk yet");
        }
    }

    /// <summary>Main thread: stops the node and everything else. Once.</summary>
    /// <param name="reaper">Null if the process does not adopt any.</param>
    public void Shutdown(ZombieReaper? reaper)
    {
        StopNode();
        _loop.Stop();
        _joins.Dispose();
        _effects.Dispose();
        _handlers.Close();

        // The output of handlers is still read: otherwise one that prints while it cleans up dies of SIGPIPE.
        reaper?.EndOthers(() => _handlers.IsRunning);
        _handlers.Dispose();

        // Closed after the handlers, because their last results are written to it.
        _store?.Close();
        _log.Write(LogLevel.Info, "agent: shutdown complete");
    }

    long ISerfEffects.WallTime => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    IEntropy ISerfEffects.Entropy => _entropy;

    bool ISerfEffects.HasKeyringFile => _options.Get(Settings.KeyringFile).Length > 0;

    string? ISerfEffects.SaveKeyring(Keyring keyring) =>
        _options.Get(Settings.KeyringFile) is { Length: > 0 } path
            ? GossipKeys.Save(path, keyring)
            : null;

    void ISerfEffects.NameLost()
    {
        _log.Write(LogLevel.Warn, "agent: Serf shutdown detected, quitting");
        _notices.Post(new AgentNotice(AgentNoticeKind.Shutdown));
    }

    void ISerfEffects.SeedsWanted() => _joins.JoinSeeds();

    void ISerfEffects.JoinUnanswered(string error) => _joins.RecordUnanswered(error);

    void IHandlerObserver.Ran(byte[] command, TimeSpan time) => _metrics.Add(
        Metric.HandlerTimes, command.AsSpan(0, command.Length - 1), time.TotalMilliseconds);

    void IHandlerObserver.Report(LogLevel level, string text) => _log.Write(level, text);

    void IHandlerObserver.ReadStored(StoredEventQueue queue, ulong position) =>
        _store!.Read(position, (events, next, lostCount) =>
            _handlers.Fill(
                queue, new List<UserEvent>(events).ConvertAll(StoredInvocationOf), next, lostCount));

    void IHandlerObserver.RunOnDisk(Action work)
    {
        if (_store is not null)
        {
            _store.Run(work);
            return;
        }

        try
        {
            // One write at a time for signatures, one for the members, and one for each handler.
            new Thread(() => work(), DiskStackSize) { IsBackground = true, Name = "disk" }.Start();
        }
        catch (OutOfMemoryException)
        {
            // The process limit is reached. Waiting for the disk is better than exiting.
            work();
        }
    }

    void IHandlerObserver.Drained() => _notices.Post(new AgentNotice(AgentNoticeKind.HandlersDrained));

    void IHandlerObserver.Respond(QueryEvent query, byte[] output) =>
        _loop.Post(_ => _queryResponder.Respond(query, output));

    private void ConfigureHandlers(AgentOptions options)
    {
        _gate.Signers = options.Signers;
        ConfigureJobs(options);
        _handlers.SetRetries(options.HandlerRetries);
        _handlers.SetLimits(options.Get(Settings.HandlerTimeout), options.Get(Settings.HandlerConcurrency));
        _handlers.Configure(options.EventHandlers);
    }

    private void Leave(Instant now, CallCompleted onCompleted)
    {
        _log.Write(LogLevel.Info, "agent: requesting graceful leave from Serf");
        _leavingCount++;
        _joins.Leave();
        _node.BeginLeave(
            (error, count, end) =>
            {
                _leavingCount--;
                onCompleted(error, count, end);
            },
            now);
    }
}
