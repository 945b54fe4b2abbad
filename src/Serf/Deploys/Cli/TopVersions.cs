using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Formatting;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Deploys.Cli.Kept;
using Serf.Deploys.Kept;

namespace Serf.Deploys.Cli;

/// <summary>The rows of the kept names in <c>serf top</c>. A name is red only while the agent has its alarm.</summary>
/// <param name="now">Milliseconds since 1970.</param>
internal sealed class TopVersions(List<KeptStatus> statuses, AlarmReport report, long now)
{
    /// <summary>The names with an alarm come first, and then the others whose servers differ.</summary>
    public IEnumerable<(Colour, string[])> ForPeople(bool showsOld)
    {
        foreach (KeptStatus status in statuses.OrderByDescending(HasAlarm).ThenBy(static one => one.IsHealthy))
        {
            foreach ((RememberedVersion version, Colour colour, string[] fields) in RowsOf(status))
            {
                if (status.StateOf(version) == RememberedVersion.Kept)
                {
                    yield return (colour, [.. fields[..^1], "installed on " + fields[^1]]);
                }
                else if (showsOld || version == status.History[0] || status.NodesOf(version).Count > 0)
                {
                    yield return (colour, fields);
                }
            }
        }
    }

    private bool HasAlarm(KeptStatus status) =>
        report.Alarms.Exists(alarm => alarm.IsOfRollout && alarm.Name == status.Name.ToString());

    private IEnumerable<(RememberedVersion Version, Colour Colour, string[] Fields)> RowsOf(KeptStatus status)
    {
        // Longer lists would push the failed nodes off the screen.
        List<string[]> rows = KeptList.VersionRows(KeptList.WithStop(status), now, nameCountMax: 2);
        foreach ((RememberedVersion version, string[] row) in status.History.Zip(rows))
        {
            row[1] = EndOf(status, version) ?? row[1];
            yield return (version, ColourOf(status, version), [status.Name.ToString(), .. row]);
        }
    }

    // The tags of live nodes show neither a stop, nor the failure of a node that has died since. The alarm does.
    private string? EndOf(KeptStatus status, RememberedVersion version)
    {
        Alarm? alarm = report.Alarms.Find(one => one.Kind == Alarm.Rollout && one.Name == status.Name.ToString());
        if (alarm is null || !version.IsAttempt || version.Serial < status.Serial)
        {
            return null;
        }

        // The alarm may be that of the deploy before.
        if (report.Turns.HasClient(status.Name) || status.Verdict.Length > 0)
        {
            return null;
        }

        return FailureText.KindOf(alarm.Reason).IsStop ? RolloutVerdict.Stopped : RememberedVersion.Failed;
    }

    private Colour ColourOf(KeptStatus status, RememberedVersion version) => status.StateOf(version) switch
    {
        _ when HasAlarm(status) && version == status.History[0] => Colour.Bad,
        RememberedVersion.Kept => status.IsHealthy ? Colour.Good : Colour.Warning,
        RememberedVersion.Unfinished or RememberedVersion.Trial => Colour.Warning,
        _ => Colour.Faint,
    };
}
