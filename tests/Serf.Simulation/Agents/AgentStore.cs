using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Deploys.Kept;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Wire.Messages;

namespace Serf.Simulation.Agents;

/// <summary>The event store of a <see cref="SimAgent"/>, the files beside it, and the thread of their disk.</summary>
internal sealed class AgentStore : IKeptHost, IStoreRunner, IStoredResults
{
    private readonly SimAgent _agent;
    private readonly Lane _thread;

    public AgentStore(SimAgent agent, SimHost host)
    {
        (_agent, Machine machine) = (agent, agent.Machine);
        _thread = Lane.ToDisk(machine.Cluster.World, host);
        StoreOptions options = new()
        {
            Node = host.Name, IsDefault = machine.HasDefaultStore, AgeMax = machine.StoreAge, SizeMax = machine.StoreSize,
        };
        Events = StoreLoader.Open(machine.Store!, options, host);
        Votes = new VoteStore(
            machine.Votes,
            machine.Votes.RunnerFor(host),
            () => agent.WallTime,
            () => agent.Now.Nanoseconds / 1_000_000,
            host);
    }

    public EventStore Events { get; }

    public VoteStore Votes { get; }

    /// <summary>How often the files were searched for the runs of an event.</summary>
    public int SearchCount { get; private set; }

    /// <inheritdoc cref="Lane.StalledTime"/>
    public TimeSpan StalledTime => _thread.StalledTime;

    /// <summary>The node and the handlers exist now.</summary>
    public void Start()
    {
        Machine machine = _agent.Machine;
        Events.Synced = () => _agent.Handlers.Do(static scheduler => scheduler.Checkpoints.OnStoreSynced());
        Events.FirstNeeded = () => _agent.Handlers.FirstNeeded;
        _agent.Host.Serf.KeepMembers(machine.StateFiles, Machine.MembersFile, WriteState, _agent.Now, machine.Place);
        _agent.Host.Serf.Deploys.Link!.OpenRecords(
            new RecordDisk(machine), $"boot {machine.Slot}.{machine.Boot}", _agent.Host);
        _agent.Host.Serf.Deploys.Kept.Cluster = SimCluster.Id;
        _agent.Host.Serf.Deploys.Kept.Open(machine.StateFiles, WriteState, this, _agent.Now);
        machine.RecordedCommands.FindAll(static run => !run.Invocation.IsCheck).ForEach(
            run => Add(run.Event.Id, RunResults.OfInterruptedCommand(run.Handler, _agent.WallTime)));
        machine.RecordedCommands.Clear();
    }

    /// <summary>The agent ends in order.</summary>
    public void Finish()
    {
        _thread.Drain();
        _ = Events.Sync();
    }

    /// <inheritdoc cref="Lane.Stall"/>
    public void Stall(TimeSpan time) => _thread.Stall(time);

    public void Run(StoreWork work) => _thread.Post(() =>
    {
        Action<Instant>? reply = work(Events, _agent.WallTime);
        Events.Verify();
        if (reply is not null)
        {
            _agent.Post(reply);
        }
    });

    /// <summary>Does work on the disk's thread, when the events so far are synced.</summary>
    public void RunSynced(Action work) => _thread.Post(() =>
    {
        _ = Events.Sync();
        work();
    });

    public void FindRuns(EventId id, Action<UserEvent?, List<HandlerResult>> found) => Run((store, _) =>
    {
        SearchCount++;
        List<HandlerResult> results = [];
        UserEvent? userEvent = store.Find(id, results);
        return _ => found(userEvent, results);
    });

    public void FindVersions(EventVersions versions, Action done) => Run((store, _) =>
    {
        versions.RunHere = store.FindNewerRun(versions.Retried, versions.Add);
        return _ => done();
    });

    // On a full disk the result is lost.
    public void Add(EventId id, HandlerResult result) => _thread.Post(() =>
    {
        using ByteBuffer record = new();
        AuxiliaryRecords.Write(id, result, record);
        _ = Events.AddNotes(record.Written.ToArray());
    });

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

    private void WriteState(Func<string?> work, Action<string?, Instant> onCompleted) => RunSynced(() =>
    {
        string? error = _agent.Machine.WriteState(_agent.Machine.Store!.IsFull, work);
        _agent.Post(now => onCompleted(error, now));
    });
}
