using System;
using System.Collections.Generic;
using Serf.Cluster.Files;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>The jobs that have files: the delayed, the open and the failed ones.</summary>
internal sealed class JobFiles
{
    private readonly Dictionary<ByteString, int> _counts = new(ByteString.Comparer);

    // Of the jobs that make their files JobUse.Needed.
    private readonly Dictionary<ByteString, int> _neededCounts = new(ByteString.Comparer);

    public JobSet All { get; } = [];

    /// <summary>The new and the retried jobs. The holder of copies takes them out.</summary>
    public JobSet Added { get; } = [];

    /// <summary>The IDs of the files that have lost their last job. The holder of copies takes them out.</summary>
    public Queue<ByteString> Released { get; } = new();

    /// <summary>Gets the ID of files whose <see cref="UseOf"/> may have changed.</summary>
    public Action<ByteString>? OnChanged { get; set; }

    /// <summary>Whether a worker that takes this large job would not wait for its payload in vain.</summary>
    public Func<Job, Instant, bool> IsWithinReach { get; set; } = static (_, _) => true;

    public bool Contains(ByteString files) => _counts.ContainsKey(files);

    public JobUse UseOf(ByteString files)
    {
        if (_neededCounts.ContainsKey(files))
        {
            return JobUse.Needed;
        }

        return Contains(files) ? JobUse.Failed : JobUse.None;
    }

    public HashSet<ByteString> NeededIds() => new(_neededCounts.Keys, ByteString.Comparer);

    public void Add(Job job)
    {
        All.Add(job);
        Added.Add(job);
        Count(job, 1);
    }

    public void Remove(Job job)
    {
        All.Remove(job);
        Added.Remove(job);
        Count(job, -1);
        if (!Contains(job.Files!.Id))
        {
            Released.Enqueue(job.Files.Id);
        }
    }

    private static void Count(Dictionary<ByteString, int> counts, ByteString files, int change)
    {
        counts[files] = counts.GetValueOrDefault(files) + change;
        if (counts[files] == 0)
        {
            counts.Remove(files);
        }
    }

    private void Count(Job job, int change)
    {
        ByteString files = job.Files!.Id;
        Count(_counts, files, change);

        // A payload is a part of its job, also of a failed one.
        if (job.State.Phase != JobPhase.Failed || job.HasLargePayload)
        {
            Count(_neededCounts, files, change);
        }

        OnChanged?.Invoke(files);
    }
}
