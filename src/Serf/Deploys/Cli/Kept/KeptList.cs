using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Deploys.Alarms;
using Serf.Deploys.Kept;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Kept;

/// <summary>The text of <c>serf kept</c>.</summary>
internal static class KeptList
{
    private const int NameCountMax = 10;

    public static string[] VersionHeading => ["VERSION", "STATE", "BY", "WHEN", "NODES"];

    /// <summary>For people. A node's tags mark a stopped run as failed, and scripts may read that.</summary>
    public static KeptStatus WithStop(KeptStatus status)
    {
        if (status.Verdict != RolloutVerdict.Stopped || status.Attempt?.Serial != status.Serial)
        {
            return status;
        }

        // Some of them may have failed before the stop.
        List<KeptNode> nodes = status.Nodes.ConvertAll(
            static node => node.State == KeptNode.Failed ? node with { State = RememberedVersion.Unfinished } : node);
        return status with { Nodes = nodes };
    }

    /// <summary>A row for each name.</summary>
    public static string OfNames(List<KeptStatus> statuses)
    {
        List<string[]> rows = [["NAME", "KEPT", "BEFORE", "NODES"]];
        rows.AddRange(statuses.ConvertAll<string[]>(
            static one => [one.Name.ToString(), LabelOf(one.Record), LabelOf(one.Before), Describe(one.Nodes)]));
        return statuses.Count > 0 ? OutputFormat.Columns(rows) + "\n" : "";
    }

    /// <summary>A row for each version of one name.</summary>
    /// <param name="now">Milliseconds since 1970.</param>
    public static string OfVersions(KeptStatus status, long now) =>
        OutputFormat.Columns([VersionHeading, .. VersionRows(status, now, NameCountMax)]) + "\n";

    /// <summary>The fields under <see cref="VersionHeading"/>, in the order of the history.</summary>
    /// <param name="nameCountMax">Further nodes of a list are only counted.</param>
    public static List<string[]> VersionRows(KeptStatus status, long now, int nameCountMax)
    {
        List<string[]> rows = [];
        foreach (RememberedVersion version in status.History)
        {
            string state = status.StateOf(version);
            List<string> names = status.NodesOf(version).ConvertAll(static node => node.Name);
            string nodes = names.Count == 0 ? "-" : "installed on " + NameList.Of(names, nameCountMax);
            rows.Add(
            [
                status.NameOf(version), state, SignerOf(version), WhenOf(version.Time, now),
                state == RememberedVersion.Kept ? Describe(status.Nodes, nameCountMax) : nodes,
            ]);
        }

        return rows;
    }

    /// <summary>The status is newer than the report.</summary>
    public static List<Alarm> NoticesOf(KeptStatus status, AlarmReport report)
    {
        Alarm? trial = status.Attempt is { } tried && status.StateOf(tried) == RememberedVersion.Trial
            ? KeptNotices.OfTrial(status, PassedTrial.Of(tried.Record))
            : report.Notices.Find(one => one.Kind == Alarm.Trial && one.Name == $"{status.Name}");
        List<Alarm> checks = report.Notices.FindAll(one => one.Kind == Alarm.Check && one.Name == $"{status.Name}");
        IEnumerable<Alarm> notices = KeptNotices.Of(status, report.Turns, status.IsUniform ? null : trial);
        return [.. notices.Select(notice => KeptNotices.AgreeWith(report.Alarms, notice)), .. checks];
    }

    /// <returns>The alarms and notices of a name. Those with the same remedy share a line.</returns>
    public static IEnumerable<string> LinesOf(KeptStatus status, AlarmReport report)
    {
        List<Alarm> all = report.Alarms.FindAll(one => one.IsOfRollout && one.Name == $"{status.Name}");

        // KeptAftermath says more about these.
        all.RemoveAll(one => one.Nodes.Count > 0 && !one.Nodes.Except(status.Stranded).Any());
        all.AddRange(NoticesOf(status, report).FindAll(notice => !all.Exists(one => one.Text == notice.Text)));
        foreach (IGrouping<string, Alarm> same in all.GroupBy(static one => one.Remedy is "" ? one.Text : one.Remedy))
        {
            IEnumerable<Alarm> first = same.SkipLast(1).Select(static one => one with { Remedy = "" });
            string line = string.Join("; ", first.Append(same.Last()).Select(static one => one.Line));
            yield return same.First().Kind == Alarm.Trial ? line : "Warning: " + line;
        }
    }

    private static string LabelOf(UserEvent? record) => record is null ? "-" : KeptEntry.LabelOf(record);

    private static string SignerOf(RememberedVersion version) => version switch
    {
        { Signer.Length: > 0 } => version.Signer,
        { Record.Signature: not null } => "unlisted key",
        _ => "-",
    };

    private static string WhenOf(long time, long now)
    {
        TimeSpan age = TimeSpan.FromMilliseconds(now - time);
        DateTime date = DateTimeOffset.FromUnixTimeMilliseconds(time).UtcDateTime;
        return age.TotalMinutes switch
        {
            > -1 and < 1 => "just now",
            >= 1 and < 60 => $"{(int)age.TotalMinutes} min ago",
            >= 60 and < 48 * 60 => $"{(int)age.TotalHours} h ago",
            _ => string.Create(CultureInfo.InvariantCulture, $"{date.Year}-{date.Month:00}-{date.Day:00}"),
        };
    }

    private static string Describe(List<KeptNode> nodes, int nameCountMax = NameCountMax)
    {
        List<KeptNode> rest = nodes.FindAll(static node => node.State != KeptNode.Current);
        IEnumerable<string> groups = rest.GroupBy(static node => node.Reason, static node => node.Name)
            .Select(same => $"; {NameList.Of(same.ToList(), nameCountMax)}: {same.Key}");
        return $"{nodes.Count - rest.Count} of {nodes.Count}{string.Concat(groups)}";
    }
}
