using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>The jobs that have files: the delayed, the open and the failed ones.</summary>
internal sealed class JobFiles
{
    private readonly Dictionary<ByteString, int> _counts = new(ByteString.Comparer);

    public JobSet All { get; } = [];

    /// <summary>The new and the retried jobs. The holder of copies takes them out.</summary>
    public JobSet Added { get; } = [];

    /// <summary>The IDs of the files that have lost their last job. The holder of copies takes them out.</summary>
    public Queue<ByteString> Released { get; } = new();

    public bool Contains(ByteString files) => _counts.ContainsKey(files);

    public void Add(Job job)
    {
        All.Add(job);
        Added.Add(job);
        _counts[job.Files!.Id] = _counts.GetValueOrDefault(job.Files.Id) + 1;
    }

    public void Remove(Job job)
    {
        All.Remove(job);
        Added.Remove(job);
        ByteString files = job.Files!.Id;
        if (--_counts[files] == 0)
        {
            _counts.Remove(files);
            Released.Enqueue(files);
        }
    }
}
