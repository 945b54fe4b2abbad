using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Once;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Jobs;
using Serf.Wire.Messages;

namespace Serf.Simulation.Commands;

/// <summary>One life of an agent that runs commands: its node, its disk thread, and its results.</summary>
internal sealed class CommandAgent : ISimAgent, IStoreRunner, IHandlerResultStore, ISignatureFile
{
    private static readonly TimeSpan _diskTime = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan _diskStall = TimeSpan.FromMilliseconds(700);

    private readonly CommandCluster _cluster;
    private readonly JobLane _diskThread;
    private readonly JobLane _replies;
    private EventStore? _store;
    private byte[] _signatures;
    private long _addedCount;

    public CommandAgent(CommandCluster cluster, CommandMachine machine)
    {
        (_cluster, Machine, _signatures) = (cluster, machine, machine.Signatures);
        StartedAt = WallTime;
        Gate = new(SentCommand.Verify, new(_signatures, this, WallTime), this)
        {
            Signers = new([]) { OfCommands = machine.AllowsCommands ? [new("anna", new(SentCommand.Key))] : [] },
        };
        Outputs = new CommandOutputs(cluster, this);
        Host = new SimHost(World, machine.Slot, machine.Address, Tags.Empty, World.Random.Seed(), agent: this);
        _diskThread = new JobLane(World, Host, _diskTime, _diskStall);
        _replies = new JobLane(World, Host, _diskTime / 4, _diskTime);
        Handlers = new CommandHandlers(cluster, this, _store!);
    }

    public CommandMachine Machine { get; }

    public SimHost Host { get; }

    /// <summary>By its own clock.</summary>
    public long StartedAt { get; }

    public SignatureGate Gate { get; }

    public CommandHandlers Handlers { get; }

    public CommandOutputs Outputs { get; }

    /// <summary>The commands whose senders were told that the event store is full.</summary>
    public HashSet<EventId> Refused { get; } = [];

    /// <summary>A client has followed an event here.</summary>
    public bool IsFollowing { get; set; }

    public long WallTime => SimStore.TimeOf(World.Now) + Machine.Skew;

    public long SavedCount { get; private set; }

    VoteStore? ISimAgent.Votes => null;

    IHandlerResultStore ISimAgent.Runs => this;

    IOutputStore ISimAgent.Outputs => Outputs;

    private SimWorld World => _cluster.World;

    public void Note(string text) => World.Log?.Invoke(Host, LogLevel.Debug, $"simulation: {text}");

    /// <summary>Does work on the node's thread.</summary>
    public void Post(Action work) => _replies.Post(work);

    /// <param name="sent">Is not called if the node refuses the event, or ends first.</param>
    public void Send(ByteString wireName, byte[] payload, Action<EventId> sent) => Host.Enter(() => Host.Serf.SendUserEvent(
        wireName.Span, payload, coalesce: false, lifetime: 0,
        (id, rejection) => _cluster.After(0, () => (rejection is null ? sent : null)?.Invoke(id)),
        World.Now));

    /// <param name="isOrderly">The agent has got a signal.</param>
    public void End(bool isOrderly, bool isPowerLost)
    {
        Note(isOrderly ? "stops" : isPowerLost ? "loses power" : "is killed");
        if (isOrderly)
        {
            Host.Serf.Shutdown(World.Now);
            Handlers.Finish();
            _diskThread.Drain();
            _ = _store!.Sync();
        }

        World.Remove(Host, isSilent: isPowerLost);
        Machine.Agent = null;
        Outputs.Close(isPowerLost);
        if (isPowerLost)
        {
            Machine.Store.LosePower();
            Machine.Checkpoints.LosePower();
        }
    }

    public void Run(StoreWork work) => _diskThread.Post(() =>
    {
        if (work(_store!, WallTime) is { } reply)
        {
            Post(() => reply(World.Now));
        }
    });

    // In half of the cases the disk thread is too busy to save a signature by itself.
    long ISignatureFile.Add(ReadOnlySpan<byte> bytes, bool replaces)
    {
        _signatures = replaces ? [.. bytes] : [.. _signatures, .. bytes];
        _cluster.After(World.Random.Below(2) * World.Random.Between(0, 5), () => Host.Enter(() => Gate.Save()));
        return ++_addedCount;
    }

    string? ISignatureFile.Save()
    {
        if (Machine.IsSignatureFileFull)
        {
            return "no space left on device";
        }

        (Machine.Signatures, SavedCount) = (_signatures, _addedCount);
        return null;
    }

    void IHandlerResultStore.Stop(EventId id, Signature signature)
    {
        if (!Machine.IsOld && Gate.AdmitStop(id, signature) is { Signer: { } signer })
        {
            Handlers.Stop(id, signer.Name);
        }
    }

    void IHandlerResultStore.Retry(EventId id, RetryRequest retry, Action<EventReport> found) => Report(id, found);

    void IHandlerResultStore.Probe(EventId probe, Action<EventReport> found) => Report(probe, found);

    public void Report(EventId id, Action<EventReport> found)
    {
        RunRecord record = Machine.RecordOf(id);
        bool isCommand = record.Event?.Command is not null;
        if (isCommand && !Machine.IsOld && record is { Event.IsForThisNode: true, Results: [] } && record.Receiver != this)
        {
            record.Results.Add(new("", 1, RunOutcome.Interrupted.Failure!, default, 0, [], IsOver: true));
            record.Ends.Add(record.Starts.Count == 0 ? 0 : record.Size!.Value);
        }

        RunState state = record.Event is null ? RunState.Unknown
            : !record.Event.IsForThisNode || (isCommand && Machine.IsOld) ? RunState.NoHandler
            : record.Results is [.., { IsOver: true }] ? RunState.Ended
            : RunState.Waiting;
        found(new EventReport(state, [.. record.Results], KeepsEvents: true) { Target = record.Event?.Target, Command = record.Event?.Command });
    }

    SerfOptions ISimAgent.Adjust(SerfOptions options) => Machine.IsOld ? options with { Release = Releases.V1_12 } : options;

    (EventStore Store, IStoreRunner Runner)? ISimAgent.OpenStore(SimHost host) =>
        (_store = StoreLoader.Open(Machine.Store, new StoreOptions { Node = host.Name }, host), this);

    void ISimAgent.Take(UserEvent userEvent, bool isMerging)
    {
        RunRecord record = Machine.RecordOf(userEvent.Id);
        Host.Require(userEvent.Command is not null && Machine.Started.Contains(_cluster.Find(userEvent)?.Number ?? -1)
            && record.Printed.Count > 0 ? "it has lost the event of a command that has run" : null);
        (record.Event, record.Receiver) = (userEvent, this);
        Handlers.Take(userEvent);
        Post(() => Host.Serf.OnResultsChanged(userEvent.Id, World.Now));
    }

    void ISimAgent.NoteRefusal(UserEvent command)
    {
        _cluster.See("event store full");
        Host.Require(Machine.RecordOf(command.Id).Receiver == this ? $"it refuses {command.Id}, which it has stored before" : null);
        Refused.Add(command.Id);
    }

    void ISimAgent.NoteMark(HistoryEntry done)
    {
    }

    void ISimAgent.NotePacket(ReadOnlySpan<byte> packet) => _cluster.PacketCount++;
}
