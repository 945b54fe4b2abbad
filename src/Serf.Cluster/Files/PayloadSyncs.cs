using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Files;

/// <summary>
/// Syncs the payloads of large jobs in groups (<c>docs/protocol/queue.md#large-jobs</c>). While the disk works on one
/// group, the next gathers.
/// </summary>
internal sealed class PayloadSyncs(NodeContext node, IFileHost host, FileIndex sets) : TimedPart
{
    // A sender waits for at most this many copies of other nodes' payloads.
    private const int CopyCountMax = 16;

    // Like the copy of a small job. Most jobs have ended by then, and their copies never reach the disk.
    private static readonly TimeSpan _copyDelay = TimeSpan.FromSeconds(1);

    private readonly Queue<FileSet> _dueCopies = new();
    private readonly List<FileSet> _newCopies = [];
    private List<Request> _awaited = [];
    private Instant _copiesDueAt = Instant.Never;
    private bool _isSyncing;

    public override Instant Deadline => _copiesDueAt;

    /// <param name="set">Complete.</param>
    /// <param name="onSynced">Receives null or the error.</param>
    public void Sync(FileSet set, Action<string?, Instant> onSynced)
    {
        _awaited.Add(new Request(set, onSynced));
        BeginGroup();
    }

    /// <summary>Syncs a fetched payload within a second, if a job still has it then.</summary>
    public void SyncSoon(FileSet set, Instant now)
    {
        if (!set.IsSealed && !set.IsSyncDue)
        {
            set.IsSyncDue = true;
            set.MayBeIntact = true;
            _newCopies.Add(set);
            _copiesDueAt = Instant.Min(_copiesDueAt, now + _copyDelay);
        }
    }

    public override void Advance(Instant now)
    {
        _copiesDueAt = Instant.Never;
        _newCopies.ForEach(_dueCopies.Enqueue);
        _newCopies.Clear();
        BeginGroup();
    }

    private void BeginGroup()
    {
        if (_isSyncing)
        {
            return;
        }

        List<Request> group = _awaited;
        _awaited = [];
        AddCopies(group);
        foreach (Request dropped in group.FindAll(IsDropped))
        {
            node.Later(now => dropped.OnSynced(FileStore.Dropped, now));
        }

        group.RemoveAll(IsDropped);
        if (group.Count > 0)
        {
            _isSyncing = true;
            host.SealPayloads(group.ConvertAll(static one => one.Set), (errors, now) => EndGroup(group, errors, now));
        }
    }

    private bool IsDropped(Request request) => !IsWhole(request.Set);

    private bool IsWhole(FileSet set) => set.IsComplete && sets.Find(set.Id) == set;

    private void AddCopies(List<Request> group)
    {
        int end = group.Count + CopyCountMax;
        while (group.Count < end && _dueCopies.TryDequeue(out FileSet? copy))
        {
            copy.IsSyncDue = false;
            if (copy is { IsSealed: false, JobUse: not JobUse.None } && IsWhole(copy))
            {
                group.Add(new Request(copy, ReportCopy));
            }
        }
    }

    private void ReportCopy(string? error, Instant now)
    {
        if (error is not (null or FileStore.Dropped))
        {
            node.ThrottledLog.Write(now, LogLevel.Warn, $"serf: Cannot hold a copy of the payload of a job: {error}");
        }
    }

    private void EndGroup(List<Request> group, List<string?> errors, Instant now)
    {
        for (int index = 0; index < group.Count; index++)
        {
            Request request = group[index];
            if (IsDropped(request))
            {
                request.OnSynced(FileStore.Dropped, now);
                continue;
            }

            Record(request.Set, errors[index]);
            request.OnSynced(errors[index], now);
        }

        _isSyncing = false;
        BeginGroup();
    }

    private void Record(FileSet set, string? error)
    {
        // After a failed sync, Linux may count the pages as written, and the next sync would succeed without them.
        // A payload that was synced before stays, because it may be the only copy.
        if (error is not null && set.HasNewPieces)
        {
            host.Run(() =>
            {
                host.Remove(set.Id);
                return static _ => { };
            });
        }

        set.RecordSeal(error is null);
    }

    private sealed class Request(FileSet set, Action<string?, Instant> onSynced)
    {
        public FileSet Set => set;

        public Action<string?, Instant> OnSynced => onSynced;
    }
}
