using System.Collections.Generic;
using Serf.Cluster.Handlers;

namespace Serf.Jobs.Handlers;

/// <summary>The handlers and runs that the work queue supplies.</summary>
internal static class JobHandlers
{
    extension(HandlerInvocation run)
    {
        /// <summary>Null unless the work queue has given out the event as a job.</summary>
        public JobLease? Lease => (JobLease?)run.Grant;
    }

    extension(HandlerQueue queue)
    {
        public bool TakesJobs => queue.IsSupplied;

        public JobSlot? Slot => queue.Source as JobSlot;

        /// <summary>The program that runs a job has asked for the leave. It keeps all jobs that it has.</summary>
        /// <param name="hasRead">False if it has not read the running job, which then cannot be the caller.</param>
        /// <returns>The leases that have changed.</returns>
        public List<JobLease> MarkLeaving(bool hasRead)
        {
            List<JobLease> changed = [];
            JobLease running = queue.RunningInvocation!.Lease!;
            if (!running.OutlivesNode || (hasRead && !running.IsLeaving))
            {
                running.IsLeaving = hasRead;
                changed.Add(running);
            }

            foreach (HandlerInvocation next in queue.Prefetched)
            {
                if (next.Lease is { OutlivesNode: false } lease)
                {
                    changed.Add(lease);
                }
            }

            changed.ForEach(static lease => lease.OutlivesNode = true);
            return changed;
        }
    }
}
