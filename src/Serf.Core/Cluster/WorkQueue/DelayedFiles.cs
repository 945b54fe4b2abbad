using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>The jobs that have files and were sent with a delay, also once they are due or have failed.</summary>
internal sealed class DelayedFiles
{
    private readonly Dictionary<ByteString, int> _counts = new(ByteString.Comparer);

    public JobSet Jobs { get; } = [];

    /// <summary>The new and the retried jobs. The holder of copies takes them out.</summary>
    public JobSet Added { get; } = [];

    /// <summary>The IDs of the files that have lost their last job. The holder of copies takes them out.</summary>
    public Queue<ByteString> Released { get; } = new();

    public bool Contains(ByteString files) => _counts.ContainsKey(files);

    public void Add(Job job)
    {
        Jobs.Add(job);
        Added.Add(job);
        _counts[job.Files!.Id] = _counts.GetValueOrDefault(job.Files.Id) + 1;
    }

    public void Remove(Job job)
    {
        Jobs.Remove(job);
        Added.Remove(job);
        ByteString files = job.Files!.Id;
        if (--_counts[files] == 0)
        {
            _counts.Remove(files);
            Released.Enqueue(files);
        }
    }
}
