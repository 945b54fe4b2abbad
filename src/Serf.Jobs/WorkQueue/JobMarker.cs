using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.WorkQueue;

/// <summary>What a member makes of a <see cref="SenderMark"/>. The journal stores these numbers.</summary>
internal enum MarkSupport : byte
{
    /// <summary>It sees another name, so its handlers miss the event.</summary>
    None = 0,

    /// <summary>Only known jobs get a mark: the node has never met its cluster, or last met release 1.18.</summary>
    AsTarget = 1,

    /// <summary>The mark changes only the ID.</summary>
    Full = 2,
}

/// <summary>
/// Decides which events of this node get its <see cref="SenderMark"/>: jobs, and events that may become jobs
/// (<c>docs/protocol/queue.md#equal-jobs</c>). It logs when a job has to do without.
/// </summary>
internal sealed class JobMarker(
    NodeContext node, UserEventState eventState, JobTable table, WorkerRegistry registry, JobClassifier classifier)
{
    // The members that know no targets. Those that have left do not count.
    private readonly SortedSet<ByteString> _withoutTargets = [];

    // The support in the cluster before this start; null if it is not known.
    private readonly MarkSupport? _lastSupport = table.Journal?.Progress.MarkSupport;

    private SenderMark? _mark;

    // Many events have the same name as the previous one. The marked name is empty until it is needed.
    private UserEvent? _lastSent;
    private ByteString _lastMarked;

    /// <summary>A member that knows no targets; null for none.</summary>
    public string? ForeignMember
    {
        get
        {
            if (KnownSupport != MarkSupport.None)
            {
                return null;
            }

            return _withoutTargets.Count > 0 ? _withoutTargets.Min.ToString() : "a member";
        }
    }

    private MarkSupport Support => _withoutTargets.Count > 0 ? MarkSupport.None : MarkSupport.Full;

    // A node that has never met its cluster marks only what it knows to be a job.
    private MarkSupport KnownSupport => eventState.IsContacted ? Support : _lastSupport ?? MarkSupport.AsTarget;

    public void OnMemberEvent(SerfEventKind kind, ClusterMember member)
    {
        ByteString name = member.Name;
        _withoutTargets.Remove(name);

        // Nothing is known about the program of a member that failed before this node's start.
        bool mayReadTargets = member.Release.IsSupported || member.Release.WorksApart || member.Versions == default;
        if (!mayReadTargets && kind is not (SerfEventKind.MemberLeave or SerfEventKind.MemberReap))
        {
            _withoutTargets.Add(name);
        }

        bool isInCluster = eventState.IsContacted || kind == SerfEventKind.MemberJoin;
        if (name != node.Name && isInCluster && table.Journal is { } journal && journal.Progress.MarkSupport != Support)
        {
            journal.Progress.MarkSupport = Support;
            node.Later(_ => journal.Sync());
        }
    }

    /// <inheritdoc cref="IQueueDirectory.MarkedName"/>
    public ByteString MarkedName(ReadOnlySpan<byte> wireName)
    {
        if (_lastSent is null || !_lastSent.WireName.Equals(wireName))
        {
            _lastSent = new UserEvent(0, ByteString.Copy(wireName), null, coalesce: false);
            _lastMarked = default;
        }

        // A signature has its own time, and covers the target. So a signed event neither needs a mark nor can get one.
        UserEvent sent = _lastSent;
        if (sent.Signature is not null || !JobClassifier.CanBeJob(sent) || SenderMark.IsIn(wireName))
        {
            return default;
        }

        JobQueue? queue = table.Find(sent.Name);
        bool isJob = queue is { IsUnhandled: false };

        // Until it is informed, the node may know a handler for the name, but not its queue.
        if (!isJob && classifier.IsInformed && registry.IsHandled(sent.Name, queue))
        {
            return default;
        }

        bool isRoomy = (sent.Target?.Filters.Count ?? 0) + (sent.Series == default ? 0 : 1) < EventTarget.TagCountMax;
        MarkSupport needed = isJob && isRoomy ? MarkSupport.AsTarget : MarkSupport.Full;
        if (KnownSupport >= needed && IsWellFormed(sent))
        {
            _mark ??= new SenderMark(node.Random.NextUInt64());
            if (_lastMarked.IsEmpty)
            {
                _lastMarked = _mark.Value.AddTo(wireName);
            }

            return _lastMarked;
        }

        if (isJob)
        {
            ReportUnmarked(queue!);
        }

        return default;
    }

    /// <returns>Null, or why some member would not run this job with a <see cref="KeyMark"/>.</returns>
    public string? ObstacleOfKey(UserEvent unsent)
    {
        if (ForeignMember is { } member)
        {
            return $"a key needs Serf.Native on all members, and {member} does not show it";
        }

        const int FilterCountMax = EventTarget.TagCountMax - KeyMark.FilterCount;
        if (unsent.Target?.Filters.Count > FilterCountMax)
        {
            return $"a job with a key takes at most {FilterCountMax} tag filters";
        }

        return null;
    }

    /// <summary>A job has run on this node.</summary>
    public void OnRun(Job job)
    {
        if (!job.IsSigned && !SenderMark.IsIn(job.Packed.WireName))
        {
            ReportUnmarked(job.Queue);
        }
    }

    /// <summary>A mark after a malformed name or target would be read as something else.</summary>
    public static bool IsWellFormed(UserEvent sent) =>
        !sent.Name.Span.Contains((byte)0) && sent.Target is null or { Error: null, IsEverybody: false };

    /// <summary>Logs, once, that a queue has or may have jobs without a mark.</summary>
    private void ReportUnmarked(JobQueue queue)
    {
        // Beside HashiCorp Serf the limit lasts. Otherwise it concerns only the few jobs that the line names.
        LogLevel level = _withoutTargets.Count > 0 ? LogLevel.Warn : LogLevel.Info;
        if (queue.UnmarkedLogLevel >= level)
        {
            return;
        }

        queue.UnmarkedLogLevel = level;
        string condition = _withoutTargets.Count > 0
            ? $"while {_withoutTargets.Min} does not show Serf.Native"
            : "if they were sent before their senders knew the queue, or have the largest possible size";
        node.Log.Write(
            level,
            $"serf: Work queue: equal jobs of '{queue.Name}' from two senders can count as one {condition}. "
            + "To rule this out, make each payload unique");
    }
}
