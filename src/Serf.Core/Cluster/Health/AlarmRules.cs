using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Deploys.Alarms;
using Serf.Deploys.Kept;
using Serf.Once;
using Serf.Primitives;

namespace Serf.Cluster.Health;

/// <summary>Decides from the nodes' summaries what is broken (<c>docs/protocol/alarms.md#rules</c>).</summary>
/// <inheritdoc cref="RolloutAlarms" path="/param"/>
internal sealed class AlarmRules(
    List<MemberInfo> members, SortedDictionary<string, NodeSummary> summaries, List<KeptStatus> kept,
    Func<MemberInfo, ByteString, bool> mayHandle, long now)
{
    public TurnReport Turns { get; init; } = TurnReport.Empty;

    /// <inheritdoc cref="RolloutAlarms.StartedAt"/>
    public long StartedAt { get; init; }

    /// <inheritdoc cref="AlarmReport" path="/param"/>
    public AlarmReport Report(List<string> unanswered)
    {
        SortedDictionary<string, RolloutSummary> ofRollouts = new(StringComparer.Ordinal);
        foreach ((string node, NodeSummary summary) in summaries)
        {
            ofRollouts.Add(node, summary);
        }

        RolloutAlarms rollouts = new(members, ofRollouts, kept, mayHandle, now)
        {
            Turns = Turns,
            StartedAt = StartedAt,
        };
        List<Alarm> alarms = rollouts.List();
        List<Alarm> notices = rollouts.Notices(alarms);
        List<ByteString> stopped =
            Turns.Stopped.FindAll(name => !notices.Exists(one => one.Kind == Alarm.Trial && one.Name == $"{name}"));
        List<Alarm> failedJobs =
            [.. OnceAlarms.FailedJobs(summaries.Values.SelectMany(static one => one.OnceEnds), now)];
        FaultAlarms faults = new(members, summaries);
        return new([.. alarms, .. failedJobs, .. faults.List(failedJobs)], unanswered)
        {
            FailedEvents = faults.FailedEvents(),
            Backlogs = faults.Backlogs(),
            Turns = Turns with { Stopped = stopped },
            Notices = [.. notices, .. OnceAlarms.TwoVoters(summaries.Values.Select(static one => one.VoterPair))],
        };
    }
}
