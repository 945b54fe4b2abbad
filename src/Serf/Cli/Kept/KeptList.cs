using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Cluster.Kept;
using Serf.Primitives.Text;

namespace Serf.Cli.Kept;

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

    /// <returns>What no row shows, and what to do about it.</returns>
    public static IEnumerable<string> WarningsOf(KeptStatus status, TurnReport turns)
    {
        string name = ShellWord.Of(status.Name.ToString());

        // The verdict still tells of a failed node that has died since.
        bool hasFailure = status.Verdict == RolloutVerdict.Failed
            || status.Nodes.Exists(static node => node.State == KeptNode.Failed);
        if (turns.HasStopped(status) && !hasFailure && status is { IsDeploy: true, Record: not null, Trial: { } trial })
        {
            yield return $"a rollout of {status.Name} has not finished, and has stopped or is a trial. "
                + $"Finish: serf deploy {name} {ShellWord.Of(status.NameOf(trial))}    Undo: serf rollback {name}";
        }
        else if (turns.HasStopped(status))
        {
            string undo = status.Record is null ? "kept -delete" : "rollback";
            yield return $"a rollout of {status.Name} has not finished, and has stopped. "
                + $"Repeat its command, or run: serf {undo} {name}";
        }
        else if (status.IsUnfinished && !turns.HasClient(status.Name))
        {
            yield return $"a rollout of {status.Name} has not finished, and may still run";
        }

        if (status.Unselected.Count > 0)
        {
            yield return $"{status.Name} was installed on {NameList.Of(status.Unselected)}, which it no longer "
                + "selects. Nothing updates or removes it there";
        }

        if (status.Warning.Length > 0)
        {
            yield return $"new nodes refuse {status.Name}: {status.Warning}. Repeat its command as a listed signer";
        }

        if (status.LacksFiles)
        {
            yield return $"new nodes cannot get {status.Name}: no live node has its files. Repeat its command";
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
