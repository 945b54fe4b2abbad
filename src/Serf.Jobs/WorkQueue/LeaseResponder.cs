using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>Answers the requests of members, and of this node itself, about who may run a job.</summary>
internal sealed class LeaseResponder(
    QueuePeers peers, JobTable table, LeaseGrantor grantor, JobCollisionResolver collisions,
    LeaseRequester leaseRequester, UnsignedJobs unsigned)
{
    // More than a hundred workers hold at once.
    private const int ScanCountMax = 8192;

    public void HandleRequest(LeaseRequest request, QueuePeer requester, Instant now)
    {
        if (request.Kind == LeaseRequestKind.Renew)
        {
            foreach (EventId id in request.Ids)
            {
                Renew(id, requester, now);
            }

            return;
        }

        LeaseResponse response = new(request.Token, 0, new(request.Ids.Count));
        int givenCount = 0;
        foreach (EventId id in request.Ids)
        {
            Job? job = table.Find(id);
            bool isClaimed = request.Kind == LeaseRequestKind.Claim && response.Jobs.Count < request.Count;
            JobCompletion? completion = CompletionFor(requester, id, job);
            LeaseStatus state;
            if (completion is not null)
            {
                state = LeaseStatus.Done;
            }
            else if (job is { Holder: not null } || collisions.Holds(id)
                || (job is not null && unsigned.IsKeptFrom(requester, job)))
            {
                state = LeaseStatus.Taken;
            }
            else if (request.Kind == LeaseRequestKind.Claim)
            {
                state = DecideClaim(id, job, requester, isClaimed, now);
            }
            else
            {
                state = DecideTake(id, job, requester, isWanted: givenCount < request.Count, now);
            }

            // The news of a failure can overtake the job, and the node that has sent it may have lost it since.
            if (state == LeaseStatus.Free && job is null
                && table.Completions.CompletionsOf(id) is [.., { Outcome: JobOutcome.Failed } failure])
            {
                state = LeaseStatus.Done;
                completion = failure;
            }

            if (state == LeaseStatus.Granted)
            {
                givenCount++;
            }

            // The winner of a claim must continue from the latest state that any member has.
            if (isClaimed && requester.Member.SharesWork && job is { State.Turn: > 0 })
            {
                response.States.Add((response.Jobs.Count, job.State));
            }

            response.Jobs.Add((state, completion ?? default));
        }

        Respond(request, response, givenCount, requester, now);
    }

    // A sender also says which further jobs it has chosen, and whether the requester now waits for a notification.
    private void Respond(LeaseRequest request, LeaseResponse response, int givenCount, QueuePeer requester, Instant now)
    {
        List<EventId> chosen = request is { Kind: LeaseRequestKind.Credit, Ids.Count: > 0 }
            ? requester.Choices.To(request.Token, () => Choose(request, request.Count - givenCount, requester, now))
            : [];
        int waitingCount = request.IsToSender
            ? grantor.RecordAsked(request, requester, isServed: givenCount + chosen.Count > 0)
            : 0;
        peers.Send(requester, response with { WaitingCount = waitingCount, Chosen = chosen }, now);
    }

    private JobCompletion? CompletionFor(QueuePeer requester, EventId id, Job? job)
    {
        // Such a member may know no job states, and would run the job again.
        if (job is { State.Phase: JobPhase.Failed } && requester.Member.WorksApart)
        {
            return job.State.FailureCompletion(id);
        }

        return table.Completions.Find(id);
    }

    private LeaseStatus DecideTake(EventId id, Job? job, QueuePeer requester, bool isWanted, Instant now)
    {
        // A job that has had a turn must be claimed, so that its next holder learns its latest state.
        if (job is { State.Turn: > 0 } && grantor.HolderOf(id, now) is null)
        {
            return LeaseStatus.Free;
        }

        return grantor.Grant(id, requester, isWanted, now);
    }

    // All workers name the oldest jobs. Those who come too late for them get the next ones.
    private List<EventId> Choose(LeaseRequest request, int count, QueuePeer requester, Instant now)
    {
        List<EventId> chosen = [];
        EventId last = request.Ids[^1];
        if (count == 0 || last.Time >= request.Until
            || table.Queues.Find(one => one.IsDeclared && one.Hash == request.Name) is not { } queue)
        {
            return chosen;
        }

        int lookCount = 0;
        foreach (Job job in queue.Open.Between(last.Time + 1, request.Until))
        {
            if (TryChoose(job, requester, now))
            {
                chosen.Add(job.Id);
            }

            lookCount++;
            if (chosen.Count == count || lookCount == ScanCountMax)
            {
                break;
            }
        }

        return chosen;
    }

    private bool TryChoose(Job job, QueuePeer requester, Instant now)
    {
        if (job is not { Holder: null, State.Turn: 0 } || job.Sender != peers.Self.Hash)
        {
            return false;
        }

        // Only the requester knows whether it would run the job, and whether it takes it for due.
        if (job.HasDelay)
        {
            return false;
        }

        if (grantor.IsGiven(job.Id) || collisions.Holds(job.Id) || unsigned.IsKeptFrom(requester, job))
        {
            return false;
        }

        if (!job.Selects(requester.Member))
        {
            return false;
        }

        return grantor.Grant(job.Id, requester, isWanted: true, now) == LeaseStatus.Granted;
    }

    private void Renew(EventId id, QueuePeer holder, Instant now)
    {
        collisions.OnLeaseRenewed(id, now);
        if (!table.Completions.Contains(id) && !collisions.Holds(id))
        {
            grantor.Lease(id, holder, now + LeaseGrantor.LeaseTime);
        }
    }

    // Two nodes that claim one job each need the other's consent. A node that consents gives up its own
    // claim, so at most one of them wins.
    private LeaseStatus DecideClaim(EventId id, Job? job, QueuePeer requester, bool isClaimed, Instant now)
    {
        QueuePeer self = peers.Self;
        Job? own = requester == self ? null : job;
        if (grantor.HolderOf(id, now) is { } holder && holder != requester)
        {
            return LeaseStatus.Taken;
        }

        // This node's own claim yields only to a claim that comes first.
        bool yields = isClaimed && (requester.Hash ^ id.Mixed) <= (self.Hash ^ id.Mixed);
        if (own?.Round is { Target: null } && !yields)
        {
            return LeaseStatus.Taken;
        }

        if (isClaimed)
        {
            grantor.Withdraw(id, now);
            if (own is not null)
            {
                leaseRequester.PutOff(own, requester, now);
            }
        }

        return LeaseStatus.Free;
    }
}
