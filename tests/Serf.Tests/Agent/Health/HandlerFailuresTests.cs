using System;
using System.Collections.Generic;
using Serf.Agent.Health;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Deploys;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Health;

public sealed class HandlerFailuresTests
{
    private readonly HandlerFailures _failures = new();

    [Fact]
    public void A_failure_lasts_until_the_same_work_has_succeeded()
    {
        _failures.Record(Event("purge", 1), "a.sh", "exit status 1", At(0));

        _failures.Record(Event("purge", 2), "a.sh", null, At(1));
        _failures.Record(Event("purge", 1), "b.sh", null, At(1));
        _failures.Record(Event("other", 1), "a.sh", null, At(1));
        Assert.Equal(["purge: exit status 1"], Faults(1));

        _failures.Record(Event("purge", 1), "a.sh", null, At(2));
        Assert.Empty(Faults(2));
    }

    [Fact]
    public void A_name_has_its_last_failure_for_ten_minutes()
    {
        for (byte payload = 0; payload < 200; payload++)
        {
            _failures.Record(Event("purge", payload), "a.sh", $"exit status {payload}", At(0));
        }

        _failures.Record(new MemberEvent(SerfEventKind.MemberJoin, []), "a.sh", "timeout", At(5));

        Assert.Equal(["member-join: timeout", "purge: exit status 199"], Faults(9));
        Assert.Equal(["member-join: timeout"], Faults(10));
    }

    [Fact]
    public void A_batch_has_the_alarm_of_its_rollout()
    {
        ByteString name = EventTarget.Of([], []).ForBatch([], new EventId(1, 1)).AddTo(ByteString.FromText("deploy"));

        _failures.Record(new UserEvent(1, name, null, false), "a.sh", "exit status 1", At(0));

        Assert.Empty(Faults(0));
    }

    [Fact]
    public void An_event_that_a_newer_one_replaces_is_no_failure_and_ends_none()
    {
        _failures.Record(Event("site", 1), "a.sh", FailureText.LaterRollout, At(0));
        Assert.Empty(Faults(0));

        _failures.Record(Event("site", 1), "a.sh", "exit status 1", At(0));
        _failures.Record(Event("site", 1), "a.sh", FailureText.ReplacedBy(new EventId(2, 2)), At(0));
        Assert.Equal(["site: exit status 1"], Faults(0));
    }

    private static Instant At(int minutes) => default(Instant) + TimeSpan.FromMinutes(minutes);

    private static UserEvent Event(string name, byte payload) => new(1, ByteString.FromText(name), [payload], false);

    private List<string> Faults(int minutes)
    {
        List<NodeFault> faults = [];
        _failures.AddTo(faults, At(minutes));
        return faults.ConvertAll(fault => $"{fault.Name}: {fault.Reason}");
    }
}
