using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;

namespace Serf.Cluster.Kept;

/// <summary>
/// Fetches the files of kept versions that this node does not run, so that they outlive the nodes that do
/// (<c>docs/protocol/kept.md#files</c>). Each node decides alone, by rendezvous hashing over the lasting members.
/// </summary>
/// <param name="mayHaveStore">False for a member that is known to have no event store.</param>
internal sealed class KeptCopies(
    NodeContext node, IMemberView members, KeptTable table, FileExchange files, Predicate<ClusterMember> mayHaveStore)
    : NodePart(node)
{
    public const int HolderCountMax = 3;

    // Members change in bursts.
    private static readonly TimeSpan _settleTime = TimeSpan.FromSeconds(1);

    // A fetch goes on for minutes if a member is down, but a live holder answers sooner than this.
    private static readonly TimeSpan _searchTime = TimeSpan.FromSeconds(4);

    // After a fetch that has failed, as when no live member has the files or this node has no room.
    private static readonly Backoff _backoff = new(TimeSpan.FromSeconds(10), TimeSpan.FromHours(1));

    private readonly List<Copy> _copies = [];

    /// <summary>The table or the members have changed.</summary>
    public void Wake(Instant now)
    {
        if (table.Entries.Count > 0)
        {
            DueAt = Instant.Min(DueAt, now + _settleTime);
        }
    }

    /// <summary>Finds out whether any live node has the files of a version, by fetching them.</summary>
    public void Probe(UserEvent record, Instant now)
    {
        Copy copy = Use(record);
        if (!copy.Fetch.IsRunning && now >= copy.FailedAt + _backoff.DelayAfter(0))
        {
            Fetch(copy, now);
        }
    }

    /// <summary>A fetch has just begun, and no member has answered yet. A client waits for that.</summary>
    public bool IsSearching(Instant now) => _copies.Exists(
        one => one.Fetch.IsRunning && now < one.BegunAt + _searchTime && files.ManifestOf(one.Id) is null);

    /// <summary>This node has the files, or is getting them from a member.</summary>
    public bool HasSource(ByteString id) => files.Has(id)
        || (files.ManifestOf(id) is not null && _copies.Exists(one => one.Id == id && one.Fetch.IsRunning));

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        List<UserEvent> versions =
            [.. table.Entries.SelectMany(static entry => entry.Needed).Where(static one => one.Files is not null)];
        foreach (Copy outdated in _copies.FindAll(copy => !versions.Exists(one => one.Files!.Id == copy.Id)))
        {
            _copies.Remove(outdated);
            outdated.Fetch.Cancel();
        }

        foreach (UserEvent version in versions)
        {
            if (!Node.IsAlive || files.Has(version.Files!.Id) || !IsHolder(table.Find(version.Name)!.Record!))
            {
                continue;
            }

            Copy copy = Use(version);
            if (copy.Fetch.IsRunning)
            {
                continue;
            }

            Instant retryAt = copy.FailedAt + _backoff.DelayAfter(Math.Max(copy.FailureCount - 1, 0));
            if (retryAt <= now)
            {
                Fetch(copy, now);
            }
            else
            {
                DueAt = Instant.Min(DueAt, retryAt);
            }
        }
    }

    public override void Verify() => _copies.ForEach(
        copy => Invariant.Holds(_copies.Find(one => one.Id == copy.Id) == copy, "files have one fetch"));

    // Selected nodes come last, because they have the kept version anyway.
    private bool IsHolder(UserEvent record)
    {
        if (Node.Options.Lifetime == NodeLifetime.Ephemeral)
        {
            return false;
        }

        (bool, ulong) RankOf(ByteString name, Tags tags) =>
            (record.Target?.Selects(name, tags) != false, EventId.Of(0, record.Name.Span, name.Span).Mixed);

        (bool, ulong) own = RankOf(Node.Name, Node.Tags);
        return members.FindOthers(one => MayHold(one) && RankOf(one.Name, one.Tags).CompareTo(own) < 0).Count
            < HolderCountMax;
    }

    private bool MayHold(ClusterMember member)
    {
        if (!member.Release.RunsDeploys || member.Info.Lifetime == NodeLifetime.Ephemeral)
        {
            return false;
        }

        // It has no place for files.
        if (!mayHaveStore(member) || EmbeddedTag.IsIn(member.Tags))
        {
            return false;
        }

        // A holder that reboots keeps its place.
        return member.Status == MemberStatus.Alive || member.IsExpected;
    }

    private Copy Use(UserEvent record)
    {
        if (_copies.Find(one => one.Id == record.Files!.Id) is not { } copy)
        {
            copy = new Copy(record, new KeptFetch(Node, files));
            _copies.Add(copy);
        }

        return copy;
    }

    private void Fetch(Copy copy, Instant now)
    {
        copy.BegunAt = now;
        copy.Fetch.Begin(copy.Record, (error, at) => Fetched(copy, error, at));
    }

    private void Fetched(Copy copy, string? error, Instant now)
    {
        if (error is not null)
        {
            string version = $"{copy.Record.Name} {KeptEntry.LabelOf(copy.Record)}";
            Node.Log.Write(LogLevel.Warn, $"serf: Cannot hold a copy of the files of {version}: {error}");
            copy.FailureCount++;
            copy.FailedAt = now;
            Wake(now);
        }
    }

    private sealed class Copy(UserEvent record, KeptFetch fetch)
    {
        public UserEvent Record => record;

        public ByteString Id => record.Files!.Id;

        public KeptFetch Fetch => fetch;

        public Instant BegunAt { get; set; }

        public int FailureCount { get; set; }

        public Instant FailedAt { get; set; } = Instant.LongAgo;
    }
}
