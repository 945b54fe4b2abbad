using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Simulation.Jobs;

/// <summary>
/// What must be on each machine's disk, judged by who was connected to whom: all that its agent has learned a while
/// ago, and all that was on the disk of a machine with which it has had an undisturbed link since.
/// </summary>
internal sealed class JobDisks(SimWorld world, JobLife?[] agents, JobLinks links)
{
    /// <summary>The store syncs each second, and the disk may be slow.</summary>
    public static readonly TimeSpan SyncTime = TimeSpan.FromSeconds(2);

    // The journal is written anew this long after a full disk.
    private static readonly TimeSpan _recoveryTime = TimeSpan.FromSeconds(7);

    // Two nodes compare their tables, and the one that lacks something fetches and syncs it.
    private static readonly TimeSpan _copyTime = TimeSpan.FromSeconds(8);

    // By slot: for each agent, the time up to which the disk has what that agent had learned.
    private readonly Dictionary<JobLife, Instant>[] _disks = [.. agents.Select(static _ => new Dictionary<JobLife, Instant>())];
    private readonly Instant[] _fullUntil = [.. agents.Select(static _ => Instant.LongAgo)];

    public void NoteFull(int slot, Instant until) => _fullUntil[slot] = until;

    public bool MustHave(int slot, JobNews news) => _disks[slot].TryGetValue(news.Agent, out Instant until) && news.At <= until;

    /// <summary>An agent syncs its files, and ends.</summary>
    public void NoteStop(JobLife agent)
    {
        if (IsSound(agent, world.Now))
        {
            _disks[agent.Slot][agent] = world.Now;
        }
    }

    /// <summary>Call this every second.</summary>
    public void Look()
    {
        Instant since = world.Now;
        foreach (JobLife source in agents.OfType<JobLife>().Where(agent => IsSound(agent, since + -SyncTime)))
        {
            _disks[source.Slot][source] = since + -SyncTime;
            KeyValuePair<JobLife, Instant>[] content = [.. _disks[source.Slot]];
            world.Schedule(_copyTime, () => Copy(source, content, since));
        }
    }

    private void Copy(JobLife source, KeyValuePair<JobLife, Instant>[] content, Instant since)
    {
        foreach (JobLife copier in agents.OfType<JobLife>())
        {
            if (copier != source && source is { IsRunning: true, IsEnding: false } && copier.StartedAt < since
                && !copier.IsEnding && IsSound(copier, since) && links.WereWhole(source.Slot, copier.Slot, since))
            {
                Dictionary<JobLife, Instant> disk = _disks[copier.Slot];
                foreach ((JobLife agent, Instant until) in content)
                {
                    disk[agent] = Instant.Max(until, disk.GetValueOrDefault(agent, until));
                }
            }
        }
    }

    private bool IsSound(JobLife agent, Instant since) =>
        agent.KeepsJobs && agent.FrozenUntil < since && _fullUntil[agent.Slot] + _recoveryTime < since;
}
