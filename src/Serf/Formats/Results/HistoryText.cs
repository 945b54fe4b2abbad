using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Deploys;
using Serf.Deploys.Formats;
using Serf.Formats.Json;
using Serf.Primitives.Text;

namespace Serf.Formats.Results;

/// <summary>
/// The words for an event of the history. A command has nothing to do with the events or the queue of its name, so
/// its signer stands in for that.
/// </summary>
internal static class HistoryText
{
    public static HistoryEntry WithShownName(HistoryEntry entry) =>
        entry.IsCommand && DeployOf(entry) is null ? entry with { Name = "" } : entry;

    /// <summary>For people: a migration and its run are named by their deploy.</summary>
    public static HistoryEntry WithShownMigration(HistoryEntry entry)
    {
        string payload = ByteText.FromBytes(entry.Payload ?? []);
        if (entry.Kind != HistoryEntry.CommandEvent || Migration.In(payload) is null)
        {
            return entry with { Command = Migration.Shown(entry.Command) };
        }

        // Its only filter is a mark that every node matches.
        return entry with
        {
            Payload = ByteText.ToBytes(Migration.Shown(payload)),
            Target = TargetOf(entry) is { Nodes: [{ } node] } ? node.ToString() : entry.Target,
        };
    }

    /// <param name="closing">The end of its rollout, if people read the text. It tells a passed trial.</param>
    /// <returns><c>deploy app v4</c>; null unless the entry is of a deploy.</returns>
    public static string? DeployOf(HistoryEntry entry, HistoryEntry? closing = null) =>
        VersionOf(entry) is { } version ? $"{KindOfDeploy(closing)} {entry.Name} {version}" : null;

    /// <summary>The entry is of a node that installs a kept version by itself.</summary>
    public static bool IsCatchUp(HistoryEntry entry) =>
        entry.Kind == HistoryEntry.Kept && TargetOf(entry) is { Nodes.Count: > 0 };

    /// <summary>Name and payload, or the version of a deploy, as visible text.</summary>
    /// <inheritdoc cref="DeployOf" path="/param"/>
    public static string Brief(HistoryEntry entry, HistoryEntry? closing = null)
    {
        EventTarget? target = TargetOf(entry);
        string payload = ByteText.FromBytes(entry.Payload ?? []);
        string version = $"{entry.Name} {(target is { IsDeploy: true } ? target.Details!.Label : payload)}".TrimEnd();
        string signer = entry.Signer.Length > 0 ? " by " + entry.Signer : "";
        return VisibleText.Of(target switch
        {
            { Nodes: [{ } node] } when IsCatchUp(entry) => $"{node} catches up with {version}",
            { Details.IsRollback: true } => $"rollback to {version}{signer}",
            { IsDeploy: true } => $"{KindOfDeploy(closing)} {version}{signer}",
            _ when entry.IsCommand && Migration.In(payload) is { } step => $"{step.Title}{signer}: {step.Command}",
            _ when entry.IsCommand => $"command{signer}: {payload}".TrimEnd(),
            _ => version,
        });
    }

    /// <summary>Name and payload, for a line that shows the kind of the entry.</summary>
    public static string Subject(HistoryEntry entry)
    {
        string payload = entry.Payload is null ? "" : " " + ByteText.FromBytes(entry.Payload);
        return entry switch
        {
            _ when DeployOf(entry) is { } deploy => $"{deploy}:{payload}".TrimEnd(':'),
            { Kind: HistoryEntry.CommandEvent } => payload.TrimStart(),
            { IsCommand: true } => "for the command" + payload,
            _ => entry.Name + payload,
        };
    }

    /// <summary>The payload in JSON, marked if it is a command line.</summary>
    public static void WriteSubject(HistoryEntry entry, JsonWriter json)
    {
        if (entry.IsCommand)
        {
            json.Key("is_command"u8).Bool(true);
        }

        if (VersionOf(entry) is { } version)
        {
            json.Text("version"u8, version);
        }

        if (IsCatchUp(entry))
        {
            json.Key("catch_up"u8).Bool(true);
        }

        json.Text("payload"u8, entry.Payload ?? []);
    }

    /// <returns>Empty, or a clause that begins with a comma.</returns>
    public static string SignerOf(HistoryEntry entry) => entry switch
    {
        { Signer.Length: > 0 } => $", signed by {entry.Signer}",
        { IsCommand: true } => ", signer unknown",
        _ => "",
    };

    /// <returns>Null unless the target has options.</returns>
    public static EventTarget? TargetOf(HistoryEntry entry) =>
        entry.WholeTarget.IsEmpty ? null : EventTarget.In(entry.WholeTarget);

    private static string KindOfDeploy(HistoryEntry? closing) =>
        closing is { Detail: ClosingEvent.TrialNote } ? "trial of" : "deploy";

    private static string? VersionOf(HistoryEntry entry)
    {
        if (entry.Version.Length > 0)
        {
            return entry.Version;
        }

        return entry.IsCommand && TargetOf(entry) is { IsDeploy: true } target ? target.Details!.Label : null;
    }
}
