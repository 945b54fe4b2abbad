using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Deploys.Kept;
using Serf.Hosts;
using Serf.Native.Node;
using Serf.Primitives;
using Serf.Rpc.Server;
using Serf.Swim;

namespace Serf.Native.Memory;

/// <summary>
/// One run of an agent with an event store, whose only handlers are its clients. World thread only.
/// </summary>
internal sealed class MemoryAgent : AgentHost, IMemoryProcess, IKeptHost
{
    private readonly MemoryWorld _world;
    private readonly ClientApi _api;
    private readonly TokenGuard _guard = new();
    private readonly List<(MemorySocket Socket, RpcSession Session)> _clients = [];

    private MemoryAgent(MemoryWorld world, MemoryHost host, MemoryStore store, NodeSettings settings)
        : base(host, SetupOf(host, settings), store, GateWithoutSigners(host))
    {
        (_world, Host, host.Process) = (world, host, this);
        Joins = new NodeJoins(Node, host, settings, Log);
        Handlers = new MemoryHandlers(this, store.Events.End);
        Outbox = new MemoryOutbox(host, Node);

        // A wait in the agent would outlast its caller, and the clock moves only while a caller waits.
        _api = new ClientApi(this) { RefusesJobWaits = true };
    }

    public MemoryHost Host { get; }

    public MemoryOutbox Outbox { get; }

    public override NodeJoins Joins { get; }

    public override MemoryHandlers Handlers { get; }

    public SwimNode Swim => Node.Swim;

    public override Instant NextDeadline =>
        Instant.Min(base.NextDeadline, Instant.Min(Handlers.NextDeadline, Outbox.NextDeadline));

    /// <inheritdoc cref="MemoryAgents.AreAwaited"/>
    public bool IsAwaited => _api.OpenEventCount > 0 || Handlers.IsAwaited || !Outbox.IsEmpty
        || _clients.Exists(static client => !client.Session.WantsInput || client.Session.AwaitsRecords);

    public static MemoryAgent On(MemoryWorld world, Machine machine, NodeSettings settings)
    {
        MemoryHost host = new(world, machine, machine.AgentAddress);
        return new MemoryAgent(world, host, new MemoryStore(host, settings.Name), settings);
    }

    public override void Start(Instant now)
    {
        (Machine machine, DiskRunner disk) = (Host.Machine, ((MemoryStore)Store!).Write);
        Node.KeepMembers(machine.Store, "members", disk, now);
        Open(new(machine.Store, disk, this) { Clients = (Handlers.Runs, Handlers.Applications, machine.Checkpoints) });
        Rules.Apply(new HandlerSettings([]) { RetryCount = Handlers.Scheduler.Retries.Count });
        base.Start(now);
    }

    public void UpdateTags(Instant now) => Node.BeginSetTags(Host.Machine.Tags, static (_, _, _) => { }, now);

    public void Accept(MemorySocket socket)
    {
        socket.Host = Host;
        _clients.Add((socket, new RpcSession(_api, socket, _guard)));
    }

    /// <inheritdoc cref="MemoryAgents.HaveBusyClient"/>
    public bool HasBusyClient() => Handlers.HasNewRun() || _clients.Exists(static client => client.Socket.IsBusy);

    public bool Knows(MemoryAgent other) =>
        Node.Members().Exists(member => member.Name == other.Node.Name && member.Status == MemberStatus.Alive);

    public override void Advance(Instant now)
    {
        Outbox.Advance(now);
        base.Advance(now);
        foreach ((MemorySocket socket, RpcSession session) in _clients.ToArray())
        {
            Serve(socket, session, now);
        }

        Handlers.Advance();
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

    public override void NameLost() => Invariant.Holds(false, "each machine has its own name and address");

    // Applications see only the tags of their nodes.
    void IKeptHost.SetTags(KeptTagList tags, Instant now)
    {
    }

    private static HostSetup SetupOf(MemoryHost host, NodeSettings settings) => new(
        settings.Cluster with { Tags = host.Machine.Tags },
        settings.Swim with { Name = settings.Name, AdvertiseAddress = host.Address },
        host)
    {
        Files = new MemoryFiles(host),
    };

    private static SignatureGate GateWithoutSigners(MemoryHost host) => new(
        static (_, _, _) => false, new UsedSignatures(FileContent.Missing, file: null, host.WallTime), file: null);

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
