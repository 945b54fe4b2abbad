using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Health;
using Serf.Cluster.Members;
using Serf.Once;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Core.Tests.Cluster.Health;

public sealed class FaultAlarmsTests
{
    private const long Now = 1_000_000_000;
    private const long Minute = 60_000;

    private readonly List<MemberInfo> _members = [];
    private readonly SortedDictionary<string, NodeSummary> _summaries = new(StringComparer.Ordinal);

    [Fact]
    public void Faults_of_one_kind_and_name_share_an_alarm()
    {
        NodeFault purge = new(Alarm.HandlerFailed, "purge", "exit status 1", "7-00000000000000ff");
        Node("web1", new([], []) { Faults = [new(Alarm.ReloadFailed), purge] });
        Node("web2", new([], []) { Faults = [purge, new("of-a-later-release")] });

        Assert.Equal(
            ["The configuration of web1 is not in effect", "A handler for purge has failed on web1, web2", "of-a-later-release on web2"],
            Texts());
        Assert.EndsWith("serf event -retry=7-00000000000000ff", Alarms()[1].Remedy, StringComparison.Ordinal);
    }

    [Fact]
    public void Only_a_server_is_missed_while_it_stops()
    {
        Node("pod", new([], []) { IsStopping = true });
        Node("web1", new([], []) { IsStopping = true });
        _members[1] = _members[1] with { Lifetime = NodeLifetime.Lasting };

        Assert.Equal(["web1 is stopping"], Texts());
    }

    [Theory]
    [InlineData(-14, 0, false)]
    [InlineData(-16, 0, true)]
    [InlineData(-16, -14, false)]
    [InlineData(-30, -16, true)]
    [InlineData(0, 0, true)]
    [InlineData(-16, 600, true)]
    public void A_job_is_overdue_unless_some_node_knows_a_recent_success(int first, int second, bool isOverdue)
    {
        Node("web1", WithJobs(Backup(first) with { FirstSeenAt = Now - (40 * Minute) }));
        Node("web2", WithJobs(Backup(second)));

        Assert.Equal(isOverdue ? ["Job backup is overdue"] : [], Texts());
    }

    [Fact]
    public void A_job_that_has_failed_is_not_also_overdue()
    {
        Node("web1", WithJobs(Backup(-16)) with { OnceEnds = [new("backup", Now, "web1", "exit status 1")] });

        Assert.Equal(["Job backup failed on web1"], Texts());
    }

    [Fact]
    public void A_summary_has_room_for_all_timely_jobs_beside_many_faults()
    {
        OnceJob[] jobs = [.. Enumerable.Range(0, OnceJobs.CountMax).Select(number => Backup(-1) with { Name = $"job{number}" })];
        NodeFault fault = new(Alarm.HandlerFailed, new string('n', 9000), new string('r', 9000));

        Node("web1", WithJobs(jobs) with { Faults = [.. Enumerable.Repeat(fault, 100)] });

        Assert.Equal(OnceJobs.CountMax, _summaries["web1"].TimelyJobs.Count);
        Assert.Single(Alarms());
    }

    /// <param name="minutes">Until its last success; 0 for none.</param>
    private static OnceJob Backup(int minutes) =>
        new("backup", Now - Minute) { Period = TimeSpan.FromMinutes(10), SucceededAt = minutes == 0 ? 0 : Now + (minutes * Minute) };

    private static NodeSummary WithJobs(params OnceJob[] jobs) =>
        new([], []) { TimelyJobs = OnceTimeliness.Timely([.. jobs], Now), Faults = OnceTimeliness.Overdue([.. jobs], Now) };

    private void Node(string name, NodeSummary summary)
    {
        _members.Add(new(ByteString.FromText(name), default, Tags.Empty, MemberStatus.Alive, default));
        _summaries[name] = NodeSummary.In([summary.ToResult()])!;
    }

    private List<Alarm> Alarms() => new AlarmRules(_members, _summaries, [], (_, _) => true, Now).Report([]).Alarms;

    private List<string> Texts() => Alarms().ConvertAll(alarm => alarm.Text);
}
