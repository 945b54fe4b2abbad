using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Health;
using Xunit;

namespace Serf.Core.Tests.Cluster.Health;

public sealed class MemberAlarmsTests
{
    [Fact]
    public void Each_reason_has_one_alarm_with_its_nodes_and_its_remedy()
    {
        List<Alarm> alarms = new MemberAlarms("web1")
        {
            NotReadyReason = "wrong key",
            Missing = [new("db2", true, 20, "no answer"), new("db1", true, 10, "refused"), new("db3", false, 30, "stopped")],
            DiskErrors = [new("web2", "no space")],
            WrongClocks = [new("web2", "1h ahead"), new("web3", "2h ahead")],
            MissingVoters = "db1, db2",
        }.List();

        Assert.Equal(
            [
                "not-ready: web1 has not joined its cluster (wrong key) web1",
                "member-failed: db1, db2 have failed (db2: no answer) db1 db2",
                "member-stopped: db3 has stopped () db3",
                "disk: Failing disk on web2 (no space) web2",
                "clock: Wrong clock on web2, web3 (web2: 1h ahead) web2 web3",
                "once-blocked: serf once is blocked (missing voters: db1, db2) ",
            ],
            alarms.Select(one => $"{one.Kind}: {one.Text} ({one.Reason}) {string.Join(' ', one.Nodes)}"));
        Assert.All(alarms, one => Assert.NotEmpty(one.Remedy));
        Assert.Empty(new MemberAlarms("web1").List());
    }

    [Theory]
    [InlineData("db1", "db1")]
    [InlineData("a; reboot", "'a; reboot'")]
    [InlineData("-h", "NODE")]
    public void The_command_that_removes_a_member_is_safe_to_paste(string name, string word) => Assert.EndsWith(
        "serf force-leave -prune " + word,
        new MemberAlarms("web1") { Missing = [new(name, true, 0, "")] }.List().Single().Remedy,
        StringComparison.Ordinal);
}
