using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Kept;

/// <summary>A version that an agent remembers.</summary>
/// <param name="Record">The record, or the attempt of a version that was never kept.</param>
/// <param name="Signer">The name under which the agent lists its key; empty if it does not.</param>
internal sealed record RememberedVersion(UserEvent Record, string Signer)
{
    public const string Kept = "kept";
    public const string Earlier = "earlier";
    public const string Failed = "failed";
    public const string Stopped = "stopped";
    public const string Unfinished = "unfinished";
    public const string Trial = "trial";

    /// <summary>A trial that was rolled back.</summary>
    public const string Undone = "undone";

    public ulong Serial => Record.Keep!.Serial;

    public ulong Content => ContentHash.OfVersion(Record);

    public string Label => KeptEntry.LabelOf(Record);

    /// <summary>When its rollout began by the client's clock, in milliseconds since 1970.</summary>
    public long Time => Record.Details?.Time ?? (long)Math.Min(Serial, KeptDetails.TimeMax);

    /// <summary>It was tried, and never kept.</summary>
    public bool IsAttempt => Record.Keep!.Step == KeepStep.Attempt;
}

/// <summary>One row of <c>serf kept</c>.</summary>
/// <param name="Serial">The highest one that the agent has seen.</param>
/// <param name="Versions">The kept one first.</param>
/// <param name="Warning">Why new nodes would refuse the record; empty if they would not.</param>
internal sealed record KeptStatus(
    ByteString Name, ulong Serial, bool IsUnfinished, List<RememberedVersion> Versions, string Warning,
    List<KeptNode> Nodes)
{
    /// <summary>The last deploy, if its version was never kept; otherwise null.</summary>
    public RememberedVersion? Attempt { get; init; }

    /// <summary>How the client of the <see cref="Attempt"/> has closed it; empty if that is not known.</summary>
    public string Verdict { get; init; } = "";

    /// <inheritdoc cref="KeptEntry.Undone"/>
    public UserEvent? Undone { get; init; }

    /// <summary>The serial of the version to which a rollback without a version leads; 0 for none.</summary>
    public ulong UndoSerial { get; init; }

    /// <summary>No live node is known to have the files of the kept version.</summary>
    public bool LacksFiles { get; init; }

    /// <summary>The nodes that are not selected, but are to hold the files of the kept version.</summary>
    public List<string> Holders { get; init; } = [];

    /// <summary>Null without <see cref="Holders"/>.</summary>
    public string? HoldersText =>
        Holders.Count == 0 ? null : $"Spare copies of the files go to {NameList.Of(Holders)}";

    /// <summary>The default of the next rollout. A forgotten flag must not spread a secret.</summary>
    public bool HasSpareCopies => Record?.Details is not { HasSpareCopies: false }
        && History is not [{ Record.Details.HasSpareCopies: false }, ..];

    /// <summary>The agent has all this on its disk.</summary>
    public bool IsSynced { get; init; }

    /// <summary>Null unless a version is kept.</summary>
    public UserEvent? Record => Versions.Count > 0 ? Versions[0].Record : null;

    /// <summary>Null for none.</summary>
    public UserEvent? Before => Versions.Count > 1 ? Versions[1].Record : null;

    /// <summary>Of the record; empty for none.</summary>
    public string Signer => Versions.Count > 0 ? Versions[0].Signer : "";

    public bool IsDeploy => (Record ?? Attempt?.Record)?.IsDeploy == true;

    public bool IsDeleted => Record is null && !IsUnfinished;

    /// <summary>The attempt, if it has succeeded on some node, and so is past its <c>-before</c>; else null.</summary>
    public RememberedVersion? Trial =>
        Attempt is { Record.Payload.Length: > 0 } tried && NodesOf(tried).Count > 0 ? tried : null;

    /// <summary>The members that have run a version, and that no filter selects any more.</summary>
    public List<string> Unselected { get; init; } = [];

    /// <summary>The names of the nodes that are <see cref="KeptNode.Stranded"/>.</summary>
    public List<string> Stranded =>
        Nodes.FindAll(static node => node.State == KeptNode.Stranded).ConvertAll(static node => node.Name);

    /// <summary>Every live node that is selected has the kept version, and none is stranded.</summary>
    public bool IsUniform => Record is not null && !IsUnfinished
        && Nodes.TrueForAll(static node => node.State is KeptNode.Current or KeptNode.Down);

    /// <summary>And a new node could get it.</summary>
    public bool IsHealthy => IsUniform && Warning.Length == 0 && !LacksFiles;

    /// <summary>The versions and the attempt, the newest first.</summary>
    public List<RememberedVersion> History =>
        [.. Versions.Concat(Attempt is null ? [] : [Attempt]).OrderByDescending(static one => one.Serial)];

    /// <returns>The version that a rollback without a version installs; null if it would change nothing.</returns>
    public static UserEvent? UndoTargetOf(KeptEntry entry, List<KeptNode> nodes)
    {
        if (entry.Record is not { } kept)
        {
            return null;
        }

        // A rollback that has stopped halfway is resumed. One that has reached no node may be impossible.
        if (entry is { IsUnfinished: true, LastRollback: { } back } && back.Keep!.Serial >= entry.NewestSerial)
        {
            return entry.Find(ContentHash.OfVersion(back)) ?? kept;
        }

        // The last deploy has failed or stopped, so the kept version is the one before it.
        ulong lastDeploy = entry.LastDeploy?.Keep!.Serial ?? 0;
        if (lastDeploy > entry.Serial && lastDeploy >= entry.BegunSerial)
        {
            return kept;
        }

        // A canary, or a rollout that 1.19 has stored. Of that, only the content tells whether it is a rollback.
        if (entry.BegunContent != 0)
        {
            bool isRollback = entry is { IsUnfinished: true, Before: not null }
                && entry.Find(entry.BegunContent) == entry.Before;
            return isRollback ? entry.Before : kept;
        }

        // A second rollback only repairs. It must not install what the first has removed.
        if (kept.Details is { IsRollback: true })
        {
            return nodes.Exists(static node => node.State is KeptNode.Differs or KeptNode.Failed) ? kept : null;
        }

        // A node has got a version of which this agent has not heard.
        string before = entry.Before is null ? "" : entry.LabelOf(ContentHash.OfVersion(entry.Before));
        return nodes.Exists(node => node.State == KeptNode.Differs && node.Version != before) ? kept : entry.Before;
    }

    /// <summary>One of the constants of <see cref="RememberedVersion"/>.</summary>
    public string StateOf(RememberedVersion version)
    {
        if (!version.IsAttempt)
        {
            return version.Record == Record ? RememberedVersion.Kept : RememberedVersion.Earlier;
        }

        // Only a trial succeeds without being kept.
        if (Verdict == RolloutVerdict.Ok)
        {
            return version.Serial < Serial ? RememberedVersion.Undone : RememberedVersion.Trial;
        }

        if (Verdict.Length > 0)
        {
            return Verdict == RolloutVerdict.Stopped ? RememberedVersion.Stopped : RememberedVersion.Failed;
        }

        // Only its client knows whether a rollout without a failure still goes on.
        bool isOver = version.Serial < Serial || Nodes.Exists(static node => node.State == KeptNode.Failed);
        return isOver ? RememberedVersion.Failed : RememberedVersion.Unfinished;
    }

    /// <summary>The label under which tags show the version, and by which a rollback selects it.</summary>
    public string NameOf(RememberedVersion version)
    {
        RememberedVersion? first = Versions.Find(one => one.Label == version.Label);
        bool isPlain = first is null || first == version;
        return isPlain ? version.Label : KeptEntry.FullLabelOf(version.Label, version.Content);
    }

    /// <summary>The nodes whose tag shows this version.</summary>
    public List<KeptNode> NodesOf(RememberedVersion version)
    {
        string name = NameOf(version);
        return Nodes.FindAll(node => node.Version == name && node.State != KeptNode.Down);
    }
}
