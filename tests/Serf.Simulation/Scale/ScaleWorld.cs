using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Simulation.Reports;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Serf.Wire.Framing;

namespace Serf.Simulation.Scale;

/// <summary>
/// Many nodes in one thread: what is under way by arrival, and the nodes by deadline. Time jumps to the
/// earlier of the two, and everything is drawn from one seed.
/// </summary>
internal sealed class ScaleWorld
{
    public static readonly Instant Origin = new(1_000_000_000);

    private const int PacketRoom = 2048;

    // As for the node's thread.
    private static readonly TimeSpan _lagMin = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan _joinRetryInterval = TimeSpan.FromSeconds(5);

    private readonly PriorityQueue<ScaleEvent, ScaleDue> _underway = new();
    private readonly DeadlineIndex<ScaleHost> _deadlines = new();
    private readonly Stack<byte[]> _packets = new();
    private readonly ScaleHost[] _hosts;
    private readonly TraceHash _trace = new();
    private readonly BaseMembers? _base;
    private readonly SimRandom _random;
    private long _sequence;
    private Instant _freeAt;

    public ScaleWorld(ScaleOptions options)
    {
        Options = options;
        _random = new SimRandom(options.Seed);
        _hosts = new ScaleHost[options.NodeCount];
        Measure = new ScaleMeasure(options.NodeCount);

        // One thread, one set of tables: ten thousand would not fit into any cache.
        PacketReader reader = new(options.Swim.Label.Span);
        PacketWriter writer = new(options.Swim.Label.Span, options.Swim.Compression);
        for (int number = 0; number < _hosts.Length; number++)
        {
            _hosts[number] = new ScaleHost(this, number, options.Swim, reader, writer, _random.Seed());
        }

        _base = options.IsConverged && options.IsShared ? NewBase() : null;
        for (int number = 0; number < _hosts.Length; number++)
        {
            TimeSpan delay = options.IsConverged ? TimeSpan.Zero : options.StartInterval * number;
            Post(Origin + delay, new ScaleEvent(ScaleEventKind.Start, number, number, default, [], 0, null));
        }
    }

    public ScaleOptions Options { get; }

    public ScaleMeasure Measure { get; }

    public Instant Now { get; private set; } = Origin;

    public ulong Trace => _trace.Value;

    public IReadOnlyList<ScaleHost> Hosts => _hosts;

    /// <summary>
    /// Until nothing more is to happen before <paramref name="end"/>, or until what is measured is complete.
    /// </summary>
    /// <returns>Whether it is.</returns>
    public bool RunUntil(Instant end)
    {
        while (!Measure.IsComplete)
        {
            long arrival = _underway.TryPeek(out _, out ScaleDue due) ? due.At : long.MaxValue;
            long wake = _deadlines.Earliest.Nanoseconds;
            if (Math.Min(arrival, wake) > end.Nanoseconds)
            {
                Now = end;
                return false;
            }

            // The machine does one thing after the other.
            Now = Instant.Max(new Instant(Math.Min(arrival, wake)), _freeAt);
            if (wake <= arrival)
            {
                Wake(_deadlines.First!, Now - new Instant(wake));
            }
            else
            {
                Arrive(_underway.Dequeue());
            }

            _freeAt = Now + Options.WorkTime;
        }

        return true;
    }

    /// <summary>Until no node has gossip left to send.</summary>
    public bool RunUntilQuiet(TimeSpan limit)
    {
        Instant end = Now + limit;
        while (!Array.TrueForAll(_hosts, host => host.IsDown || host.IsQuiet))
        {
            if (Now >= end)
            {
                return false;
            }

            RunUntil(Now + TimeSpan.FromMilliseconds(100));
        }

        return true;
    }

    public void Broadcast(ReadOnlySpan<byte> message)
    {
        ScaleHost host = _hosts[_random.Below(_hosts.Length)];
        host.Inform(message);
        Watch(host);
    }

    /// <summary>All at the same instant.</summary>
    public void Crash(int count)
    {
        while (count > 0)
        {
            ScaleHost host = _hosts[_random.Below(_hosts.Length)];
            if (!host.IsDown)
            {
                host.IsDown = true;
                _deadlines.Remove(host);
                Measure.Crashed(host.Number);
                count--;
            }
        }
    }

    public void SendPacket(int source, int target, ReadOnlySpan<byte> packet)
    {
        Measure.PacketCount++;
        Measure.PacketSize += packet.Length;
        if (_random.Happens(Options.Loss))
        {
            return;
        }

        byte[] bytes = packet.Length <= PacketRoom && _packets.TryPop(out byte[]? used)
            ? used : new byte[Math.Max(PacketRoom, packet.Length)];
        packet.CopyTo(bytes);
        ScaleEvent sent = new(ScaleEventKind.Packet, target, source, default, bytes, packet.Length, null);
        Post(Now + Latency(), sent);
    }

    public void Dial(int source, ScaleStream stream)
    {
        Measure.StreamCount++;
        ScaleEvent dialled = new(ScaleEventKind.Dial, stream.Acceptor, source, default, [], 0, stream);
        Post(Now + Latency(), dialled);
    }

    public void SendStream(ScaleEventKind kind, ScaleStream stream, int source, ReadOnlySpan<byte> bytes)
    {
        Measure.StreamSize += bytes.Length;
        (int target, StreamId id) = stream.Other(source);
        byte[] copy = bytes.IsEmpty ? [] : bytes.ToArray();
        Post(
            stream.Arrival(source, Now + Latency()),
            new ScaleEvent(kind, target, source, id, copy, copy.Length, null));
    }

    private void Joined(ScaleHost host, PeerOutcome outcome)
    {
        if (outcome.Error is not null)
        {
            Post(
                Now + _joinRetryInterval,
                new ScaleEvent(ScaleEventKind.Start, host.Number, host.Number, default, [], 0, null));
        }
    }

    private void Wake(ScaleHost host, TimeSpan lateness)
    {
        if (lateness > _lagMin)
        {
            host.Node.RecordLag(lateness, Now);
        }

        host.Node.Advance(Now);
        Watch(host);
    }

    private TimeSpan Latency() => _random.Between(Options.LatencyMin, Options.LatencyMax);

    private void Post(Instant at, in ScaleEvent what) =>
        _underway.Enqueue(what, new ScaleDue(at.Nanoseconds, _sequence++));

    private void Arrive(in ScaleEvent arrived)
    {
        ScaleHost host = _hosts[arrived.Target];
        if (!host.IsDown)
        {
            ReadOnlySpan<byte> bytes = arrived.Bytes.AsSpan(0, arrived.Size);
            _trace.Add((ulong)Now.Nanoseconds);
            _trace.Add(((ulong)arrived.Kind << 32) | (uint)arrived.Target);
            _trace.Add(bytes);
            Handle(host, arrived, bytes);
            Watch(host);
        }

        else if (Options.AreHostsAlive && arrived.Kind is ScaleEventKind.Packet or ScaleEventKind.Dial)
        {
            Post(Now + Latency(), new ScaleEvent(
                ScaleEventKind.Refused, arrived.Source, arrived.Target,
                arrived.Dialled?.DiallerId ?? StreamId.None, [], 0, null));
        }

        if (arrived.Kind == ScaleEventKind.Packet && arrived.Bytes.Length == PacketRoom)
        {
            _packets.Push(arrived.Bytes);
        }
    }

    private void Handle(ScaleHost host, in ScaleEvent arrived, ReadOnlySpan<byte> bytes)
    {
        switch (arrived.Kind)
        {
            case ScaleEventKind.Packet:
                host.Node.Receive(ScaleHost.AddressOf(arrived.Source), bytes, Now);
                break;
            case ScaleEventKind.Refused when arrived.Stream != StreamId.None:
                host.RefuseDial(arrived.Stream);
                break;
            case ScaleEventKind.Refused:
                host.Node.Refused(ScaleHost.AddressOf(arrived.Source), Now);
                break;
            case ScaleEventKind.Dial:
                host.Accept(arrived.Dialled!, arrived.Source);
                break;
            case ScaleEventKind.Connected:
                host.Node.StreamConnected(arrived.Stream, Now);
                break;
            case ScaleEventKind.StreamBytes:
                host.Node.StreamReceived(arrived.Stream, bytes, Now);
                break;
            case ScaleEventKind.StreamEnd:
                host.Node.StreamEnded(arrived.Stream, Now);
                break;
            default:
                Start(host);
                break;
        }
    }

    private void Watch(ScaleHost host)
    {
        // Work that is due at once may have been due earlier.
        Instant next = host.Node.NextDeadline;
        next = next > Now ? next : Now;
        if (next != host.Deadline)
        {
            _deadlines.Set(host, next);
        }
    }

    private void Start(ScaleHost host)
    {
        if (Options.IsConverged)
        {
            host.Node.StartConverged(_base ?? NewBase(), Now);
            return;
        }

        if (host.Node.Self is null)
        {
            host.Node.Start(Now);
        }

        if (host.Number > 0)
        {
            int other = _random.Below(host.Number);
            host.Node.PushPull(ScaleHost.AddressOf(other), join: true, Now, outcome => Joined(host, outcome));
        }
    }

    private BaseMembers NewBase()
    {
        SwimMember[] members = new SwimMember[_hosts.Length];
        for (int number = 0; number < members.Length; number++)
        {
            members[number] = ScaleHost.MemberOf(number, Options.Swim, Options.IsShared);
        }

        return new BaseMembers(members);
    }
}
