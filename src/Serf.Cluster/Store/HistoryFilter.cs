using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Store;

/// <summary>
/// Tells which chunks and records one reader of the history may want, without reading or copying them. It may admit
/// more than the reader shows. One thread at a time uses it, for the records of a chunk in their order.
/// </summary>
/// <param name="since">Milliseconds since 1970.</param>
/// <param name="name">Empty for all.</param>
/// <param name="time">Unless it is 0, only the events with this Lamport time are wanted, however old.</param>
internal sealed class HistoryFilter(long since, ByteString name = default, ulong time = 0)
{
    private readonly uint _nameHash = ChunkSummary.HashOfName(name.Span);
    private readonly uint _nameKey = ChunkSummary.KeyOfName(name.Span);

    // Runs and completions name their event by its ID only.
    private readonly RecentSet<EventId> _named = new(Limits.HistoryKeyCountMax);
    private readonly HashSet<ulong> _namedBlocks = [];

    private readonly HashSet<string> _leftOutNames = [];
    private readonly HashSet<uint> _leftOutHashes = [];

    public long Since => since;

    public ulong Time => time;

    /// <summary>The chunks are read from the newest to the oldest, from <see cref="HistoryCursor.End"/> on.</summary>
    public bool IsBackward { get; init; }

    /// <summary>Only entries that <see cref="HistoryEntry.IsOfEvent"/> are wanted.</summary>
    public bool OnlyEvents { get; init; }

    /// <summary>The <see cref="HistoryEntry.NodeHash"/> of the wanted entries; null for all.</summary>
    public List<uint>? Nodes { get; init; }

    /// <summary>With <see cref="Nodes"/>: the steps of all rollouts are wanted too.</summary>
    public bool WantsRollouts { get; init; }

    /// <summary>With <see cref="Nodes"/>: the jobs that they have ended are wanted too, from any sender.</summary>
    public bool WantsJobs { get; init; }

    /// <summary>Only the number of further events is wanted. See <see cref="UnreadCount"/>.</summary>
    public bool OnlyCounts { get; set; }

    /// <summary>The wanted events that were counted instead of being read.</summary>
    public long UnreadCount { get; private set; }

    /// <summary>With <see cref="OnlyEvents"/>: no further events of this name are wanted.</summary>
    public void LeaveOut(string eventName)
    {
        _leftOutNames.Add(eventName);
        _leftOutHashes.Add(ChunkSummary.HashOfName(ByteText.ToBytes(eventName)));
    }

    /// <summary>Whether the reader asks for the entry, apart from its name and time.</summary>
    public bool Selects(HistoryEntry entry)
    {
        if (OnlyEvents && !entry.IsOfEvent)
        {
            return false;
        }

        // A command or a deploy may have the name of a queue.
        if (OnlyEvents && !entry.IsRolloutStep && _leftOutNames.Contains(entry.Name))
        {
            return false;
        }

        return Nodes is null || Nodes.Contains(entry.NodeHash);
    }

    public bool MayWant(StoreSegment segment, int chunk)
    {
        if (segment.Chunks[chunk].Summary is not { } summary)
        {
            return true;
        }

        if (summary.LatestAt < since)
        {
            return false;
        }

        if (OnlyEvents && !summary.HasRolloutSteps && summary.EventNames?.TrueForAll(_leftOutHashes.Contains) == true)
        {
            return false;
        }

        // The events of a name are needed from all senders, to find their results.
        if (!name.IsEmpty)
        {
            return summary.HasEventName(_nameHash) || summary.HasKey(_nameKey)
                || (summary.HasResults && HasNamedBlock(segment, chunk));
        }

        return Nodes is null || (WantsRollouts && summary.HasRolloutSteps) || HasNode(summary, Nodes);
    }

    /// <summary>Whether one of the <see cref="Nodes"/> may have ended a job in the chunk.</summary>
    public bool MayHaveCompletion(ChunkSummary? summary)
    {
        if (summary is null)
        {
            return true;
        }

        foreach (uint node in Nodes!)
        {
            if (summary.HasKey(ChunkSummary.KeyOfWorker(node)))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether the chunk may have jobs that are wanted if their completions follow.</summary>
    public bool MayWantJobsOf(ChunkSummary? summary) =>
        WantsJobs && name.IsEmpty && summary is { EventNames: not [] } && summary.LatestAt >= since;

    /// <summary>Counts the events of a chunk without reading it, if each of its positions has a wanted one.</summary>
    public bool TryCount(StoreSegment segment, int chunk)
    {
        if (!OnlyCounts || segment.IsCompacted || segment.Chunks[chunk].Summary is not { } summary)
        {
            return false;
        }

        // A closing event has a position too.
        if (summary.EarliestAt < since || summary.HasRolloutSteps)
        {
            return false;
        }

        if (!name.IsEmpty && !(summary.EventNames is [uint only] && only == _nameHash))
        {
            return false;
        }

        UnreadCount += segment.EventCountOf(chunk);
        return true;
    }

    public bool Admits(in StoreRecord record)
    {
        if (EventRecord.TryRead(record, out EventRecord eventRecord))
        {
            return AdmitsEvent(eventRecord);
        }

        if (OnlyEvents)
        {
            return false;
        }

        if (AuxiliaryRecords.TryRead(record, out EventId id, out _))
        {
            return AdmitsResult(id, HistoryEntry.OwnNodeHash);
        }

        if (record.Kind == StoreRecord.DoneKind)
        {
            return AuxiliaryRecords.ReadCompletion(record, out _) is { } completion
                && AdmitsResult(completion.Id, completion.Node);
        }

        return record.Kind == StoreRecord.ClosingKind || AuxiliaryRecords.NameIn(record).StartsWith(name.Span);
    }

    private static bool HasNode(ChunkSummary summary, List<uint> nodes)
    {
        foreach (uint node in nodes)
        {
            if (summary.HasKey(node) || summary.HasKey(ChunkSummary.KeyOfWorker(node)))
            {
                return true;
            }
        }

        return false;
    }

    private bool HasNamedBlock(StoreSegment segment, int chunk)
    {
        foreach (ref readonly StoreSegment.BlockPart part in segment.PartsOf(chunk))
        {
            if (_namedBlocks.Contains(part.Block))
            {
                return true;
            }
        }

        return false;
    }

    private bool AdmitsResult(EventId id, uint node)
    {
        if (Nodes is not null && !Nodes.Contains(node))
        {
            return false;
        }

        return name.IsEmpty || _named.Contains(id);
    }

    private bool AdmitsEvent(in EventRecord record)
    {
        if (record.AcceptedAt < since)
        {
            return false;
        }

        if (name.IsEmpty)
        {
            return Nodes is null || WantsJobs || IsFromNode(record, Nodes) || ChunkSummary.MayBeRolloutStep(record);
        }

        // A signature, a target and a sender's mark each begin with a NUL byte.
        if (record.Name.StartsWith(name.Span) && record.Name[name.Length..] is [] or [0, ..])
        {
            RememberNamed(record);
            return true;
        }

        return record.Name.StartsWith(ClosingEvent.EventName.Span);
    }

    private static bool IsFromNode(in EventRecord record, List<uint> nodes) =>
        nodes.Contains(record.Origin.Sender) || nodes.Contains(EventOrigin.HashOf(record.Sender));

    // Read backward, the results come before their event, and cannot be told from others.
    private void RememberNamed(in EventRecord record)
    {
        if (!OnlyEvents && !IsBackward)
        {
            _named.Add(record.Id);
            _namedBlocks.Add(BlockChecksums.BlockOf(record.Time));
        }
    }
}
