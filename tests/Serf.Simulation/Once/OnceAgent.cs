using System;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Once;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Wire.Messages;

namespace Serf.Simulation.Once;

/// <summary>One life of an agent that stores only its votes. It knows no member at its start.</summary>
internal sealed class OnceAgent : ISimAgent
{
    private readonly OnceCluster _cluster;
    private readonly OnceMachine _machine;
    private byte[] _unsynced = [];

    public OnceAgent(OnceCluster cluster, OnceMachine machine)
    {
        (_cluster, _machine) = (cluster, machine);
        Host = new SimHost(World, machine.Slot, machine.Address, Tags.Empty, World.Random.Seed(), agent: this);
    }

    public SimHost Host { get; }

    public VoteStore? Votes { get; private set; }

    public long WallTime => SimStore.TimeOf(World.Now) + (long)(_machine.ClockOffsetSeconds * 1000);

    private SimWorld World => _cluster.World;

    public void Enter(Action<SerfNode> work) => Host.Enter(() => work(Host.Serf));

    public void Freeze(double seconds)
    {
        Host.Pause();
        _cluster.After(seconds, Host.Resume);
    }

    /// <summary>Any part of an append that was not synced stays in the file.</summary>
    public void TearWrite() =>
        _machine.File = [.. _machine.File, .. _unsynced[..World.Random.Below(_unsynced.Length + 1)]];

    SerfOptions ISimAgent.Adjust(SerfOptions options)
    {
        return options with
        {
            Release = _machine.Kind switch
            {
                OnceMachineKind.EarlierRelease => Releases.V1_1,
                OnceMachineKind.LegacyVoter => Releases.V1_12,
                _ => options.Release,
            },
            ExpectsPeers = _cluster.Machines.Count > 1,
            ReconnectTimeout = _machine.ReapTime,
        };
    }

    (EventStore Store, IStoreRunner Runner)? ISimAgent.OpenStore(SimHost host)
    {
        Votes = _machine.HasStore
            ? new VoteStore(_machine.File, Write, () => WallTime, () => World.Now.Nanoseconds / 1_000_000, host)
            : null;
        return null;
    }

    void ISimAgent.Take(UserEvent userEvent, bool isMerging)
    {
    }

    void ISimAgent.NoteMark(HistoryEntry done)
    {
    }

    void ISimAgent.NotePacket(ReadOnlySpan<byte> packet) => _cluster.PacketCount++;

    private void Write(byte[] bytes, bool replaces, Action<string?> ended)
    {
        _unsynced = replaces ? [] : bytes;
        _cluster.After(World.Random.Between(0.0001, _machine.DiskSecondsMax), () => Host.Enter(() =>
        {
            string? fault = _machine.DiskFault;
            if (fault is not null)
            {
                TearWrite();
            }
            else if (_machine.DiskLies)
            {
                _cluster.After(1, () => Host.Enter(Store));
            }
            else
            {
                Store();
            }

            _unsynced = [];
            ended(fault);
        }));

        void Store() => _machine.File = replaces ? bytes : [.. _machine.File, .. bytes];
    }
}
