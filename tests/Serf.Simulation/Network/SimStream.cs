using System;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;
using Serf.Swim.PushPull;

namespace Serf.Simulation.Network;

/// <summary>
/// One TCP connection. Bytes arrive whole and in order or not at all: TCP hides everything but delay,
/// silence and the end.
/// </summary>
internal sealed class SimStream
{
    private const int PieceSizeMin = 64;
    private const int PieceSizeMax = 4096;

    // A state is longer than this. A refusal and the ack of a ping are shorter, also encrypted.
    private const int StateSizeMin = 100;

    private readonly SimWorld _world;
    private readonly SimHost _dialler;
    private readonly bool _carriesStates;
    private readonly StreamId _diallerId;
    private SimHost? _acceptor;
    private StreamId _acceptorId;
    private Instant _lastToAcceptor;
    private Instant _lastToDialler;
    private SimPipe? _pipeToAcceptor;
    private SimPipe? _pipeToDialler;
    private bool _dead;
    private bool _diallerClosed;
    private long _responseSize;
    private long _receivedSize;

    private SimStream(SimWorld world, SimHost dialler, StreamId id)
    {
        _world = world;
        _dialler = dialler;
        _diallerId = id;
        _carriesStates = dialler.Serf.Swim.KindOf(id) is StreamKind.PushPull or StreamKind.Comparison;
    }

    public static SimStream Dial(SimWorld world, SimHost dialler, StreamId id, NodeAddress target)
    {
        SimStream stream = new(world, dialler, id);
        world.Network.DialCount++;
        if (world.Network.FailsAtOnce(dialler, target))
        {
            world.Schedule(TimeSpan.Zero, () => dialler.Fail(id, $"dial tcp {target}: connect: network is unreachable"));
            return stream;
        }

        TimeSpan time = world.Network.PathOf(dialler, world.At(target)).Carry(SimLink.SegmentOverhead, world.Now);
        world.Schedule(time + world.Network.Latency() + world.Network.RepetitionTime(), () => stream.Knock(target));
        return stream;
    }

    public void Accepted(SimHost acceptor, StreamId id)
    {
        if (id == StreamId.None)
        {
            _dead = true;
            return;
        }

        _world.Report.See(CoveragePoint.StreamConnected);
        _acceptor = acceptor;
        _acceptorId = id;
        if (_world.Network.PathOf(_dialler, acceptor) is { IsShaped: true } path)
        {
            _pipeToAcceptor = new SimPipe(_world, path, () => _dead);
            _pipeToDialler = new SimPipe(_world, _world.Network.PathOf(acceptor, _dialler), () => _dead);
        }

        ToDialler(() => _dialler.Connected(_diallerId));
        if (_diallerClosed)
        {
            ToAcceptor(() => acceptor.End(id));
        }
    }

    public void Send(SimHost from, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty && !_dead)
        {
            int size = Math.Min(bytes.Length, PieceSizeMin + _world.Random.Below(PieceSizeMax - PieceSizeMin));
            byte[] piece = bytes[..size].ToArray();
            bytes = bytes[size..];
            if (_world.Chaos.IsOn && _world.Random.Happens(_world.Options.StreamCut))
            {
                _world.Report.See(CoveragePoint.StreamCut);
                Break();
            }
            else if (ReferenceEquals(from, _dialler))
            {
                ToAcceptor(() => _acceptor!.Receive(_acceptorId, piece), size);
            }
            else
            {
                if (_world.Network.StreamRates.TryGetValue(from.Slot, out double rate)
                    || _world.Network.StreamRates.TryGetValue(_dialler.Slot, out rate))
                {
                    _lastToDialler = Instant.Max(_lastToDialler, _world.Now) + TimeSpan.FromSeconds(size / rate);
                }

                _responseSize += size;
                ToDialler(() =>
                {
                    _receivedSize += piece.Length;
                    _dialler.Receive(_diallerId, piece);
                }, size);
            }
        }
    }

    public void Close(SimHost from)
    {
        if (!ReferenceEquals(from, _dialler))
        {
            ToDialler(() => _dialler.End(_diallerId));
        }
        else if (_acceptor is SimHost acceptor)
        {
            bool isAnswered = _responseSize >= StateSizeMin && _receivedSize == _responseSize;
            ToAcceptor(() =>
            {
                acceptor.End(_acceptorId);
                if (isAnswered && _carriesStates)
                {
                    _world.Events.Meet(_dialler, acceptor);
                }

                if (isAnswered)
                {
                    _world.Chaos.NoteMeeting(_dialler, acceptor);
                }
            });
        }
        else
        {
            _diallerClosed = true;
        }
    }

    /// <summary>One end is gone without a word; its kernel says so to the other.</summary>
    public void Reset(SimHost from)
    {
        const string Reason = "read: connection reset by peer";
        if (_dead)
        {
            return;
        }

        _dead = true;
        if (!ReferenceEquals(from, _dialler))
        {
            _world.Schedule(_world.Network.Latency(), () => _dialler.Fail(_diallerId, Reason));
        }
        else if (_acceptor is SimHost acceptor)
        {
            _world.Schedule(_world.Network.Latency(), () => acceptor.Fail(_acceptorId, Reason));
        }
    }

    private void Knock(NodeAddress target)
    {
        if (_diallerClosed || _dialler.IsStopped)
        {
            return;
        }

        SimHost? host = _world.At(target);
        if (host is null)
        {
            if (_world.Refuses(target))
            {
                Refuse(target);
            }
            else
            {
                _world.Report.See(CoveragePoint.StreamUnanswered);
            }
        }
        else if (_world.Network.Rejects(_dialler, host, Rejected.Connections))
        {
            Refuse(target);
        }
        else if (!_world.Network.Passes(_dialler, host) || !_world.Network.Passes(host, _dialler))
        {
            _world.Report.See(CoveragePoint.StreamUnanswered);
        }
        else
        {
            host.Accept(this, _dialler.Address);
        }
    }

    private void Refuse(NodeAddress target)
    {
        _world.Report.See(CoveragePoint.StreamRefused);
        ToDialler(() => _dialler.Fail(_diallerId, $"dial tcp {target}: connect: connection refused", isRefused: true));
    }

    private void Break()
    {
        const string Reason = "read: connection reset by peer";
        _dead = true;
        _world.Schedule(_world.Network.Latency(), () => _dialler.Fail(_diallerId, Reason));
        if (_acceptor is SimHost acceptor)
        {
            _world.Schedule(_world.Network.Latency(), () => acceptor.Fail(_acceptorId, Reason));
        }
    }

    private static void Pass(SimPipe? pipe, int size, Action<TimeSpan> onSent)
    {
        if (pipe is null)
        {
            onSent(TimeSpan.Zero);
        }
        else
        {
            pipe.Send(size, onSent);
        }
    }

    private void ToAcceptor(Action arrive, int size = 0) => Pass(_pipeToAcceptor, size, time =>
    {
        _lastToAcceptor = NextArrival(_lastToAcceptor, time);
        _world.ScheduleAt(_lastToAcceptor, () => Arrive(_dialler, _acceptor!, arrive));
    });

    private void ToDialler(Action arrive, int size = 0) => Pass(_pipeToDialler, size, time =>
    {
        _lastToDialler = NextArrival(_lastToDialler, time);
        _world.ScheduleAt(_lastToDialler, () => Arrive(_acceptor, _dialler, arrive));
    });

    private Instant NextArrival(Instant last, TimeSpan linkTime)
    {
        Instant at = _world.Now + linkTime + _world.Network.Latency() + _world.Network.RepetitionTime();
        if (_world.Chaos.IsOn && _world.Random.Happens(_world.Options.StreamDelay))
        {
            _world.Report.See(CoveragePoint.StreamDelayed);
            at += _world.Random.Between(SimNetwork.DelayMin, SimNetwork.DelayMax);
        }

        return at > last ? at : last;
    }

    private void Arrive(SimHost? from, SimHost to, Action arrive)
    {
        if (_dead)
        {
            return;
        }

        if (from is not null && !(_world.Network.Passes(from, to) && _world.Network.Passes(to, from)))
        {
            // A missing piece holds back all that follow.
            _world.Report.See(CoveragePoint.StreamStalled);
            _dead = true;
            return;
        }

        arrive();
    }
}
