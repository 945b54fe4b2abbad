using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Agents;
using Serf.Simulation.Checkers;
using Serf.Simulation.Network;
using Serf.Simulation.Reports;
using Serf.Simulation.Stores;
using Serf.Swim;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;
using Serf.Wire.Messages;

namespace Serf.Simulation.Nodes;

/// <summary>One life of one node: from a start to a crash or the end of a leave.</summary>
internal sealed partial class SimHost : IPlatform, ISwimEffects, ILog
{
    // Packets that a socket's receive buffer holds while the process does not run.
    private const int BacklogPacketCountMax = 256;

    private const int JobCallCountMax = 16;

    private readonly SimWorld _world;
    private readonly SimAgent? _agent;
    private readonly Queue<Action> _backlog = new();
    private readonly SortedDictionary<long, SimStream> _streams = [];
    private readonly Dictionary<SwimMember, (MemberState State, NodeAddress Address)> _seen =
        new(ReferenceEqualityComparer.Instance);
    private readonly IncarnationChecker _incarnations = new();
    private readonly ResurrectionChecker _resurrections = new();
    private readonly SelfChecker _self = new();
    private readonly LamportChecker _clocks = new();
    private readonly EventChecker _events = new();
    private readonly OldEventChecker _oldEvents = new();
    private readonly List<SimHost> _joinedHosts = [];
    private readonly QueueChecker _queues;
    private readonly Lane _inbox;
    private Instant _wakeAt = Instant.Never;
    private long _stepCount;
    private int _backlogPacketCount;
    private int _memberCount;
    private int _joinCount;
    private ulong _joinFloor;

    public SimHost(SimWorld world, int slot, NodeAddress address, Tags tags, ulong seed, SimDisk? disk = null,
        ByteString name = default, SimStore? store = null, SimAgent? agent = null)
    {
        _world = world;
        _agent = agent;
        Slot = slot;
        Address = address;
        Name = name.IsEmpty ? NameOf(slot) : name;
        Entropy = new SeededEntropy(seed);
        Joins = new SeedJoins(this, world);
        _inbox = Lane.ToThread(world, this);
        SimOptions options = world.Options;
        _queues = new QueueChecker(
            options.IsHostile ? Limits.BroadcastCountMax : options.NodeCount, options.Serf.QueueDepthMax);
        _snapshot = Restore(disk, options.RejoinAfterLeave);
        Store = store;
        SerfOptions serf = options.Serf with
        {
            Tags = tags,
            ExpectsPeers = slot != 0 || world.Now > SimWorld.Origin,
            ReplaysOnJoin = !options.IgnoresOld,
        };
        HostSetup setup = new(
            agent?.Adjust(serf) ?? serf,
            options.Swim with
            {
                Name = Name,
                AdvertiseAddress = address,
                Encryption = options.Keys?.For(slot, seed),
                EagerGossip = !new SimRandom(~seed).Happens(options.Ticking),
            },
            this)
        {
            Seed = seed,
            Snapshot = _snapshot,
            Store = OpenStore(),
        };
        Wiring = agent is null ? new BareHost(this, setup) : agent.NewHost(this, setup);
        CheckPlace(disk);
    }

    public int Slot { get; }

    public ByteString Name { get; }

    public NodeAddress Address { get; }

    /// <summary>The production host, whose platform this is.</summary>
    public NodeHost Wiring { get; }

    public SerfNode Serf => Wiring.Node;

    public IJoins Joins { get; }

    public IEntropy Entropy { get; }

    public Instant Now => _world.Now;

    /// <summary>Null for a node without one.</summary>
    public SimAgent? Agent => _agent;

    /// <summary>The process is gone.</summary>
    public bool IsStopped { get; private set; }

    /// <summary>The process does not run; packets and connections wait in the kernel.</summary>
    public bool IsPaused { get; private set; }

    public bool IsLeaving { get; private set; }

    /// <summary>A join succeeded, or none was needed.</summary>
    public bool HasJoined { get; set; }

    ILog ISwimEffects.Log => this;

    public override string ToString() => Name.ToString();

    public static ByteString NameOf(int slot) => ByteString.FromText($"n{slot}");

    public void Start() => Enter(() =>
    {
        Wiring.Start(_world.Now);
        _world.Queries.NoteTags(this);
    });

    public void Join(IReadOnlyList<JoinTarget> targets) => Enter(() =>
    {
        NoteJoin(targets);
        int join = ++_joinCount;
        Serf.BeginJoin(
            targets,
            _world.Options.IgnoresOld,
            (error, count, _) =>
            {
                if (join == _joinCount)
                {
                    EndJoin(count);
                }

                NoteEnd(error, count);
            },
            _world.Now);
    });

    public void Leave() => Leave(() => _world.Chaos.Left(this));

    /// <param name="left">Runs when the leave is through.</param>
    public void Leave(Action left, bool retires = false)
    {
        Joins.Leave();
        Enter(() => Serf.BeginLeave((_, _, _) => _world.Schedule(TimeSpan.Zero, left), _world.Now, retires));
    }

    public void SetTags(Tags tags) => Enter(() =>
    {
        Serf.BeginSetTags(tags, (error, count, _) => NoteEnd(error, count), _world.Now);
        _world.Queries.NoteTags(this);
    });

    public void SendUserEvent(ByteString name, byte[] payload, bool coalesce) => Enter(() =>
        Serf.SendUserEvent(name.Span, payload, coalesce, lifetime: 0, CheckSent, _world.Now));

    private static void CheckSent(EventId id, EventRejection? refusal)
    {
        if (refusal is not null)
        {
            throw new SimFailureException($"a user event was refused: {refusal.Text}");
        }
    }

    public void Pause() => IsPaused = true;

    /// <summary>Handles waiting packets first, and then the timers.</summary>
    public void Resume()
    {
        IsPaused = false;
        _resumedAt = _world.Now;
        while (!IsStopped && _backlog.TryDequeue(out Action? work))
        {
            Run(work);
        }

        _backlogPacketCount = 0;
        Enter(() =>
        {
            NoteLag();
            Wiring.Advance(_world.Now);
            CheckQueries();
        });
    }

    /// <summary>The end of the process. Nothing is announced; the kernel resets its connections.</summary>
    public void Stop()
    {
        IsStopped = true;
        foreach (SimStream stream in _streams.Values)
        {
            stream.Reset(this);
        }

        _streams.Clear();
        _backlog.Clear();
    }

    /// <summary>Every call into the node goes through here.</summary>
    public void Enter(Action work)
    {
        if (Processor is not null)
        {
            _waitingItems.Enqueue(work);
            AwaitTurn();
        }
        else if (IsPaused && !IsStopped)
        {
            _backlog.Enqueue(work);
        }
        else if (!IsStopped)
        {
            Run(work);
        }
    }

    public void Post(Action<Instant> work) => _inbox.Post(() => work(_world.Now));

    public void Receive(NodeAddress source, byte[] packet)
    {
        if (IsPaused && ++_backlogPacketCount > BacklogPacketCountMax)
        {
            return;
        }

        if (Processor is null)
        {
            Enter(Read);
        }
        else if (_waitingPackets.Count < BacklogPacketCountMax)
        {
            _waitingPackets.Enqueue(Read);
            AwaitTurn();
        }

        void Read()
        {
            ChargePacket(packet.Length);
            _world.Deliver(Slot, packet);
            _world.Report.See(CoveragePoint.PacketDelivered);
            Serf.Swim.Receive(source, packet, _world.Now);
        }
    }

    /// <summary>A host has refused a packet of this node.</summary>
    public void Refuse(NodeAddress target) => Enter(() => Serf.Swim.Refused(target, _world.Now));

    public void Accept(SimStream stream, NodeAddress source)
    {
        if (_waitingItems.Count >= WaitingItemCountMax)
        {
            return;
        }

        Enter(() =>
        {
            ChargeConnection();
            StreamId id = Serf.Swim.StreamAccepted(source, _world.Now);
            stream.Accepted(this, id);
            if (id != StreamId.None)
            {
                _streams.Add(id.Value, stream);
            }
        });
    }

    public void Connected(StreamId id) => Enter(() => Serf.Swim.StreamConnected(id, _world.Now));

    public void Receive(StreamId id, byte[] piece) => Enter(() =>
    {
        ChargePacket(piece.Length);
        _world.Deliver(Slot, piece);
        Serf.Swim.StreamReceived(id, piece, _world.Now);
    });

    public void End(StreamId id) => Enter(() => Serf.Swim.StreamEnded(id, _world.Now));

    public void Fail(StreamId id, string reason, bool isRefused = false) => Enter(() =>
    {
        _streams.Remove(id.Value);
        Serf.Swim.StreamFailed(id, reason, _world.Now, isRefused);
    });

    bool ISwimEffects.SendPacket(in NodeAddress target, ReadOnlySpan<byte> packet)
    {
        if (packet.Length > Limits.PacketBudget)
        {
            throw new SimFailureException($"a packet of {packet.Length} bytes was sent");
        }

        ChargePacket(packet.Length);
        _agent?.OnPacketSent(packet);
        return _world.Network.Send(this, target, packet);
    }

    void ISwimEffects.OpenStream(StreamId stream, in NodeAddress target)
    {
        ChargeConnection();
        NoteDial(target);
        _streams.Add(stream.Value, SimStream.Dial(_world, this, stream, target));
    }

    void ISwimEffects.SendStream(StreamId stream, ByteBuffer bytes)
    {
        if (_streams.TryGetValue(stream.Value, out SimStream? open))
        {
            if (bytes.Written[0] == (byte)MessageType.Difference)
            {
                _world.Report.See(CoveragePoint.StateCompared);
            }

            ChargePacket(bytes.Length);
            open.Send(this, bytes.Written);
        }
    }

    void ISwimEffects.CloseStream(StreamId stream)
    {
        if (_streams.Remove(stream.Value, out SimStream? open))
        {
            open.Close(this);
        }
    }

    /// <summary>The node delivers an event. An agent has checkers of its own for user events.</summary>
    public void Observe(SerfEvent serfEvent)
    {
        if (serfEvent is UserEvent stored && Store is not null)
        {
            CheckFirstStore(stored);
            _world.Events.DeliverStored(this, stored, isMerging: false);
            Store.Handlers!.Accept(stored);
            return;
        }

        if (serfEvent is UserEvent user)
        {
            CheckFloor("an event", user.LamportTime, _eventFloor);
            Require(_oldEvents.Observe(user.LamportTime));

            // A flipped bit makes another event, also in the part of the name that handlers do not see.
            Require(_events.Observe(user.LamportTime, _world.Options.IsHostile ? user.WireName : user.Name, user.Payload));
            _world.Events.Deliver(this, user);
            return;
        }

        if (serfEvent is QueryEvent query)
        {
            Hear(query);
            return;
        }

        Hear((MemberEvent)serfEvent);
    }

    // A join or a change of tags has ended.
    private void NoteEnd(string? error, int count)
    {
        if (error is not null && !IsLeaving)
        {
            _world.Report.See(CoveragePoint.JoinFailed);
            _world.Schedule(SimOptions.JoinRetryInterval, () => _world.Chaos.Join(this));
        }
        else if (count > 0)
        {
            HasJoined = true;
        }
    }

    void ILog.Write(LogLevel level, string text) => _world.Log?.Invoke(this, level, text);

    private void Run(Action work)
    {
        work();
        if (++_stepCount % _world.VerifyInterval == 0 && _world.Verifies)
        {
            Serf.Verify();
            _agent?.Link.Results.Verify();
        }

        Check();
        SetAlarm();
    }

    private void SetAlarm()
    {
        if (Wiring.NextDeadline < _wakeAt)
        {
            Instant at = Wiring.NextDeadline;
            _wakeAt = at;
            _world.ScheduleAt(at, () => Wake(at));
        }
    }

    // As the agent does when its thread wakes up late.
    private void NoteLag()
    {
        if (_world.Options.NotesLag && Wiring.NextDeadline < _world.Now)
        {
            Wiring.RecordLag(_world.Now - Wiring.NextDeadline, _world.Now);
        }
    }

    private void Wake(Instant at)
    {
        if (_wakeAt != at || IsStopped)
        {
            return;
        }

        _wakeAt = Instant.Never;
        if (IsPaused)
        {
            return;
        }

        if (Processor is not null)
        {
            // The agent moves its alarm when a deadline is gone, and does not wake up for it.
            if (Wiring.NextDeadline <= _world.Now)
            {
                AwaitTurn();
            }
            else
            {
                SetAlarm();
            }

            return;
        }

        Run(() =>
        {
            Wiring.Advance(_world.Now);

            // A node asks itself about its own jobs, a message at a time. A backlog takes several calls.
            for (int call = 0; _agent is not null && call < JobCallCountMax && Wiring.NextDeadline <= _world.Now; call++)
            {
                Wiring.Advance(_world.Now);
            }

            if (Wiring.NextDeadline <= _world.Now)
            {
                throw new SimFailureException("work is left after an advance");
            }

            CheckQueries();
        });
    }

    private void Check()
    {
        CheckViews();
        SwimNode swim = Serf.Swim;
        Require(_self.Observe(swim.Self.State));
        (ulong memberTime, ulong eventTime, ulong queryTime) = Serf.ClockTimes;
        Require(_clocks.Observe(memberTime, eventTime, queryTime));
        (int intents, int events, int queries) = Serf.QueueDepths;
        Require(_queues.Observe(swim.Broadcasts.Count, intents, events, queries, _world.RenameCount));
        IReadOnlyList<SwimMember> members = swim.Members;
        if (members.Count < _memberCount)
        {
            _world.Report.See(CoveragePoint.Forgotten);
        }

        _memberCount = members.Count;
        for (int index = 0; index < members.Count; index++)
        {
            SwimMember member = members[index];
            if (_incarnations.Observe(member, member.State, member.Incarnation, member.Address) is { } stepBack)
            {
                Require($"of {member.Name}: {stepBack}");
            }

            if (_resurrections.Observe(member, member.State, member.Incarnation, member.Address) is { } revival)
            {
                Require($"of {member.Name}: {revival}");
            }

            Count(member);
        }
    }

    private void Count(SwimMember member)
    {
        bool known = _seen.TryGetValue(member, out (MemberState State, NodeAddress Address) before);
        if (known && before.State == member.State)
        {
            return;
        }

        _seen[member] = (member.State, member.Address);
        if (known && before.Address != member.Address)
        {
            _world.Report.See(CoveragePoint.Replaced);
        }

        switch (member.State)
        {
            case MemberState.Suspect:
                _world.Report.See(CoveragePoint.Suspect);
                break;
            case MemberState.Dead:
                NoteGone(member.Name);
                _world.Report.See(CoveragePoint.Dead);
                _world.FoundDead?.Invoke(this, member.Name);
                break;
            case MemberState.Left:
                NoteGone(member.Name);
                _world.Report.See(CoveragePoint.Left);
                break;
            default:
                if (known)
                {
                    _world.Report.See(before.State == MemberState.Suspect ? CoveragePoint.Refuted : CoveragePoint.Revived);
                }

                break;
        }
    }

    /// <exception cref="SimFailureException">There is a complaint.</exception>
    public void Require(string? complaint)
    {
        if (complaint is not null)
        {
            throw new SimFailureException($"{Name}: {complaint}");
        }
    }
}
