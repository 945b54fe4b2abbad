using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Fixtures;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>A sender without a store sends while all stores are down, so its events have no class.</summary>
public sealed class EventsWhileStoresAreDownTests
{
    private static readonly ByteString _name = ByteString.FromText("item");

    private readonly ClusterWorld _world = new(52);
    private readonly MemoryDirectory[] _folders = [new(), new()];
    private readonly SerfHost[] _stores;
    private readonly SerfHost _sender;

    public EventsWhileStoresAreDownTests()
    {
        _stores = [_world.Add("n0", store: _folders[0]), _world.Add("n1", store: _folders[1])];
        _sender = _world.Add("sender");
        _stores[1].Join([_stores[0]]);
        _sender.Join([_stores[0]]);
        _world.Run(6);
        Send("noise", "");
        _world.Kill(_stores[0]);
        _world.Kill(_stores[1]);
    }

    [Fact]
    public void They_wait_in_the_store_that_returns()
    {
        Send("item", "one");
        Send("item", "two");
        Return(0, _sender);

        Assert.Equal(["one", "two"], JobsOfNewQueue(0));
    }

    [Fact]
    public void They_wait_in_a_store_that_fetches_them_from_the_first()
    {
        Send("item", "one");
        Return(0, _sender);
        _world.Kill(_sender);
        Return(1, _stores[0]);
        _world.Kill(_stores[0]);

        Assert.Equal(["one"], JobsOfNewQueue(1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_those_from_the_time_of_a_handler_do_not_wait(bool losesJournal)
    {
        byte[] journal = [.. _folders[0].Files[JobJournal.File]];
        Send("item", "before");
        _sender.Serf.Jobs.WorkQueue.Configure(HandlerRule.Parse("user:item=log"), 1, _world.Now);
        Send("item", "handled");
        _sender.Serf.Jobs.WorkQueue.Configure([], 1, _world.Now);
        Send("item", "after");
        Return(0, _sender);
        if (losesJournal)
        {
            _world.Kill(_stores[0]);
            _folders[0].Files[JobJournal.File] = journal;
            Return(0, _sender);
        }

        Assert.Equal(["before", "after"], JobsOfNewQueue(0));
    }

    [Fact]
    public void One_that_a_handler_receives_late_no_longer_waits_in_another_store()
    {
        Send("item", "handled");
        Return(0, _sender);
        _world.Kill(_stores[0]);
        Return(1, _sender, "user:item=log");
        Return(0, _sender);

        Assert.Equal(1, _stores[1].CountOf("user item"));
        Assert.Empty(JobsOfNewQueue(0));
    }

    [Fact]
    public void A_first_worker_that_also_logs_them_withdraws_none()
    {
        Send("item", "one");
        Return(0, _sender);
        _world.Kill(_stores[0]);
        Return(1, _sender, "user:item=log", "one:item=work");
        Return(0, _sender);

        Assert.Equal(1, _stores[0].Serf.Jobs.WorkQueue.Tables.Open);
    }

    [Fact]
    public void A_job_that_has_ended_meanwhile_does_not_come_back()
    {
        Assert.Null(_sender.Serf.Jobs.Queues.Create(_name, _world.Now));
        Send("item", "ended");
        Send("item", "open");
        Assert.Null(_sender.Serf.Jobs.Queues.Cancel(_sender.Serf.Jobs.Queues.List(_name, phase: null, 9)[0].Id, _world.Now));
        Return(0, _sender);

        Assert.Equal(["open"], Payloads(0));
    }

    private void Send(string name, string payload)
    {
        _sender.BeginEvent(name, payload);
        _world.Run(3);
    }

    private void Return(int index, SerfHost seed, params string[] handlers)
    {
        _stores[index] = _world.Add(
            $"n{index}",
            ClusterWorld.Plain with { ExpectsPeers = true },
            address: _stores[index].Address,
            store: _folders[index],
            prepare: node => node.Jobs.WorkQueue.Configure(
                [.. handlers.SelectMany(static one => HandlerRule.Parse(one))], 1, _world.Now));
        _stores[index].Join([seed]);
        _world.Run(15);
    }

    private string[] JobsOfNewQueue(int index)
    {
        Assert.Null(_stores[index].Serf.Jobs.Queues.Create(_name, _world.Now));
        _world.Run(10);
        return Payloads(index);
    }

    private string[] Payloads(int index) =>
    [
        .. _stores[index].Serf.Jobs.Queues.List(_name, phase: null, 9)
            .Select(static job => ByteString.Copy(job.Event.Payload).ToString()),
    ];
}
