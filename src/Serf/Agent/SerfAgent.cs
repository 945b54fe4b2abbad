using System;
using System.Collections.Generic;
using System.IO;
using System.Threading;
using Serf.Agent.Addressing;
using Serf.Agent.Api;
using Serf.Agent.Api.Rpc;
using Serf.Agent.Configuration;
using Serf.Agent.Discovery;
using Serf.Agent.Files;
using Serf.Agent.Handlers;
using Serf.Agent.Handlers.Output;
using Serf.Agent.Health;
using Serf.Agent.Keys;
using Serf.Agent.Lifecycle;
using Serf.Agent.Logging;
using Serf.Agent.Signing;
using Serf.Agent.State;
using Serf.Agent.Store;
using Serf.Agent.Telemetry;
using Serf.Cluster;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Host;
using Serf.Hosts;
using Serf.Http;
using Serf.Jobs.WorkQueue;
using Serf.Linux.Portable;
using Serf.Linux.Processes;
using Serf.Linux.Runtime;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Setup.Agent;
using Serf.Wire.Crypto;
using Serf.Wire.Framing;

namespace Serf.Agent;

/// <summary>
/// Builds, starts, reloads and stops an agent: one node with its sockets, handlers and clients. On the main
/// thread. <see cref="ProgramHost"/> and <see cref="ProgramApi"/> do the work of the node thread.
/// </summary>
internal sealed class SerfAgent
{
    /// <summary>The environment variable with the path for <see cref="StartReloadSocket"/>.</summary>
    public const string ReloadSocketVariable = "SERF_RELOAD_SOCKET";

    // A stalled disk must not keep the agent from ending.
    private const int DiskMillisecondsMax = 2000;

    private static readonly StartStep _listen = new("Failed to create memberlist: ");

    // Timeout for sending the last answers to clients.
    private static readonly TimeSpan _rpcFlushTimeout = TimeSpan.FromSeconds(1);

    private readonly AgentOptions _options;
    private readonly List<DiskWorker> _diskWorkers = [];
    private readonly AgentLog _log;
    private readonly AgentNotices _notices;
    private readonly NodeMailbox _mailbox = new();
    private readonly NodeEffects _effects;
    private readonly ProgramHost _host;
    private readonly SerfNode _node;
    private readonly NodeLoop _loop;
    private readonly AgentJoins _joins;
    private readonly AgentTags _tags;
    private readonly AgentAddress _address;
    private readonly AgentSnapshot? _snapshot;
    private readonly AgentStore? _store;
    private readonly NodeAddress _advertise;
    private readonly int _grantedBufferSize;
    private readonly ProgramApi _api;
    private readonly RpcPort _rpcPort;
    private RpcServer? _rpc;
    private RpcServer? _reloadServer;
    private bool _isStopped;

    /// <summary>Opens the gossip sockets and creates the node. <see cref="Start"/> starts it.</summary>
    /// <exception cref="SerfException">See <see cref="StartStep.Node"/>.</exception>
    public SerfAgent(
        AgentOptions options, AgentNetwork network, GossipKeys keys, AgentLog log, AgentMetrics metrics,
        AgentNotices notices)
    {
        _log = log;
        _notices = notices;
        _log.Write(LogLevel.Info, "agent: Serf agent starting");

        // The first join addresses may come with a reload.
        SerfOptions serfOptions = options.ToSerfOptions() with { HasSeeds = true };
        Keyring? keyring = Validate(options, serfOptions, keys);
        ClusterFile.ThrowIfForeign(ClusterFile.PathOf(options.Config), options.Get(Settings.KeyringFile));
        _snapshot = AgentSnapshot.Open(options, log, metrics);
        _store = AgentStore.Open(options, log, log.Console.Output, out string? storeError);
        LeftStores.Report(options.Config, log);
        _options = options;

        // Without a store, handlers wait for no file but the signatures.
        Action<Action> runOnDisk = NewDiskQueue("signatures");
        StateDirectory files = new("", ReportStateError);
        SignatureGate gate;
        GossipSockets? sockets = null;
        try
        {
            gate = SignatureFile.OpenGate(options, files, runOnDisk, log);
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

        _grantedBufferSize = sockets.GrantedBufferSize;
        _effects = new NodeEffects(sockets, _mailbox, log, metrics) { AlwaysPolls = options.Get(Settings.UdpPolling) };
        _rpcPort = new RpcPort(options);
        _loop = new NodeLoop(_mailbox);
        HostSetup setup = NewSetup(serfOptions, keyring);
        _host = new ProgramHost(
            options, _loop, setup, _store, gate, log, notices, Bound.Port, host => NewHandlers(host, runOnDisk));
        (_node, _joins) = (_host.Node, _host.Joins);
        _loop.Add(_host);
        _tags = new AgentTags(options, _node, _loop, log);
        _host.Open(_store is null ? null : StateOf(_store));
        _store?.Start(_loop);
        _address = new AgentAddress(
            network, _effects, _node, log, keys.Exist, address => _joins.ChangeAddress(address));
        LiveSettings = new LiveSettings(options, _host, keyring, log);
        LiveSettings.Apply(options, LiveSettings.Protection);
        _tags.FollowSigners(options.Signers, MonotonicClock.Now);
        ReloadRequests = new ReloadRequests(notices, work => _loop.Post(work));
        WatchInviter();
        AgentStats stats = new(options, _node, _effects, Handlers, LiveSettings, HasStore);
        _api = new ProgramApi(options, _host, _tags, LiveSettings, ReloadRequests, stats, log);
        new AgentFaults(_host, LiveSettings, metrics, storeError).Start();
        OpenInvites(keyring);
        MemberFile.Open(options.Config, _node, files, NewDiskRunner("members"));
    }

    /// <summary>The bind address with the port that is actually bound.</summary>
    public NodeAddress Bound { get; }

    public ReloadRequests ReloadRequests { get; }

    /// <summary>Whether an event store keeps user events, including those that wait for a handler.</summary>
    public bool HasStore => _store is not null;

    /// <summary>The disk of a default store fails, so the next agent will not find the last events.</summary>
    public bool HasUnsavedEvents => _store?.Events.DiskError is not null;

    public HandlerRunner Handlers => _host.Handlers;

    /// <summary>For the callbacks of <see cref="Reload"/>, which run on the node thread.</summary>
    public LiveSettings LiveSettings { get; }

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

    /// <summary>Starts the node and its sockets.</summary>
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

        // A node whose snapshot has peers connects to them immediately. Their answers wait for the loop.
        _effects.Start(_node.Swim);
        _host.Start(MonotonicClock.Now);
        _loop.Add(_effects);
        _address.Watch(_loop, _advertise);
        _loop.Start();
    }

    /// <summary>Serves the clients of the RPC port.</summary>
    /// <exception cref="SerfException">
    /// <c>listen tcp 127.0.0.1:7373: bind: address already in use</c>
    /// </exception>
    public void StartRpc()
    {
        ClientListener listener = _rpcPort.Take();
        NodeAddress bound = SocketText.Address(listener.Socket.LocalEndPoint);
        if ((OpenPort.WarningOf(_options, bound, RpcServer.Rights) ?? SocketAccess.RpcWarning(_options)) is { } warning)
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

        string httpToken = HttpToken.IsUsed(_options) ? HttpToken.Load(_options, _log) : "";
        _api.Dashboard = new(_options.Get(Settings.HttpAddress), httpToken);
        _rpc = new RpcServer(listener, _api, _mailbox);
        Serve(_rpc);
    }

    /// <summary>Opens the HTTP port, if there is one. Once, after <see cref="StartRpc"/>.</summary>
    /// <exception cref="SerfException">As for <see cref="StartRpc"/>.</exception>
    public void StartHttp(AgentMetrics metrics)
    {
        if (!_options.Config.Has(Settings.HttpAddress))
        {
            return;
        }

        HttpServer server = HttpServer.Open(_options, _api, _rpc!, _host.Recorder.Past, metrics, _mailbox);
        _loop.Post(_ =>
        {
            _loop.Add(server);
            _host.Attach(server);
            server.Start();
        });
    }

    /// <summary>Joins the configured addresses and waits for the result.</summary>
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
    public void StartDiscovery() => _joins.StartDiscovery(_advertise, _host.Entropy);

    /// <summary>Stops the node, and tells whether it has jobs or their files that no member has taken over.</summary>
    public bool StopsWithStrandedWork()
    {
        StopNode();
        return _host.Leave.StrandedWork is not null;
    }

    /// <summary>Begins to leave. A notice reports the end.</summary>
    public void BeginLeave() => _loop.Post(now => _host.Leave.Leave(now, (error, _, _) => _notices.Post(error is null
        ? new AgentNotice(AgentNoticeKind.LeaveFinished)
        : new AgentNotice(AgentNoticeKind.LeaveFailed, error))));

    /// <summary>Lets jobs, commands and a short-lived node's handlers finish. A notice reports the end.</summary>
    /// <inheritdoc cref="GracefulLeave.FinishWork" path="/param"/>
    public void FinishJobs(TimeSpan limit, Instant end) => _loop.Post(now =>
        _host.Leave.FinishWork(limit, end, _ => _notices.Post(new AgentNotice(AgentNoticeKind.JobsFinished)), now));

    /// <inheritdoc cref="HandlerRunner.LeaveStored" path="/summary"/>
    public void LeaveStored()
    {
        if (!HasUnsavedEvents)
        {
            Handlers.LeaveStored(() => _store?.Run(_store.Events.EndProgress));
        }
    }

    /// <summary>Looks at the commands that delay the end of the agent. A notice names them.</summary>
    public void ReviewCommands()
    {
        Handlers.Commands.Unblock();
        _loop.Post(now =>
            _notices.Post(new AgentNotice(AgentNoticeKind.CommandsAwaited, _node.Deploys.Commands.Awaited(now) ?? "")));
    }

    /// <inheritdoc cref="Serf.Deploys.Results.DeployLink.EndCommands"/>
    public void EndCommands() => _loop.Post(_host.Node.Deploys.Link!.EndCommands);

    /// <summary>
    /// Opens a Unix socket on which the agent's own user can reload it, and nothing else.
    /// A service manager knows neither the address of the RPC port nor its token.
    /// </summary>
    /// <param name="path">Null or empty for none.</param>
    public void StartReloadSocket(string? path)
    {
        if (string.IsNullOrEmpty(path))
        {
            return;
        }

        try
        {
            ClientListener listener = ClientListener.Open("unix://" + path);
            _reloadServer = new RpcServer(listener, _api, _mailbox) { IsForReload = true };
            Serve(_reloadServer);
        }
        catch (SerfException exception)
        {
            _log.Write(LogLevel.Warn, $"agent: Cannot open {ReloadSocketVariable}: {exception.Message}");
        }
    }

    /// <summary>Applies the signers, handlers, tags and retry join of a new configuration.</summary>
    /// <inheritdoc cref="AgentTags.Reload" path="/param"/>
    public void Reload(AgentOptions options, Action<string> warn, Action<string> failed, Action<string?> applied)
    {
        new ProtectedNamesFile(_options.Config, _log).Save(options);
        Protection protection = new(options);
        using ManualResetEventSlim done = new(false);
        _loop.Post(now =>
        {
            protection.WriteTo(_log, LiveSettings.Protection);
            LiveSettings.Apply(options, protection);
            _node.Deploys.Kept.SignerWarnings().ForEach(warn);
            _joins.Reload(options);
            bool movesPort = options.Get(Settings.HttpAddress) != _api.Dashboard.Address;
            _api.Dashboard = _api.Dashboard with { NeedsRestart = movesPort };
            _tags.FollowSigners(options.Signers, now);
            _tags.Reload(options.Tags, now, failed, applied);
            done.Set();
        });
        done.Wait();
    }

    /// <inheritdoc cref="RpcPort.SetAccess"/>
    public bool SetRpcAccess(AgentOptions options) => _rpcPort.SetAccess(options);

    /// <summary>Ends a reload, and answers its clients when the new handlers are listed. Node thread.</summary>
    public void CompleteReload(ReloadReply reply, Action<ReloadReply, Instant> response)
    {
        LiveSettings.RecordReload(reply);
        if (!Handlers.TryUpdateList(() => _loop.Post(now => response(reply, now))))
        {
            response(reply, MonotonicClock.Now);
        }
    }

    /// <summary>Ends a reload that changes nothing.</summary>
    public void RejectReload(ReloadReply reply, Action<ReloadReply, Instant> response) => _loop.Post(now =>
    {
        LiveSettings.RecordReload(reply);
        response(reply, now);
    });

    /// <summary>Lets the node thread ping the service manager, if it expects pings.</summary>
    public void StartWatchdog(ServiceNotifier? manager)
    {
        if (manager is not null && manager.WatchdogPeriod > TimeSpan.Zero)
        {
            _loop.Post(_ => _loop.Add(new ServiceWatchdog(manager.Ping, manager.WatchdogPeriod)));
        }
    }

    /// <summary>
    /// Stops the node and frees its ports. Events that it has received are written to the snapshot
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

        // The peer that asked for a key change still gets its response.
        _host.KeyringWriter?.Finish();
        AnswerEvents();
        ClientServer?[] servers = [_host.Http, _rpc, _reloadServer];
        _loop.Post(_ => Array.ForEach(servers, static server => server?.StopServing()));

        using ManualResetEventSlim done = new(false);
        _loop.Post(_ =>
        {
            _tags.WarnOfUnsaved();
            _host.Leave.Shutdown(MonotonicClock.Now);
            _effects.ClosePorts();
            done.Set();
        });
        done.Wait();
        _host.KeyringWriter?.Finish();
        _snapshot?.Close(_loop, _log);
        _diskWorkers.ForEach(static worker => worker.Finish(DiskMillisecondsMax));
        if (_store is not null && !_store.Finish())
        {
            _log.Write(LogLevel.Err, "agent: The last user events have not been written to disk yet");
        }

        // The answer to a leave cannot wait for the handlers, because one of them may be waiting for it.
        _loop.Post(now =>
        {
            _host.Leave.AnswerClients(now);
            Array.ForEach(servers, static server => server?.Stop());
        });
        Instant flushEnd = MonotonicClock.Now + _rpcFlushTimeout;
        Array.ForEach(servers, server => server?.WaitClosed(flushEnd - MonotonicClock.Now));
    }

    /// <summary>Stops the node and everything else. Once.</summary>
    /// <param name="reaper">Null if the process does not adopt any.</param>
    /// <param name="end">When to stop waiting for other processes at the latest.</param>
    public void Shutdown(ZombieReaper? reaper, Instant end)
    {
        StopNode();
        ReportLeavingJobs();
        _loop.Stop();
        _joins.Dispose();
        _effects.Dispose();
        Handlers.Close();

        // The output of handlers is still read: otherwise one that prints while it cleans up dies of SIGPIPE.
        reaper?.EndOthers(() => Handlers.IsRunning, () => MonotonicClock.Now >= end);
        Handlers.Dispose();

        // Closed after the handlers, because their last results are written to it.
        _store?.Close();
        _log.Write(LogLevel.Info, "agent: shutdown complete");
    }

    // Tells the members how the jobs that asked for the leave have ended.
    private void ReportLeavingJobs()
    {
        using ManualResetEventSlim done = new(false);
        LastMessage? results = null;
        _loop.Post(now =>
        {
            results = _node.Jobs.EndLeaving(now);
            done.Set();
        });
        done.Wait();
        if (results is not null)
        {
            LastMessageSender.Send(results, _log);
        }
    }

    private void AnswerEvents()
    {
        // Not disposed, because a slow disk may set it after the timeout.
        ManualResetEventSlim done = new(false);
        _loop.Post(now => _host.Leave.CloseEvents(done.Set, now));
        if (!done.Wait(Limits.SnapshotCloseMillisecondsMax))
        {
            _log.Write(LogLevel.Err, "agent: The disk is too slow: the last user events may run without an answer");
        }
    }

    private HostSetup NewSetup(SerfOptions serfOptions, Keyring? keyring) =>
        new(serfOptions, _options.ToSwimOptions(_advertise, Bound.Port, keyring, _loop.Entropy), _effects)
        {
            Snapshot = _snapshot?.Log,
            Files = _store is null ? null : new FileDirectory(_options, _mailbox, () => Handlers.FirstNeeded),
        };

    private void OpenInvites(Keyring? keyring)
    {
        _host.Invites = InviteRegistry.Open(_options, () => LiveSettings.Protection, keyring, _host, _log);
        _effects.Intercept = keyring is null ? null : new InviteServer(_host.Invites, _mailbox).Intercept;
    }

    private void WatchInviter()
    {
        if (InviterWatch.Of(_options.Config, _node, ReloadRequests, _log) is { } inviter)
        {
            _loop.Add(inviter);
        }
    }

    private AgentState StateOf(AgentStore store)
    {
        StateDirectory directory = new(_options.Config.StorePath, ReportStateError);
        return new AgentState(directory, NewDiskRunner("kept"), _tags)
        {
            Cluster = ClusterFile.Open(_options.Config, _log),
            Exclusion = new ThreadExclusion(),
            Records = (directory, BootId.Read()),
            Clients = (Handlers.Loop.Clients, Handlers.Loop.Applications, store.Checkpoints),
        };
    }

    private HandlerRunner NewHandlers(ProgramHost host, Action<Action> runOnDisk)
    {
        ProgramCallbacks callbacks = new(host, runOnDisk, _notices);
        HandlerRunner handlers =
            new(callbacks) { Loop = { RpcAddress = _rpcPort.Address, Scheduler = { Gate = host.Gate } } };
        string path = _store is null ? "" : Path.GetFullPath(_options.Config.StorePath);
        handlers.Loop.Outputs = new OutputStore(
            _store is null ? "" : path + "/output", id => _loop.Post(now => host.Node.OnOutput(id, now)));
        if (_store is not null)
        {
            handlers.UseStore(_store.Checkpoints);
            handlers.Commands.UseDirectory(path + "/commands", _options.Get(Settings.NodeName), callbacks.Interrupted);
            _store.Events.Aged += handlers.RemoveOutputsBefore;
        }

        return handlers;
    }

    private void Serve(RpcServer server) => _loop.Post(_ =>
    {
        _loop.Add(server);
        server.Start();
    });

    private void ReviewProtection()
    {
        LiveSettings.Protection.WriteTo(_log);
        ProtectedNamesFile file = new(_options.Config, _log);
        SignerReview.OfStart(_options, file.Load())
            .ForEach(warning => _log.Write(LogLevel.Warn, "agent: " + warning));
        file.Save(_options);
    }

    // Files in the event store are written by its thread, after the events that they are about.
    private Action<Action> NewDiskQueue(string name)
    {
        if (_store is not null)
        {
            return _store.Run;
        }

        DiskWorker worker = new(name);
        _diskWorkers.Add(worker);
        return worker.Run;
    }

    private void ReportStateError(string error) =>
        _mailbox.PostAtOnce(now => _node.Health.RecordStateError(error, now), isLossy: true);

    private DiskRunner NewDiskRunner(string name)
    {
        Action<Action> schedule = NewDiskQueue(name);
        return (work, onCompleted) => schedule(() =>
        {
            string? error = work();
            _loop.Mailbox.PostAtOnce(now => onCompleted(error, now));
        });
    }
}
