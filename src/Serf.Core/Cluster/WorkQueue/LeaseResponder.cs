using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>Answers the requests of members, and of this node itself, about who may run a job.</summary>
internal sealed class LeaseResponder(
    QueuePeers peers, JobTable table, LeaseGrantor grantor, JobCollisionResolver collisions,
    LeaseRequester leaseRequester)
{
    // More than a hundred workers hold at once.
    private const int ScanCountMax = 8192;

    public void HandleRequest(LeaseRequest request, QueuePeer requester, Instant now)
    {
        if (request.Kind == LeaseRequestKind.Renew)
        {
            request.Ids.ForEach(id => Renew(id, requester, now));
            return;
        }

        LeaseResponse response = new(request.Token, 0, new(request.Ids.Count));
        int givenCount = 0;
        foreach (EventId id in request.Ids)
        {
            Job? job = table.Find(id);
            bool isFailed = job is { State.Phase: JobPhase.Failed };
            bool isClaimed = request.Kind == LeaseRequestKind.Claim && response.Jobs.Count < request.Count;
            JobCompletion? completion = isFailed && requester.Member.WorksApart
                ? job!.State.FailureCompletion(id)
                : table.Completions.Find(id);
            LeaseStatus state = completion is not null ? LeaseStatus.Done
                : job is { Holder: not null } || collisions.Holds(id) ? LeaseStatus.Taken
                : request.Kind == LeaseRequestKind.Claim ? DecideClaim(id, job, requester, isClaimed, now)
                : job is { State.Turn: > 0 } && grantor.HolderOf(id, now) is null ? LeaseStatus.Free
                : grantor.Grant(id, requester, givenCount < request.Count, now);

            // The news of a failure can overtake the job, and the node that has sent it may have lost it since.
            if (state == LeaseStatus.Free && job is null
                && table.Completions.CompletionsOf(id) is [.., { Outcome: JobOutcome.Failed } failure])
            {
                (state, completion) = (LeaseStatus.Done, failure);
            }

            givenCount += state == LeaseStatus.Granted ? 1 : 0;

            // The winner of a claim must continue from the latest state that any member has.
            if (isClaimed && requester.Member.SharesWork && job is { State.Turn: > 0 })
            {
                response.States.Add((response.Jobs.Count, job.State));
            }

            response.Jobs.Add((state, completion ?? default));
        }

        List<EventId> chosen = request is { Kind: LeaseRequestKind.Credit, Ids.Count: > 0 }
            ? requester.Choices.To(request.Token, () => Choose(request, request.Count - givenCount, requester, now))
            : [];
        int waitingCount = request.IsToSender
            ? grantor.RecordAsked(request, requester, isServed: givenCount + chosen.Count > 0)
            : 0;
        peers.Send(requester, response with { WaitingCount = waitingCount, Chosen = chosen }, now);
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
        foreach (Job job in queue.OpenBetween(last.Time + 1, request.Until))
        {
            if (job is { Holder: null, State.Turn: 0 } && job.Sender == peers.Self.Hash && !grantor.IsGiven(job.Id)
                && !collisions.Holds(job.Id)
                && job.Event.Target?.Selects(requester.Member.Name, requester.Member.Tags) != false
                && grantor.Grant(job.Id, requester, isWanted: true, now) == LeaseStatus.Granted)
            {
                chosen.Add(job.Id);
            }

            if (chosen.Count == count || ++lookCount == ScanCountMax)
            {
                break;
            }
        }

        return chosen;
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
        bool comesFirst = (self.Hash ^ id.Mixed) < (requester.Hash ^ id.Mixed);
        if ((grantor.HolderOf(id, now) is { } holder && holder != requester)
            || (own?.Round is { Target: null } && (comesFirst || !isClaimed)))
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
