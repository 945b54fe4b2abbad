using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Once;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Swim.PushPull;
using Serf.Wire.Crypto;

namespace Serf.Simulation.Once;

internal enum OnceMachineKind
{
    Voter,
    WithoutStore,

    /// <summary>It does not know <c>serf once</c>.</summary>
    EarlierRelease,

    /// <summary>It votes, but knows no agreed set of voters.</summary>
    LegacyVoter,
}

/// <summary>A machine with a disk and a clock. They outlast its processes.</summary>
internal sealed class OnceMachine(OnceNetwork network, int number, OnceMachineKind kind)
{
    /// <summary>Takes effect at the next start.</summary>
    public OnceMachineKind Kind { get; set; } = kind;

    public bool HasStore => Kind is OnceMachineKind.Voter or OnceMachineKind.LegacyVoter;

    public VoterSet? Set => Process?.Votes?.Set;

    public string Name { get; } = $"n{number}";

    public NodeAddress Address { get; } = NodeAddress.FromIPv4(0x0A000001 + (uint)number, 7946);

    /// <summary>Only machines on the same side of a cut reach each other.</summary>
    public int Side { get; set; }

    /// <summary>The file of votes, as a power failure would leave it.</summary>
    public byte[] File { get; set; } = [];

    /// <summary>Why each write fails; null if none does.</summary>
    public string? DiskFault { get; set; }

    /// <summary>The disk reports a write as synced a second before it is.</summary>
    public bool DiskLies { get; set; }

    public double DiskSecondsMax { get; set; } = 0.005;

    public double ClockOffsetSeconds { get; set; }

    /// <summary>After this time the node reaps a failed member.</summary>
    public TimeSpan ReapTime { get; set; } = new SerfOptions().ReconnectTimeout;

    public OnceProcess? Process { get; private set; }

    public void Start()
    {
        if (Process is null)
        {
            Process = new OnceProcess(network, this);
            Process.Enter(node => node.Start(network.Now));
        }
    }

    public void Join(IEnumerable<OnceMachine> others)
    {
        JoinTarget[] targets =
            [.. others.Where(other => other != this).Select(other => new JoinTarget(other.Name, other.Address, null))];
        Process?.Enter(node => node.BeginJoin(targets, ignoreOld: true, (_, _, _) => { }, network.Now));
    }

    /// <summary>The power fails.</summary>
    public void Kill()
    {
        Process?.TearWrite();
        Process = null;
    }

    public void Leave() => Process?.Enter(node => node.BeginLeave((_, _, _) => Kill(), network.Now));

    public static OnceParameters OrderOf(string key, int of = 0) =>
        new(ByteString.FromText(key), of, TimeSpan.FromHours(1), TimeSpan.FromSeconds(15))
        {
            ReportsRun = true,
            NameSize = Math.Max(key.IndexOf('@', StringComparison.Ordinal), 0),
        };

    /// <returns>A list that gets the error or null, when the reset has ended.</returns>
    public List<string?> ResetVoters()
    {
        List<string?> errors = [];
        Process?.Enter(node => node.BeginVoterReset((error, _) => errors.Add(error), network.Now));
        return errors;
    }

    public void Report(string key, OnceResult won, OnceRunState news) =>
        Process?.Enter(node => node.ReportOnceRun(OrderOf(key), won.Ticket!.Value, news, "", () => true, network.Now));

    /// <returns>A list that gets the result, unless the process ends or refuses the call.</returns>
    public List<OnceResult> Call(string key, int of = 0, Action<OnceResult>? ended = null, Func<bool>? waits = null)
    {
        List<OnceResult> results = [];
        OnceParameters order = OrderOf(key, of);
        Process?.Enter(node => node.BeginOnce(order, new OnceClient(waits ?? (() => true), End), network.Now));
        return results;

        void End(OnceResult result)
        {
            results.Add(result);
            ended?.Invoke(result);
        }
    }
}

/// <summary>One life of an agent. It has no snapshot, and knows no member at its start.</summary>
internal sealed class OnceProcess : ISerfEffects, ISwimEffects, ILog
{
    private const double StreamSeconds = 0.002;

    private readonly OnceNetwork _network;
    private readonly OnceMachine _machine;
    private readonly Dictionary<StreamId, (OnceProcess Peer, StreamId Id)> _streams = [];
    private readonly Queue<Action<SerfNode>> _backlog = new();
    private Instant _wakeAt = Instant.Never;
    private bool _isFrozen;
    private byte[] _unsynced = [];

    public OnceProcess(OnceNetwork network, OnceMachine machine)
    {
        (_network, _machine) = (network, machine);
        Entropy = new SeededEntropy(network.Random.Seed());
        Votes = machine.HasStore
            ? new VoteStore(machine.File, Write, () => WallTime, () => network.Now.Nanoseconds / 1_000_000, this)
            : null;
        byte minor = machine.Kind switch { OnceMachineKind.EarlierRelease => 10, OnceMachineKind.LegacyVoter => 12, _ => 15 };
        SerfOptions options = new()
        {
            Release = new ProgramRelease(1, minor, 0),
            ExpectsPeers = network.Machines.Count > 1,
            ReconnectTimeout = machine.ReapTime,
        };
        SwimOptions swim = SwimOptions.Lan with
        {
            Name = ByteString.FromText(machine.Name),
            AdvertiseAddress = machine.Address,
        };
        Node = new SerfNode(options, swim, this, this, network.Random.Seed());
    }

    public SerfNode Node { get; }

    public IEntropy Entropy { get; }

    public VoteStore? Votes { get; }

    public ILog Log => this;

    public long WallTime =>
        1_800_000_000_000 + (_network.Now.Nanoseconds / 1_000_000) + (long)(_machine.ClockOffsetSeconds * 1000);

    /// <summary>Every call into the node goes through here.</summary>
    public void Enter(Action<SerfNode> work)
    {
        if (_machine.Process != this)
        {
            return;
        }

        if (_isFrozen)
        {
            _backlog.Enqueue(work);
            return;
        }

        work(Node);
        Instant due = Instant.Max(Node.NextDeadline, _network.Now);
        if (due < _wakeAt)
        {
            _wakeAt = due;
            _network.At(due, () => Enter(node =>
            {
                if (_wakeAt == due)
                {
                    _wakeAt = Instant.Never;
                    node.Advance(_network.Now);
                }
            }));
        }
    }

    public void Freeze(double seconds)
    {
        _isFrozen = true;
        _network.After(seconds, () =>
        {
            _isFrozen = false;
            while (_backlog.TryDequeue(out Action<SerfNode>? work))
            {
                Enter(work);
            }
        });
    }

    /// <summary>Any part of an append that was not synced stays in the file.</summary>
    public void TearWrite() =>
        _machine.File = [.. _machine.File, .. _unsynced[.._network.Random.Below(_unsynced.Length + 1)]];

    public bool SendPacket(in NodeAddress target, ReadOnlySpan<byte> packet)
    {
        _network.Send(_machine, target, packet.ToArray());
        return true;
    }

    public void OpenStream(StreamId stream, in NodeAddress target)
    {
        OnceProcess? peer = _network.Reach(_machine, target);
        _network.After(StreamSeconds, () => peer?.Enter(node =>
        {
            StreamId accepted = node.Swim.StreamAccepted(_machine.Address, _network.Now);
            if (accepted != StreamId.None)
            {
                (peer._streams[accepted], _streams[stream]) = ((this, stream), (peer, accepted));
                _network.After(StreamSeconds, () => Enter(own => own.Swim.StreamConnected(stream, _network.Now)));
            }
        }));
    }

    public void SendStream(StreamId stream, ByteBuffer bytes)
    {
        byte[] copy = bytes.Written.ToArray();
        Pass(stream, (swim, id) => swim.StreamReceived(id, copy, _network.Now));
    }

    public void CloseStream(StreamId stream)
    {
        Pass(stream, (swim, id) => swim.StreamEnded(id, _network.Now));
        _streams.Remove(stream);
    }

    public void Deliver(SerfEvent serfEvent)
    {
    }

    public string? SaveKeyring(Keyring keyring) => null;

    public void NameLost() => throw new SimFailureException($"{_machine.Name} has lost its name");

    public void Write(LogLevel level, string text)
    {
        _network.Log?.Invoke($"{_machine.Name} [{level}] {text}");
        if (text.Contains("decoding", StringComparison.Ordinal) || text.Contains("damaged", StringComparison.Ordinal))
        {
            throw new SimFailureException($"{_machine.Name} logs: {text}");
        }
    }

    private void Pass(StreamId stream, Action<SwimNode, StreamId> work)
    {
        if (_streams.TryGetValue(stream, out (OnceProcess Peer, StreamId Id) end)
            && end.Peer._machine.Side == _machine.Side)
        {
            _network.After(StreamSeconds, () => end.Peer.Enter(node => work(node.Swim, end.Id)));
        }
    }

    private void Write(byte[] bytes, bool replaces, Action<string?> ended)
    {
        _unsynced = replaces ? [] : bytes;
        _network.After(_network.Random.Between(0.0001, _machine.DiskSecondsMax), () => Enter(_ =>
        {
            string? fault = _machine.DiskFault;
            if (fault is not null)
            {
                TearWrite();
            }
            else if (_machine.DiskLies)
            {
                _network.After(1, () => Enter(_ => Store()));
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
