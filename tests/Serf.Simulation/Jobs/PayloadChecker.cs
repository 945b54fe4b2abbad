using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Jobs;

/// <summary>
/// Decides whether the payload of a large job may be only on machines that are down. It may if its last holder has ended
/// before the others had time to replace the holders, or has had no member to hand it to.
/// </summary>
internal sealed class PayloadChecker(SimWorld world, JobRecorder record, List<Machine> machines)
{
    // The verdict on a holder that has died, the choice of the next one, and its pause after a fetch from the dead one.
    private static readonly TimeSpan _replacementTime = TimeSpan.FromSeconds(20);

    // A member has got the table, and has forgotten the fetches that have failed.
    private static readonly TimeSpan _heirTime = TimeSpan.FromSeconds(10);

    // A payload that a member has received is on its disk.
    private static readonly TimeSpan _writeTime = TimeSpan.FromSeconds(1);

    // When an agent with the payload on its disk has last ended, and the jobs for which that explains a loss.
    private readonly Dictionary<SimJob, Instant> _holderEndedAt = [];
    private readonly HashSet<SimJob> _explained = [];

    // When each agent has got the signal after which it hands its files over.
    private readonly Dictionary<JobLife, Instant> _retiringSince = [];

    public void NoteSignal(SimAgent agent)
    {
        if (agent.Machine.IsDismissed)
        {
            _retiringSince.TryAdd(record.Of(agent.Host), world.Now);
        }
    }

    /// <summary>Call this after <see cref="JobRecorder.NoteEnd"/>.</summary>
    public void NoteEnd(SimAgent agent)
    {
        JobLife life = record.Of(agent.Host);
        foreach (SimJob job in record.Jobs.Where(job => job.Size > 0 && agent.Machine.Files.HasPayload(job.Payload)))
        {
            bool isLast = !machines.Exists(
                other => other != agent.Machine && other.Agent is not null && other.Files.HasPayload(job.Payload));
            _explained.Remove(job);
            if (isLast && !MustHavePassedOn(life, job))
            {
                _explained.Add(job);
            }

            _holderEndedAt[job] = world.Now;
        }
    }

    /// <summary>No running machine has the payload, and faults explain that.</summary>
    public bool MayBeStranded(SimJob job)
    {
        if (job.Size == 0 || machines.Exists(one => one.Agent is not null && one.Files.HasPayload(job.Payload)))
        {
            return false;
        }

        // The holders drop it after a success, which may be known only to machines that are gone.
        if (job.Turns.Exists(static turn => turn is { IsDone: true, HasFailed: false }))
        {
            return !job.Ends.Exists(end => end.IsSuccess
                && record.Agents.Any(agent => record.Disks.MustHave(agent.Slot, end.News)));
        }

        return _explained.Contains(job) && machines.Exists(one => one.Files.HasPayload(job.Payload));
    }

    private bool MustHavePassedOn(JobLife last, SimJob job)
    {
        List<JobLife> others = [.. record.Agents.Where(static other => other.KeepsJobs)];
        if (!last.IsKilled && _retiringSince.TryGetValue(last, out Instant signalledAt))
        {
            // The member that has confirmed its copy may have ended first.
            return _holderEndedAt.GetValueOrDefault(job, Instant.LongAgo) < signalledAt
                && others.Exists(other => WereSteady(last, other, signalledAt + -_heirTime));
        }

        Instant since = world.Now + -_replacementTime;
        return job.AcceptedAt < world.Now + -_writeTime && others.Count > 0
            && others.TrueForAll(other => WereSteady(last, other, since))
            && !record.Lives.Any(other => other != last && !other.IsRunning && since < other.EndedAt);
    }

    private bool WereSteady(JobLife last, JobLife other, Instant since) =>
        !other.IsEnding && Instant.Max(last.StartedAt, other.StartedAt) < since
        && record.Links.WereWhole(last.Slot, other.Slot, since);
}
