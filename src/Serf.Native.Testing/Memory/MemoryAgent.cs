using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Kept;
using Serf.Hosts;
using Serf.Native.Front;
using Serf.Native.Node;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Server;
using Serf.Swim;

namespace Serf.Native.Memory;

/// <summary>
/// One run of an agent with an event store, whose only handlers are its clients. It connects the core's node, store,
/// scheduler and RPC sessions as the program does. World thread only.
/// </summary>
internal sealed class MemoryAgent : IMemoryProcess, IOnceHost, IResultHost, IKeptHost
{
    private readonly MemoryWorld _world;
    private readonly MemoryStore _store;
    private readonly NodeJoins _joins;
    private readonly MemoryHandlers _handlers;
    private readonly MemoryApi _api;
    private readonly TokenGuard _guard = new();
    private readonly List<(MemorySocket Socket, RpcSession Session)> _clients = [];
    private readonly SerfNode _node;
    private readonly EventLossWatch _losses;

    public MemoryAgent(MemoryWorld world, Machine machine, NodeSettings settings)
    {
        _world = world;
        Host = new MemoryHost(world, machine, machine.AgentAddress, this);
        _store = new MemoryStore(Host, settings.Name);
        Span<byte> seed = stackalloc byte[8];
        world.Fill(seed);
        _node = new SerfNode(
            settings.Cluster with { Tags = machine.Tags },
            settings.Swim with { Name = settings.Name, AdvertiseAddress = Host.Address },
            this,
            Host,
            BinaryPrimitives.ReadUInt64LittleEndian(seed),
            store: (_store.Events, _store));
        _joins = new NodeJoins(_node, Host, settings, Log);
        _handlers = new MemoryHandlers(Host, _node, _store);
        _api = new MemoryApi(Host, _node, _handlers);
        _losses = new EventLossWatch(_node, _ => _handlers.Applications.RecordLoss());
        Outbox = new MemoryOutbox(Host, _node);
    }

    public MemoryHost Host { get; }

    public MemoryOutbox Outbox { get; }

    public SwimNode Swim => _node.Swim;

    // A test cluster has no log.
    public ILog Log { get; } = new HookQueue(new ClusterHooks());

    public Instant NextDeadline => Instant.Min(
        Instant.Min(_node.NextDeadline, _joins.NextDeadline), Instant.Min(_handlers.NextDeadline, Outbox.NextDeadline));

    /// <inheritdoc cref="MemoryAgents.AreAwaited"/>
    public bool IsAwaited => _api.IsAwaited || _handlers.IsAwaited || !Outbox.IsEmpty
        || _clients.Exists(static client => !client.Session.WantsInput);

    IEntropy ISerfEffects.Entropy => _world;

    long ISerfEffects.WallTime => Host.WallTime;

    IFileHost? ISerfEffects.FileHost => field ??= new MemoryFiles(Host);

    IHandlerResultStore? IResultHost.Runs => _handlers.Link.Results;

    public void Start(Instant now)
    {
        _node.KeepMembers(Host.Machine.Store, "members", _store.Write, now);
        _node.Deploys.Kept.Open(Host.Machine.Store, _store.Write, this, now);
        _handlers.SetClientRules([]);
        _node.Start(now);
        _joins.Start(now);
    }

    public void UpdateTags(Instant now) => _node.BeginSetTags(Host.Machine.Tags, static (_, _, _) => { }, now);

    public void Accept(MemorySocket socket)
    {
        socket.Host = Host;
        _clients.Add((socket, new RpcSession(_api, socket, _guard)));
    }

    /// <inheritdoc cref="MemoryAgents.HaveBusyClient"/>
    public bool HasBusyClient() => _handlers.HasNewRun() || _clients.Exists(static client => client.Socket.IsBusy);

    public bool Knows(MemoryAgent other) =>
        _node.Members().Exists(member => member.Name == other._node.Name && member.Status == MemberStatus.Alive);

    public void Advance(Instant now)
    {
        _joins.Advance(now);
        Outbox.Advance(now);
        _node.Advance(now);
        _losses.Advance(now);
        foreach ((MemorySocket socket, RpcSession session) in _clients.ToArray())
        {
            Serve(socket, session, now);
        }

        _handlers.Advance();
    }

    public void OnEnded(ClusterException? failure)
    {
        _world.Agents.Remove(this);
        if (failure is not null)
        {
            Host.Machine.Front!.Feed.Fail(failure);
        }

        Outbox.Close();
        _clients.ForEach(static client => client.Socket.Close());
    }

    void ISerfEffects.Deliver(SerfEvent serfEvent)
    {
        _losses.Advance(Host.Now);
        _handlers.Link.Deliver(serfEvent);
    }

    void ISerfEffects.Merging(UserEvent userEvent) => _handlers.Link.Merging(userEvent);

    // Applications see only the tags of their nodes.
    void IKeptHost.SetTags(KeptTagList tags, Instant now)
    {
    }

    void ISerfEffects.JobEnded(JobCompletion completion, bool isAgain) =>
        _handlers.Link.Results.OnJobEnded(completion.Id);

    void ISerfEffects.MemberChanged(SerfEventKind kind, MemberInfo member) => _joins.OnMemberChanged(kind);

    void ISerfEffects.SeedsWanted() => _joins.JoinSeeds();

    void ISerfEffects.JoinUnanswered(string error) => _joins.RecordUnanswered(error);

    void ISerfEffects.NameLost() => Invariant.Holds(false, "each machine has its own name and address");

    private void Serve(MemorySocket socket, RpcSession session, Instant now)
    {
        session.Advance(now);
        while (session.WantsInput)
        {
            byte[]? requests = socket.TakeRequests();
            if (requests is null)
            {
                _clients.Remove((socket, session));
                session.Closed();
            }
            else if (requests.Length == 0)
            {
                return;
            }
            else
            {
                session.Receive(requests, now);
            }
        }
    }
}
