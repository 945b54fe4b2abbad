using System;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Once;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Cluster.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Simulation.Jobs;

/// <summary>One life of an agent in a world of the work queue: its node, its event store, and how it ends.</summary>
internal sealed class JobAgent : ISimAgent, IStoreRunner, IPacketSink
{
    private static readonly TimeSpan _diskTime = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan _diskStall = TimeSpan.FromMilliseconds(700);

    private readonly SimWorld _world;
    private readonly JobWorld _jobWorld;
    private readonly bool _expectsPeers;
    private readonly JobLane _disk;
    private readonly JobLane _replies;
    private readonly JobHandlers? _handlers;
    private EventStore? _store;

    public JobAgent(SimWorld world, JobWorld jobWorld, JobMachine machine, bool expectsPeers)
    {
        (_world, _jobWorld, Machine, _expectsPeers, StartedAt) = (world, jobWorld, machine, expectsPeers, world.Now);
        NodeAddress address = NodeAddress.FromIPv4(0x0A000001 + (uint)machine.Slot, 7946);
        Host = new SimHost(world, machine.Slot, address, Tags.Empty, world.Random.Seed(), machine.Snapshot, agent: this);
        Record.NoteStart(Host, machine.Release, hasStore: machine.Disk is not null);
        _disk = new JobLane(world, Host, _diskTime, _diskStall);
        _replies = new JobLane(world, Host, _diskTime / 4, _diskTime);
        _handlers = machine.HasHandlers ? new JobHandlers(world, jobWorld, this, _store!) : null;
    }

    public JobMachine Machine { get; }

    public SimHost Host { get; }

    public VoteStore? Votes { get; private set; }

    public long WallTime => SimStore.TimeOf(_world.Now);

    public Instant StartedAt { get; }

    /// <summary>It has got its signal.</summary>
    public bool IsEnding { get; private set; }

    /// <summary>The handlers have a job or wait for one.</summary>
    public bool IsBusy => _handlers?.IsBusy == true;

    /// <summary>Gets each packet that the node sends; null for nobody.</summary>
    public Action<byte[]>? PacketSent { get; set; }

    private JobRecorder Record => _jobWorld.Record;

    public override string ToString() => Machine.ToString();

    public void Note(string text) => _world.Log?.Invoke(Host, LogLevel.Debug, $"simulation: {text}");

    /// <inheritdoc cref="JobRecorder.Send"/>
    public SimJob Send(SimJob? twin = null)
    {
        SimJob job = Record.Send(Host, coalesce: _world.Random.Below(2) == 0, twin);
        Note($"sends {job}");
        return job;
    }

    public void Reload() => Host.Enter(() => _handlers!.Configure());

    public void Freeze(TimeSpan time)
    {
        Note($"is frozen for {time.TotalSeconds:F3}s");
        Host.Pause();
        Record.NoteFreeze(Host, _world.Now + time);
        _world.Schedule(time, Host.Resume);
    }

    /// <summary>Ends as the agent does after a signal.</summary>
    /// <param name="ended">Runs when the process is gone.</param>
    public void End(bool leaves, Action ended)
    {
        Note(leaves ? "is about to leave" : "is about to stop");
        IsEnding = true;
        Record.NoteSignal(Host);
        Instant since = _world.Now;
        TimeSpan limit = TimeSpan.FromMilliseconds(Limits.StoredHandlerEndMillisecondsMax);
        _handlers?.LeaveStored();
        Host.Enter(() => Host.Serf.FinishJobs(limit, _ => _world.Schedule(TimeSpan.Zero, () => Host.Enter(Finished)), _world.Now));

        void Finished()
        {
            Host.Require(_jobWorld.Checker.End(Host, since));
            if (leaves)
            {
                Host.Leave(() => Stop(ended));
            }
            else
            {
                _world.Schedule(TimeSpan.Zero, () => Stop(ended));
            }
        }
    }

    public void Kill(bool isPowerLost)
    {
        Note(isPowerLost ? "loses power" : "is killed");
        Record.NoteEnd(Host, isKilled: true);
        Remove(isSilent: isPowerLost);
        Machine.Snapshot?.Crash(isPowerLost);
        if (isPowerLost)
        {
            Machine.Disk?.LosePower();
            Machine.Processes.LosePower();
            Machine.Checkpoints.LosePower();
        }
    }

    public void Run(StoreWork work) => _disk.Post(() =>
    {
        if (work(_store!, WallTime) is { } reply)
        {
            _replies.Post(() => reply(_world.Now));
        }
    });

    SerfOptions ISimAgent.Adjust(SerfOptions options) => options with
    {
        ExpectsPeers = _expectsPeers,
        Release = Machine.Release,
    };

    (EventStore Store, IStoreRunner Runner)? ISimAgent.OpenStore(SimHost host)
    {
        if (Machine.Disk is null)
        {
            return null;
        }

        _store = StoreLoader.Open(Machine.Disk, new StoreOptions { Node = host.Name }, host);
        Votes = new VoteStore(Machine.VoteFile, WriteVotes, () => WallTime, () => _world.Now.Nanoseconds / 1_000_000, host);
        return (_store, this);
    }

    void ISimAgent.Take(UserEvent userEvent, bool isMerging)
    {
        if (_world.Log is not null)
        {
            Note($"gets {Record.Find(userEvent)} as {userEvent.Id} at {userEvent.Position}");
        }

        Record.NoteEvent(Host, userEvent);
        _jobWorld.NoteWork();
        _handlers?.Take(userEvent, isMerging);
    }

    void ISimAgent.NoteMark(HistoryEntry done)
    {
        Record.NoteJobEnded(Host, done);
        Note($"knows that {Record.Find(done.Id)} is done as {done.Id}");
    }

    void ISimAgent.NotePacket(ReadOnlySpan<byte> packet)
    {
        PacketSent?.Invoke(packet.ToArray());
        if (_jobWorld.IsAtRest || _world.Log is not null)
        {
            new PacketReader([]).Read(packet, this);
        }
    }

    void IPacketSink.Accept(MessageType type, ReadOnlySpan<byte> body)
    {
        if (type == MessageType.User && JobMessage.Read((SerfMessageType)body[0], body[1..], out _) is { } message)
        {
            Note(message switch
            {
                LeaseRequest question => $"asks {question.Token:x} {question.Kind} {question.Count}: "
                    + string.Join(", ", question.Ids.Select(id => Record.Find(id))),
                LeaseResponse answer => $"answers {answer.Token:x}: {string.Join(", ", answer.Jobs.Select(one => one.State))}",
                JobUpdates news => "tells " + string.Join(", ", news.Updates.Select(
                    one => $"{Record.Find(one.Id)} {one.Completion?.OutcomeText} {one.State?.Turn} {one.State?.Phase}")),
                _ => $"sends {message.Type}",
            });
            Host.Require(_jobWorld.IsAtRest && message is not (JobHello or StreamedMessage { Inner: JobHello }) ? $"it sends {message.Type} at rest" : null);
        }
    }

    void IPacketSink.Reject(PacketError fault, int detail, ReadOnlySpan<byte> part) => Host.Require($"it sends a packet with {fault}");

    private void WriteVotes(byte[] bytes, bool replaces, Action<string?> ended) => Run((_, _) =>
    {
        string? fault = Machine.Disk!.IsFull ? "no space left on device" : null;
        Machine.VoteFile = fault is not null ? Machine.VoteFile : replaces ? bytes : [.. Machine.VoteFile, .. bytes];
        return _ => ended(fault);
    });

    private void Stop(Action ended)
    {
        if (Host.IsStopped)
        {
            return;
        }

        Note("has ended");
        Record.NoteEnd(Host, isKilled: false);
        Host.Serf.Shutdown(_world.Now);
        Machine.Snapshot?.Finish();
        _handlers?.Finish();
        _disk.Drain();
        _ = _store?.Sync();
        Remove(isSilent: _world.Random.Below(2) == 0);
        ended();
    }

    private void Remove(bool isSilent)
    {
        _world.Remove(Host, isSilent);
        Machine.Agent = null;
    }
}
