using System;
using System.Collections.Generic;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Cluster.Tests.Delivery;

public sealed class AwaitedEventTests
{
    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 3));
    private readonly List<EventId> _ids = [];

    private Machine Receiver => _cluster.Machines[2];

    private int[] Deployed => [.. Receiver.Runs.Select(static run => (int)run.Event.Payload![0])];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_first_event_runs_at_once_and_other_names_do_not_delay_its_followers(bool hasStores)
    {
        Form(hasStores);
        Send("other", 0, isAwaited: false);
        Send("deploy", 1, isAwaited: true);
        Assert.Equal([1], Deployed);

        Send("deploy", 2, isAwaited: true);
        Send("deploy", 3, isAwaited: true);
        Assert.Equal([1], Deployed);
        for (byte count = 0; count < 11; count++)
        {
            Send("other", count, isAwaited: false);
        }

        Assert.Equal([1, 3], Deployed);
        _cluster.Run(1.1);
        Send("deploy", 4, isAwaited: true);
        Assert.Equal([1, 3, 4], Deployed);
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Earlier_events_of_the_sender_run_first_and_those_of_others_stay_held(bool hasStores, bool coalesce)
    {
        Form(hasStores, "user:deploy,user:write,user:check,user:foreign=deploy");
        Send("foreign", 9, isAwaited: false, sender: 1);
        Send("write", 0, isAwaited: false);
        Send("check", 1, isAwaited: false);
        Send("write", 2, isAwaited: false);
        Send("deploy", 3, isAwaited: true, coalesce: coalesce);
        _cluster.Run(5);

        Assert.Equal([1, 2, 3, 9], Deployed);
    }

    [Fact]
    public void An_awaited_event_does_not_take_the_place_of_the_one_that_it_replaces()
    {
        Form(hasStores: true, "user=deploy");
        Send("deploy", 1, isAwaited: false);
        Send("write", 2, isAwaited: false);
        Send("deploy", 3, isAwaited: true);
        _cluster.Run(5);

        Assert.Equal([2, 3], Deployed);
    }

    [Fact]
    public void Plain_events_are_held_and_an_awaited_one_replaces_them()
    {
        Form(hasStores: true);
        Send("deploy", 1, isAwaited: false);
        Send("deploy", 2, isAwaited: true);
        Assert.Empty(Deployed);

        _cluster.Run(3);
        Assert.Equal([2], Deployed);
    }

    [Fact]
    public void A_name_is_quiet_although_other_names_keep_its_plain_event_held()
    {
        Form(hasStores: true);
        Send("deploy", 1, isAwaited: false);
        for (byte count = 0; count < 12; count++)
        {
            Send("other", count, isAwaited: false);
        }

        Assert.Empty(Deployed);
        Send("deploy", 2, isAwaited: true);
        Assert.Equal([2], Deployed);
    }

    [Fact]
    public void An_older_event_that_was_overtaken_is_skipped_and_reported_as_replaced()
    {
        Form(hasStores: true);
        _cluster.World.Network.Shape(slot: 1, rate: 1e6, TimeSpan.FromMilliseconds(800));
        Send("deploy", 1, isAwaited: true, sender: 1);
        Send("other", 0, isAwaited: false);
        Send("deploy", 2, isAwaited: true);
        _cluster.Run(4);
        List<EventReport> reports = [];
        Receiver.Agent!.Link.Results.Report(_ids[0], reports.Add);
        _cluster.Run(1);

        Assert.Equal([2], Deployed);
        Assert.Equal(_ids[2], Assert.Single(reports).ReplacedBy);
    }

    private void Form(bool hasStores, string handler = "user:deploy=deploy")
    {
        foreach (Machine machine in (Machine[])[_cluster.Add(), _cluster.Add(), _cluster.Add()])
        {
            machine.Handlers.Add(handler);
            machine.Store = hasStores ? machine.Store : null;
        }

        _cluster.Form(3);
        _cluster.Run(5);
    }

    private void Send(string name, byte version, bool isAwaited, int sender = 0, bool coalesce = true)
    {
        _cluster.Machines[sender].Agent!.Send(
            ByteString.FromText(name), [version], coalesce, (id, _) => _ids.Add(id), isAwaited);
        _cluster.Run(0.1);
    }
}
