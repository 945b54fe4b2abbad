using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Checkers;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;
using Serf.Simulation.Stores;

namespace Serf.Simulation.Events;

/// <summary>The user events of one world.</summary>
internal sealed class SimEvents
{
    private const int NameCount = 5;
    private const int PayloadSizeMax = 200;

    // The payload of equal events, which several nodes send at one moment.
    private const int EqualNumber = -1;

    private readonly SimWorld _world;
    private readonly EventReachChecker _reach;
    private readonly StoredEventChecker _stored;
    private readonly HashSet<(object Holder, object Node)> _arranged = [];
    private readonly StoreMeetings _meetings = new();
    private int _equalCount;

    public SimEvents(SimWorld world)
    {
        _world = world;
        SerfOptions options = world.Options.Serf;
        _reach = new EventReachChecker(
            options.EventBufferCount, coalesces: options.UserCoalescePeriod > TimeSpan.Zero, world.Report.Excuses);
        _stored = new StoredEventChecker(
            isOrdered: world.Options.Stores is { HasAll: true }, _meetings, world.Report.Excuses)
        {
            FloorOf = static node => ((SimStore)node).Floor,
            WholeSince = () => world.Network.WholeSince,
            Knows = Knows,
        };
    }

    public void Send(SimHost sender)
    {
        SimRandom random = _world.Random;
        _world.Report.See(CoveragePoint.UserEventSent);
        ByteString name = ByteString.FromText(
            string.Create(CultureInfo.InvariantCulture, $"deploy-{_reach.Count % NameCount}"));
        byte[] payload = new byte[sizeof(int) + random.Below(PayloadSizeMax)];
        bool coalesce = random.Below(4) == 0;
        int number = _reach.Send(sender, name, coalesce);
        BinaryPrimitives.WriteInt32LittleEndian(payload, number);

        if (sender.Store is { } store)
        {
            _stored.Send(number, store, _world.Now);
            sender.BeginUserEvent(name, payload, coalesce, refusal =>
            {
                _world.Report.See(refusal is null ? CoveragePoint.StoredEventSent : CoveragePoint.StoredEventRefused);
                if (refusal is null)
                {
                    _stored.Confirm(number);
                }
            });
            return;
        }

        // A node that holds its event back until it has joined stamps it then; the nodes that it sends the event to
        // reveal the time.
        ulong time = sender.Serf.ClockTimes.Event;
        sender.SendUserEvent(name, payload, coalesce);
        if (sender.Serf.ClockTimes.Event > time)
        {
            _reach.Stamp(number, time);
        }
    }

    /// <summary>Two nodes send the same event at the same moment. Each node gets both.</summary>
    public void SendEqual()
    {
        // By ticks alone gossip may miss the other sender, which would then not send its event again.
        if (_world.Options is not { IsHostile: false, Ticking: 0, Stores: { IsRoomy: true, HasAll: true } })
        {
            return;
        }

        SimHost one = _world.DrawRunning();
        SimHost? other = _world.Hosts.FirstOrDefault(host => host is { IsLeaving: false, IsPaused: false } && host != one);
        if (other is null)
        {
            return;
        }

        _world.Report.See(CoveragePoint.EqualEventsSent);
        byte[] payload = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(payload, EqualNumber);
        foreach (SimHost sender in new[] { one, other })
        {
            sender.BeginUserEvent(
                ByteString.FromText("equal"), payload, coalesce: false, refusal => _equalCount += refusal is null ? 1 : 0);
        }
    }

    /// <summary>A node begins.</summary>
    public void Begin(SimHost host)
    {
        if (host.EventFloor > 0)
        {
            _reach.Skip(host, host.EventFloor, NodeExcuses.MissingBeforeSnapshot);
        }
    }

    /// <summary>Two nodes have exchanged states.</summary>
    public void Meet(SimHost one, SimHost other)
    {
        if (one.Store is not { } first || other.Store is not { } second)
        {
            return;
        }

        ulong clock = _world.Hosts.Max(static host => host?.Serf.ClockTimes.Event ?? 0);
        Action<ulong> record = _meetings.Meet(first, second);
        int writtenCount = 0;
        first.AfterWrites(one, Written);
        second.AfterWrites(other, Written);

        void Written()
        {
            if (++writtenCount == 2)
            {
                _world.Log?.Invoke(one, LogLevel.Debug, $"simulation: has met {other} at time {clock}");
                record(clock);
            }
        }
    }

    /// <summary>A node joins, and refuses what was sent before.</summary>
    public void Skip(SimHost joining)
    {
        ulong clock = 0;
        foreach (SimHost? host in _world.Hosts)
        {
            clock = ulong.Max(clock, host?.Serf.ClockTimes.Event ?? 0);
        }

        _reach.Skip(joining, ulong.Max(clock, joining.EventFloor), NodeExcuses.MissingBeforeJoin);
    }

    public void Deliver(SimHost host, UserEvent userEvent)
    {
        _world.Report.See(CoveragePoint.UserEventDelivered);
        if (!_world.Options.IsHostile
            && BinaryPrimitives.TryReadInt32LittleEndian(userEvent.Payload, out int number))
        {
            _reach.Deliver(host, number, userEvent.LamportTime);
        }
    }

    /// <summary>A node with a store begins a life.</summary>
    /// <returns>The reason why that cannot be, or null.</returns>
    public string? BeginStored(SimStore store, IReadOnlyList<UserEvent> events, bool isTailLost)
    {
        List<StoredArrival> arrivals = [];
        foreach (UserEvent userEvent in events)
        {
            arrivals.Add(ArrivalOf(userEvent));
        }

        string? complaint = _stored.Begin(
            store, arrivals, store.Events!.Start, store.Events.End, isTailLost, store.WasDamaged, _world.Now);
        return _world.Options.IsHostile ? null : complaint;
    }

    public void DeliverStored(SimHost host, UserEvent userEvent, bool isMerging)
    {
        _world.Report.See(CoveragePoint.StoredEventDelivered);
        StoredArrival arrival = ArrivalOf(userEvent);
        _world.Log?.Invoke(
            host, LogLevel.Debug, $"simulation: {arrival}, previous {userEvent.Origin.PreviousTime}");
        string? complaint = _stored.Deliver(host.Store!, arrival, isMerging, _world.Now);
        host.Require(_world.Options.IsHostile ? null : complaint);
    }

    /// <returns>An event that a node which runs has yet to receive, or null.</returns>
    public string? Missing()
    {
        List<object> running = [];
        List<(object Node, EventStore Store)> stores = [];
        ulong clock = 0;
        foreach (SimHost? host in _world.Hosts)
        {
            if (host?.Store is { Events: { } events } store)
            {
                stores.Add((store, events));
            }
            else if (host is not null)
            {
                running.Add(host);
                clock = ulong.Max(clock, host.Serf.ClockTimes.Event);
            }
        }

        // A store sends events from before its first contact with their old times, which nodes without one
        // refuse.
        if (_world.Options.Stores is null)
        {
            return _reach.Missing(running, clock);
        }

        // Only the last attempt counts.
        ExcuseTally excuses = new();
        string? missing = Damaged(stores) ?? _stored.Missing(stores, excuses) ?? MissingEqual(stores)
            ?? Unhandled(stores, excuses);
        if (missing is null)
        {
            _world.Report.Excuses.Add(excuses);
        }

        return missing;
    }

    /// <summary>
    /// An event that most stores have dropped does not spread, so it waits until its holder happens to exchange states
    /// with the node that lacks it. This makes them do so, once.
    /// </summary>
    /// <returns>False unless such an event is missing.</returns>
    public bool TryArrangeMeeting()
    {
        if (_stored.RareMiss is not { } miss || !_arranged.Add(miss))
        {
            return false;
        }

        _world.Report.Excuses.UseFor(NodeExcuses.MeetingArranged, this);
        NodeAddress address = HostOf(miss.Holder)!.Address;
        HostOf(miss.Node)!.Join([new JoinTarget(address.ToString(), address, null)]);
        return true;
    }

    private SimHost? HostOf(object store) => _world.Hosts.FirstOrDefault(one => one?.Store == store);

    private string? MissingEqual(List<(object Node, EventStore Store)> stores)
    {
        foreach ((object node, EventStore store) in _equalCount == 0 ? [] : stores)
        {
            int count = SimStore.ReadAll(store).Count(userEvent => userEvent.Name.ToString() == "equal");
            if (count != _equalCount)
            {
                return $"{node} has {count} of {_equalCount} equal events";
            }
        }

        return null;
    }

    private string? Unhandled(List<(object Node, EventStore Store)> stores, ExcuseTally excuses)
    {
        // Whether a store owes another one an event that it has lost was checked before.
        foreach ((object node, EventStore store) in stores)
        {
            Lazy<HashSet<int>> present = new(() => [.. SimStore.ReadAll(store).Select(NumberOf)]);
            HandlerChecker checker = ((SimStore)node).Machine.Checker;
            if (checker.Unhandled(number => present.Value.Contains(number), excuses, _world.Options.Stores!.IsRoomy) is { } run)
            {
                return $"{node}: {run}";
            }
        }

        return null;
    }

    /// <summary>A store has got the events that damaged files lacked, or has given them up.</summary>
    /// <returns>An event that it should not have given up, or null.</returns>
    public string? EndSearch(SimStore store)
    {
        object[] others = [.. _world.Hosts.Select(host => host?.Store).Where(one => one?.Events is not null).Cast<object>()];
        string? complaint = _stored.GiveUp(
            store,
            [.. SimStore.ReadAll(store.Events!).Select(ArrivalOf)],
            store.Events!.Start,
            others,
            _world.Now,
            store.Machine.Checker.Lose);
        return _world.Options.IsHostile ? null : complaint;
    }

    private string? Damaged(List<(object Node, EventStore Store)> stores)
    {
        object[] nodes = [.. stores.Select(one => one.Node)];
        foreach ((object node, EventStore store) in stores)
        {
            if (((SimStore)node).WasDamaged && _stored.Return(
                node, [.. SimStore.ReadAll(store).Select(ArrivalOf)], store.Start, nodes) is { } missing)
            {
                return missing;
            }
        }

        return null;
    }

    private bool Knows(object node, object other)
    {
        SimHost? host = HostOf(node);
        SimHost? known = HostOf(other);
        return host is not null && known is { IsPaused: false }
            && host.Serf.Members().Any(member =>
                member.Name == known.Serf.Name && member.Status == MemberStatus.Alive);
    }

    /// <summary>The same for the event on all nodes. Equal events differ by their times, or by the marks of jobs.</summary>
    public static int NumberOf(UserEvent userEvent) =>
        BinaryPrimitives.TryReadInt32LittleEndian(userEvent.Payload, out int number) && number != EqualNumber
            ? number
            : -1 - (int)((userEvent.Id.Hash ^ userEvent.LamportTime) % int.MaxValue);

    private static StoredArrival ArrivalOf(UserEvent userEvent) =>
        new(userEvent.Position, NumberOf(userEvent), userEvent.LamportTime);
}
