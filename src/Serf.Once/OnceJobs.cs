using System;
using System.Collections.Generic;
using Serf.Cluster.Persistence;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>
/// The period and the last success of each job of <c>serf once</c>, from which an alert notices that it no longer runs
/// (<c>docs/protocol/once.md#periods</c>). On the node's thread.
/// </summary>
internal sealed class OnceJobs
{
    public const string FileName = "once-jobs";

    /// <summary>Bounds the metrics and the file, and is part of its format: a reader takes no more.</summary>
    public const int CountMax = 256;

    // The one that was seen last is at the end.
    private readonly List<OnceJob> _jobs = [];
    private Action<byte[]>? _save;

    public static FileFormat Format { get; } = new ChecksumFormat(
        version: 1, sizeMax: CountMax * 1024, "The node has forgotten when the jobs of serf once last succeeded");

    /// <inheritdoc cref="OnceEnds.Open"/>
    public void Open(ResultFiles files) => _save = files.Open(FileName, Format, Load);

    /// <summary>The job was called on any member.</summary>
    public void AddCall(string name, TimeSpan period, long now) => Put(Use(name, now) with { Period = period });

    public void AddSuccess(string name, long now) => Put(Use(name, now) with { SucceededAt = now });

    public void Remove(string name)
    {
        _jobs.RemoveAll(job => job.Name == name);
        _save?.Invoke(Encode());
    }

    public List<OnceJob> List(long now) => _jobs.FindAll(job => !job.HasExpired(now));

    public void Load(ReadOnlySpan<byte> body) => _jobs.AddRange(new VarintReader(body).Items(OnceJob.Read, CountMax));

    public byte[] Encode()
    {
        using ByteBuffer output = new();
        _jobs.ForEach(job => job.Write(output));
        return output.Written.ToArray();
    }

    // Only the expiry reads the time of a call, so most calls need no write.
    private static OnceJob ToTheDay(OnceJob job) => job with { SeenAt = job.SeenAt / TimeSpan.MillisecondsPerDay };

    private OnceJob Use(string name, long now)
    {
        _jobs.RemoveAll(job => job.HasExpired(now));
        return (_jobs.Find(job => job.Name == name) ?? new(name, now)) with { SeenAt = now };
    }

    private void Put(OnceJob job)
    {
        OnceJob? before = _jobs.Find(known => known.Name == job.Name);
        _jobs.RemoveAll(known => known.Name == job.Name);
        _jobs.Add(job);
        _jobs.RemoveRange(0, Math.Max(_jobs.Count - CountMax, 0));
        if (before is null || ToTheDay(before) != ToTheDay(job))
        {
            _save?.Invoke(Encode());
        }
    }
}
