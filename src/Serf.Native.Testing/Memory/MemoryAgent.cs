using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Native.Front;
using Serf.Native.Node;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Server;
using Serf.Swim;
using Serf.Wire.Messages;

namespace Serf.Native.Memory;

/// <summary>
/// One run of an agent with an event store, whose only handlers are its clients. It connects the core's node, store,
/// scheduler and RPC sessions as the program does. World thread only.
/// </summary>
internal sealed class MemoryAgent : IMemoryProcess, ISerfEffects
{
    private readonly MemoryWorld _world;
    private readonly MemoryStore _store;
    private readonly NodeJoins _joins;
    private readonly MemoryHandlers _handlers;
    private readonly MemoryApi _api;
    private readonly TokenGuard _guard = new();
    private readonly List<(MemorySocket Socket, RpcSession Session)> _clients = [];
    private readonly SerfNode _node;

    public MemoryAgent(MemoryWorld world, Machine machine, NodeSettings settings)
    {
        _world = world;
        Host = new MemoryHost(world, machine, machine.AgentAddress, this);
        _store = new MemoryStore(Host, settings.Name);
        Span<byte> seed = stackalloc byte[8];
        world.Fill(seed);
        _node = new SerfNode(
            settings.Cluster with { Tags = Tags.Empty },
            settings.Swim with { Name = settings.Name, AdvertiseAddress = Host.Address },
            this,
            Host,
            BinaryPrimitives.ReadUInt64LittleEndian(seed),
            store: (_store.Events, _store));
        _joins = new NodeJoins(_node, Host, settings, Log);
        _handlers = new MemoryHandlers(Host, _node, _store);
        _api = new MemoryApi(Host, _node, _handlers);
    }

    public MemoryHost Host { get; }

    public SwimNode Swim => _node.Swim;

    // A test cluster has no log.
    public ILog Log { get; } = new HookQueue(new ClusterHooks());

    public Instant NextDeadline =>
        Instant.Min(Instant.Min(_node.NextDeadline, _joins.NextDeadline), _handlers.NextDeadline);

    /// <inheritdoc cref="MemoryAgents.AreAwaited"/>
    public bool IsAwaited =>
        _api.IsAwaited || _handlers.IsAwaited || _clients.Exists(static client => !client.Session.WantsInput);

    IEntropy ISerfEffects.Entropy => _world;

    long ISerfEffects.WallTime => Host.WallTime;

    IHandlerResultStore? ISerfEffects.Runs => _handlers.Link.Results;

    public void Start(Instant now)
    {
        _node.KeepMembers(Host.Machine.Store, "members", _store.Write, now);
        _handlers.SetClientRules([]);
        _node.Start(now);
        _joins.Start(now);
    }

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
        _node.Advance(now);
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

        _clients.ForEach(static client => client.Socket.Close());
    }

    void ISerfEffects.Deliver(SerfEvent serfEvent) => _handlers.Link.Deliver(serfEvent);

    void ISerfEffects.JobEnded(HistoryEntry done) => _handlers.Link.Results.OnJobEnded(done.Id);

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
