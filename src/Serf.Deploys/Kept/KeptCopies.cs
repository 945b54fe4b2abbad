using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;

namespace Serf.Deploys.Kept;

/// <summary>
/// Decides which files of kept versions this node holds, and fetches them, so that they outlive the nodes that run them
/// (<c>docs/protocol/kept.md#files</c>).
/// </summary>
/// <param name="mayHaveStore">False for a member that is known to have no event store.</param>
internal sealed class KeptCopies(
    NodeContext node, IMemberView members, KeptTable table, FileExchange files, Predicate<ClusterMember> mayHaveStore)
    : NodePart(node)
{
    // A fetch goes on for minutes if a member is down, but a live holder answers sooner than this.
    private static readonly TimeSpan _searchTime = TimeSpan.FromSeconds(4);

    private readonly CopyHolders _holders = new(node, members, mayHaveStore);
    private readonly List<HeldCopy> _copies = [];

    /// <summary>The table or the members have changed.</summary>
    public void Wake(Instant now)
    {
        if (table.Entries.Count > 0)
        {
            DueAt = Instant.Min(DueAt, now + CopyHolders.SettleTime);
        }
    }

    /// <summary>The table has taken a version, an attempt or a deletion.</summary>
    public void OnStepTaken(Instant now)
    {
        files.RecordSteps(table.Steps(), now);
        Wake(now);
    }

    /// <summary>Finds out whether any live node has the files of a version, by fetching them.</summary>
    public void Probe(UserEvent record, Instant now)
    {
        if (!Allows(record, Node.Tags))
        {
            return;
        }

        HeldCopy copy = Use(record);
        if (!copy.IsRunning && now >= copy.FailedAt + HeldCopy.ShortestPause)
        {
            Fetch(copy, record, now);
        }
    }

    /// <summary>A fetch has just begun, and no member has answered yet. A client waits for that.</summary>
    public bool IsSearching(Instant now) => _copies.Exists(
        one => one.IsRunning && now < one.BegunAt + _searchTime && files.ManifestOf(one.Id) is null);

    /// <inheritdoc cref="KeptStatus.LacksFiles"/>
    public bool LacksFiles(KeptEntry entry, List<KeptNode> nodes)
    {
        if (entry.Record is not { Files: { } kept } record || HasSource(kept.Id))
        {
            return false;
        }

        // This node must not search by fetching, and any selected node may have the files.
        if (!Allows(record, Node.Tags))
        {
            return nodes.TrueForAll(static node => node.State == KeptNode.Down);
        }

        return !nodes.Exists(static node => node.State == KeptNode.Current);
    }

    /// <inheritdoc cref="KeptStatus.Holders"/>
    public List<string> SpareHoldersOf(KeptEntry entry)
    {
        if (entry.Record is not { Files: { } kept, Details: not { HasSpareCopies: false } } record)
        {
            return [];
        }

        // The agent through which the files were sent keeps them too.
        List<Holder> holders = HoldersOf(record, record);
        if (files.Has(kept.Id))
        {
            holders.Add(new(Node.Name, Node.Tags));
        }

        return
        [
            .. holders.Where(one => !record.Suits(one.Tags)).Select(static one => one.Name.ToString())
                .Distinct().Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>The IDs of the files that stay, unless they are among <see cref="SpareFiles"/>.</summary>
    public IEnumerable<ByteString> NeededFiles() =>
        Needed().Where(one => Allows(one, Node.Tags) || HasRun(one)).Select(static one => one.Files!.Id);

    /// <param name="needed">The files of jobs.</param>
    /// <returns>The IDs of the files that give way to this node's own deploys. Kept versions come last.</returns>
    public List<ByteString> SpareFiles(HashSet<ByteString> needed)
    {
        List<UserEvent> versions = Needed();
        needed.UnionWith(versions.Where(one => !IsSpare(one)).Select(static one => one.Files!.Id));
        return
        [
            .. versions.OrderBy(one => one == table.Find(one.Name)!.Record).Select(static one => one.Files!.Id)
                .Where(id => !needed.Contains(id)).Distinct(),
        ];
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        DiscardForbidden(now);
        List<UserEvent> versions = Needed().FindAll(one => Allows(one, Node.Tags));
        foreach (HeldCopy outdated in _copies.FindAll(copy => !versions.Exists(one => one.Files!.Id == copy.Id)))
        {
            _copies.Remove(outdated);
            outdated.Cancel();
        }

        foreach (UserEvent version in versions)
        {
            if (!Node.IsAlive || files.Has(version.Files!.Id) || !IsHolder(version))
            {
                continue;
            }

            HeldCopy copy = Use(version);
            if (copy.IsRunning)
            {
                continue;
            }

            if (copy.RetryAt <= now)
            {
                Fetch(copy, version, now);
            }
            else
            {
                DueAt = Instant.Min(DueAt, copy.RetryAt);
            }
        }
    }

    public override void Verify() => _copies.ForEach(
        copy => Invariant.Holds(_copies.Find(one => one.Id == copy.Id) == copy, "files have one fetch"));

    private List<UserEvent> Needed() =>
        [.. table.Entries.SelectMany(static entry => entry.Needed).Where(static one => one.Files is not null)];

    // This node has the files, or is getting them from a member.
    private bool HasSource(ByteString id) => files.Has(id)
        || (files.ManifestOf(id) is not null && _copies.Exists(one => one.Id == id && one.IsRunning));

    private bool HasRun(UserEvent version) => table.Find(version.Name)!.Content == ContentHash.OfVersion(version);

    // Whether a node with these tags may have the files. The kept version's flag covers the earlier ones too.
    private bool Allows(UserEvent version, Tags tags)
    {
        bool isCovered = table.Find(version.Name)?.Record is { Details.HasSpareCopies: false } kept
            && version.Keep!.Serial < kept.Keep!.Serial;
        return (version.Details is not { HasSpareCopies: false } && !isCovered) || version.Suits(tags);
    }

    private bool IsSpare(UserEvent version)
    {
        if (version.Suits(Node.Tags) || HasRun(version))
        {
            return false;
        }

        // If no member runs the name, this copy may be the last.
        ByteString tag = ByteString.FromText(KeptEntry.TagPrefix + version.Name);
        return members.FindOthers(one => one.Status == MemberStatus.Alive && !one.Tags[tag.Span].IsEmpty).Count > 0;
    }

    private void DiscardForbidden(Instant now)
    {
        List<UserEvent> steps =
        [
            .. table.Entries.SelectMany(static entry => entry.Versions.Append(entry.OpenAttempt)).OfType<UserEvent>()
                .Where(static one => one.Files is not null),
        ];

        // A node that has run the name keeps what it has, or renaming a role would remove all copies.
        List<UserEvent> allowed = steps.FindAll(one => Allows(one, Node.Tags) || table.Find(one.Name)!.Content != 0);
        foreach (UserEvent step in steps.Except(allowed))
        {
            if (!allowed.Exists(one => one.Files!.Id == step.Files!.Id))
            {
                files.Discard(step.Files!.Id, now);
            }
        }
    }

    private bool IsHolder(UserEvent version) =>
        HoldersOf(version, table.Find(version.Name)!.Record!).Exists(one => one.Name == Node.Name);

    private List<Holder> HoldersOf(UserEvent version, UserEvent kept)
    {
        // A holder that reboots keeps its place.
        List<Holder> lasting = _holders.Candidates(
            static one => one.Release.IsSupported && (one.Status == MemberStatus.Alive || one.IsExpected));

        // A deploy without a filter may carry what is meant only for servers.
        lasting.RemoveAll(one => (version.IsDeploy && CommandsTag.RunsNone(one.Tags)) || !Allows(version, one.Tags));

        // Selected nodes come last, because they have the kept version anyway.
        return CopyHolders.Choose(lasting, kept.Name, one => !kept.Suits(one.Tags));
    }

    private HeldCopy Use(UserEvent record)
    {
        if (_copies.Find(one => one.Id == record.Files!.Id) is not { } copy)
        {
            copy = new HeldCopy(Node, files, record.Files!.Id);
            _copies.Add(copy);
        }

        return copy;
    }

    private void Fetch(HeldCopy copy, UserEvent record, Instant now) =>
        copy.Fetch(record, (error, at) => Fetched(record, error, at), now);

    private void Fetched(UserEvent record, string? error, Instant now)
    {
        if (error is not null)
        {
            string version = $"{record.Name} {KeptEntry.LabelOf(record)}";
            Node.Log.Write(LogLevel.Warn, $"serf: Cannot hold a copy of the files of {version}: {error}");
            Wake(now);
        }
    }
}
