using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Fixtures;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class JobMarkerTests
{
    private static readonly ByteString _name = ByteString.FromText("queue");

    [Theory]
    [InlineData("one:queue=work", "2.0.0", true)]
    [InlineData("one:queue=work", "1.24.0", true)]
    [InlineData("one:queue=work", "1.1.0", false)]
    [InlineData("one:queue=work", "", false)]
    [InlineData("user:other=work", "2.0.0", true)]
    [InlineData("user:other=work", "", false)]
    [InlineData("user:queue=work", "2.0.0", false)]
    [InlineData("work", "2.0.0", false)]
    public void Only_an_event_that_may_be_a_job_is_marked_and_only_if_no_member_minds(string handler, string release, bool isMarked)
    {
        ClusterWorld world = Cluster(handler, ProgramRelease.Parse(release));

        UserEvent received = Send(world, _name, []);

        Assert.Equal(isMarked, received.WireName != _name);
        Assert.Equal((_name, _name, null, true), (received.Name, received.MergeName, received.Target, received.IsForThisNode));
    }

    [Fact]
    public void Jobs_are_marked_again_once_the_member_without_targets_has_left()
    {
        ClusterWorld world = Cluster("one:queue=work", default);
        SerfHost foreign = world.Hosts[2];
        world.Kill(foreign);
        world.Run(20);
        Assert.Equal(_name, Send(world, _name, []).WireName);

        world.Hosts[0].ForceLeave(foreign.Serf.Name.ToString());
        world.Run(5);

        Assert.NotEqual(_name, Send(world, _name, []).WireName);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(8)]
    public void The_mark_changes_no_target(int filterCount)
    {
        ClusterWorld world = Cluster("one:queue=work", ProgramRelease.Current);
        EventTarget target = new([world.Hosts[0].Serf.Name], SerfHost.TagsOf([.. Enumerable.Range(0, filterCount).Select(static n => ($"t{n}", ""))]));
        ByteString wireName = target.AddTo(_name);

        UserEvent received = Send(world, wireName, []);

        Assert.NotEqual(wireName, received.WireName);
        Assert.Equal(wireName, received.MergeName);
        Assert.Equal([true, false, false], world.Hosts.Select(host => received.Target!.Selects(host.Serf.Name, Tags.Empty)));
    }

    [Fact]
    public void The_mark_is_a_filter_that_every_node_matches()
    {
        ByteString marked = new SenderMark(0x040_000_001).AddTo("q"u8);

        Assert.Equal([.. "q\0"u8, 0xC1, .. "\0\b\0#100001\0"u8], marked.Span.ToArray());
        Assert.True(EventTarget.In(marked).Selects(_name, Tags.Empty));
    }

    [Fact]
    public void The_mark_takes_nothing_from_the_size_limit()
    {
        foreach ((string handler, int limit) in ((string, int)[])[("user:other=work", 512), ("one:queue=work", Limits.UserEventSizeMax)])
        {
            ClusterWorld world = Cluster(handler, ProgramRelease.Current);
            int size = limit;
            while (!Accepts(world.Hosts[1], size))
            {
                size--;
            }

            UserEvent received = Send(world, _name, new byte[size]);

            Assert.Equal(limit == 512, received.WireName != _name);
            Assert.InRange(size, limit - 100, limit);
            Assert.True(limit != 512 || size + _name.Length >= 478);
        }

        static bool Accepts(SerfHost host, int size)
        {
            bool isAccepted = true;
            host.Serf.SendUserEvent(_name.Span, new byte[size], false, 0, (_, rejection) => isAccepted = rejection is null, host.Now);
            return isAccepted;
        }
    }

    [Theory]
    [InlineData("one:queue=work", 9100, null)]
    [InlineData("one:queue=work", 9200, "^job exceeds limit of 9216 bytes: it has 92.. when encoded.*event store")]
    [InlineData("user:queue=work", 600, "^user event exceeds configured limit of 512 bytes before encoding$")]
    [InlineData("user:other=work", 600, "^user event exceeds configured limit of 512 bytes before encoding$")]
    public void Only_a_job_may_exceed_the_configured_size(string handler, int size, string? error)
    {
        ClusterWorld world = Cluster(handler, ProgramRelease.Current);
        List<string> errors = [];

        world.Hosts[1].Serf.SendUserEvent(_name.Span, new byte[size], false, 0, (_, rejection) => errors.Add(rejection?.Text ?? ""), world.Now);
        world.Run(2);

        Assert.Matches(error ?? "^$", Assert.Single(errors));
        Assert.Equal(error is null ? 1 : 0, world.Hosts[0].Serf.Jobs.Queues.CountOpen(_name));
    }

    [Theory]
    [InlineData("one:queue=work", true)]
    [InlineData("user:queue=work", false)]
    public void Deciding_about_the_same_name_again_allocates_nothing(string handler, bool isMarked)
    {
        IQueueDirectory sender = Cluster(handler, ProgramRelease.Current).Hosts[1].Serf.Jobs.WorkQueue;
        ByteString marked = default;

        Assert.Equal(0, Allocation.Least(() => marked = sender.MarkedName(_name.Span)));
        Assert.Equal(isMarked, !marked.IsEmpty);
    }

    [Fact]
    public void Jobs_in_a_row_share_their_name_and_another_name_stays_apart()
    {
        ClusterWorld world = Cluster("one:queue=work", ProgramRelease.Current);

        string[] names = ["queue", "queue", "other", "queue"];
        UserEvent[] received = [.. names.Select(name => Send(world, ByteString.FromText(name), []))];

        Assert.Equal(names, received.Select(static one => one.Name.ToString()));
        Assert.All(received, static one => Assert.True(SenderMark.IsIn(one.WireName.Span)));
        UserEvent[] own = [.. world.Hosts[1].Delivered.OfType<UserEvent>()];
        Assert.Equal(names, own.Select(static one => one.Name.ToString()));
        Assert.True(own[0].Name.Span.Overlaps(own[1].Name.Span));
        Assert.True(received[0].Name.Span.Overlaps(received[1].Name.Span));
    }

    [Theory]
    [InlineData("2.0.0", 100, true)]
    [InlineData("2.0.0", 9_100, false)]
    [InlineData("", 100, false)]
    public void A_trace_changes_nothing_else_and_is_dropped_if_it_would(string release, int size, bool isKept)
    {
        const string Trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        ClusterWorld world = Cluster("one:queue=work", ProgramRelease.Parse(release));

        world.Hosts[1].Serf.SendUserEvent(
            _name.Span, new byte[size], false, 0, static (_, _) => { }, world.Now, trace: ByteString.FromText(Trace));
        world.Run(2);

        UserEvent job = Assert.Single(world.Hosts[0].Delivered.OfType<UserEvent>());
        Assert.Equal((isKept ? Trace : null, _name, null, size), (job.Trace, job.MergeName, job.Target, job.Payload!.Length));
        Assert.Equal(release != "", SenderMark.IsIn(job.WireName.Span));
        Assert.True(!isKept || EventTarget.In(job.WireName).Selects(_name, Tags.Empty));
    }

    [Fact]
    public void A_trace_is_no_filter_of_a_target_that_has_all_its_filters()
    {
        const string Trace = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
        ClusterWorld world = Cluster("one:queue=work", ProgramRelease.Parse("2.0.0"));
        EventTarget target = EventTarget.Of(
            [world.Hosts[0].Serf.Name],
            [.. Enumerable.Range(0, EventTarget.TagCountMax).Select(static number =>
                KeyValuePair.Create(ByteString.FromText($"t{number}"), ByteString.FromText(".*")))]);

        world.Hosts[1].Serf.SendUserEvent(
            target.AddTo(_name).Span, [1], false, 0, static (_, _) => { }, world.Now, trace: ByteString.FromText(Trace));
        world.Run(2);

        UserEvent job = Assert.Single(world.Hosts[0].Delivered.OfType<UserEvent>());
        Assert.Equal((Trace, target.Bytes, true), (job.Trace, job.Target!.Bytes, job.IsForThisNode));
    }

    [Theory]
    [InlineData("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-0")]
    [InlineData("00-0af7651916cd43dd8448eb211c80319c-b7ad6b716920333\0-01")]
    [InlineData("00-0af7651916cd43dd8448eb211c80319c0b7ad6b7169203331-01")]
    [InlineData("ff-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")]
    public void A_malformed_trace_of_a_peer_reaches_no_handler(string trace) => Assert.Null(
        TraceMark.In(TraceMark.AddTo(new SenderMark(1).AddTo("q"u8).Span, ByteString.FromText(trace).Span).Span));

    // The first node has the handler, the second sends, and the third has the given release.
    private static ClusterWorld Cluster(string handler, ProgramRelease release)
    {
        ClusterWorld world = new(1);
        foreach (ProgramRelease own in (ProgramRelease[])[ProgramRelease.Current, ProgramRelease.Current, release])
        {
            SerfOptions options = ClusterWorld.Plain with { AnnouncedRelease = own, UserEventSizeMax = 512 };
            SerfHost host = world.Add($"n{world.Hosts.Count}", options, store: new MemoryDirectory());
            host.Serf.Jobs.WorkQueue.Configure(world.Hosts.Count == 1 ? [.. HandlerRule.Parse(handler)] : [], 1, world.Now);
            if (world.Hosts.Count > 1)
            {
                host.Join(world.Hosts.Take(1));
            }

            world.Run(1);
        }

        world.Run(12);
        return world;
    }

    // The sender is told the ID under which others receive the event.
    private static UserEvent Send(ClusterWorld world, ByteString wireName, byte[] payload)
    {
        List<EventId> ids = [];
        world.Hosts[1].Serf.SendUserEvent(wireName.Span, payload, coalesce: false, lifetime: 0, (id, _) => ids.Add(id), world.Now);
        world.Run(2);
        return Assert.Single(world.Hosts[0].Delivered.OfType<UserEvent>(), userEvent => userEvent.Id == ids.Single());
    }
}
