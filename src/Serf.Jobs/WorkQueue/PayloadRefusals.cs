using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// The queues whose large jobs this node has refused for lack of room, for the alarms. A refusal stands until the node
/// has taken such a job, or jobs have freed its room, and for ten minutes at most.
/// </summary>
/// <param name="files">Null if the node keeps none.</param>
internal sealed class PayloadRefusals(FileStore? files)
{
    private const int CountMax = 16;

    // Nothing tells when a full disk has room again.
    private static readonly TimeSpan _lifetime = TimeSpan.FromMinutes(10);

    private readonly List<Refusal> _refusals = [];

    /// <param name="reason">Null if the payload was stored.</param>
    public void Record(UserEvent job, int size, string? reason, Instant now)
    {
        // A smaller job, or one without a delay, may get room that the refused one would not.
        _refusals.RemoveAll(old => old.Queue == job.Name
            && (reason is not null || (size >= old.Size && (job.IsDelayed || !old.IsDelayed))));
        if (reason is not null)
        {
            _refusals.Insert(0, new(job.Name, job.IsDelayed, size, reason, files!.JobSize, now + _lifetime));
        }

        if (_refusals.Count > CountMax)
        {
            _refusals.RemoveAt(CountMax);
        }
    }

    /// <returns>Each queue with the reason.</returns>
    public List<KeyValuePair<string, string>> List(Instant now)
    {
        _refusals.RemoveAll(old => now >= old.EndsAt || files!.JobSize + old.Size <= old.JobSize);
        return _refusals.ConvertAll(static one => new KeyValuePair<string, string>($"{one.Queue}", one.Reason));
    }

    /// <param name="jobSize">The <see cref="FileStore.JobSize"/> at that time.</param>
    private sealed class Refusal(
        ByteString queue, bool isDelayed, int size, string reason, long jobSize, Instant endsAt)
    {
        public ByteString Queue => queue;

        public bool IsDelayed => isDelayed;

        public int Size => size;

        public string Reason => reason;

        public long JobSize => jobSize;

        public Instant EndsAt => endsAt;
    }
}
