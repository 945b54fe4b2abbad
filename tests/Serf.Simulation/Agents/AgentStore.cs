using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Deploys.Kept;
using Serf.Hosts;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Wire.Messages;

namespace Serf.Simulation.Agents;

/// <summary>The event store of a <see cref="SimAgent"/>, the files beside it, and the thread of their disk.</summary>
internal sealed class AgentStore : HostStore, IKeptHost
{
    private readonly SimAgent _agent;
    private readonly Lane _thread;

    public AgentStore(SimAgent agent, SimHost host)
        : base(Load(agent.Machine, host))
    {
        (_agent, Machine machine) = (agent, agent.Machine);
        _thread = Lane.ToDisk(machine.Cluster.World, host);
        Votes = new VoteStore(
            machine.Votes,
            machine.Votes.RunnerFor(host),
            () => agent.WallTime,
            () => agent.Now.Nanoseconds / 1_000_000,
            host);
    }

    public override VoteStore Votes { get; }

    /// <summary>How often the files were searched for the runs of an event.</summary>
    public int SearchCount { get; private set; }

    /// <inheritdoc cref="Lane.StalledTime"/>
    public TimeSpan StalledTime => _thread.StalledTime;

    /// <summary>The node exists now.</summary>
    public AgentState Open()
    {
        Machine machine = _agent.Machine;
        _agent.Host.Serf.KeepMembers(machine.StateFiles, Machine.MembersFile, WriteState, _agent.Now, machine.Place);
        return new AgentState(machine.StateFiles, WriteState, this)
        {
            Cluster = SimCluster.Id,
            Records = (new RecordDisk(machine), $"boot {machine.Slot}.{machine.Boot}"),
        };
    }

    /// <summary>The agent ends in order.</summary>
    public void Finish()
    {
        _thread.Drain();
        _ = Events.Sync();
    }

    /// <inheritdoc cref="Lane.Stall"/>
    public void Stall(TimeSpan time) => _thread.Stall(time);

    public override void Run(StoreWork work) => _thread.Post(() =>
    {
        Action<Instant>? reply = work(Events, _agent.WallTime);
        Events.Verify();
        if (reply is not null)
        {
            _agent.Post(reply);
        }
    });

    public override void FindRuns(EventId id, Action<UserEvent?, List<HandlerResult>> found)
    {
        SearchCount++;
        base.FindRuns(id, found);
    }

    void IKeptHost.SetTags(KeptTagList list, Instant now)
    {
        Tags tags = list.ToTags();
        if (tags.IsSameAs(_agent.KeptTags))
        {
            return;
        }

        _agent.KeptTags = tags;
        _agent.Note($"has the tags {string.Join(' ', tags.Entries.ToArray())}");
        _agent.Machine.Cluster.Tell(observer => observer.OnKeptTags(_agent));
    }

    private static EventStore Load(Machine machine, SimHost host) => StoreLoader.Open(
        machine.Store!,
        new() { Node = host.Name, IsDefault = machine.HasDefaultStore, AgeMax = machine.StoreAge, SizeMax = machine.StoreSize },
        host);

    private void WriteState(Func<string?> work, Action<string?, Instant> onCompleted) => Run(() =>
    {
        string? error = _agent.Machine.WriteState(_agent.Machine.Store!.IsFull, work);
        _agent.Post(now => onCompleted(error, now));
    });
}
