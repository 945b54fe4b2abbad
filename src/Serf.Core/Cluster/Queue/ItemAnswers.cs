using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>Answers the questions of members, and of this node itself, about who may run a job.</summary>
internal sealed class ItemAnswers(
    QueuePeers peers, JobTable table, ItemGiver giver, EqualItems equal, ItemSeeker seeker)
{
    public void Answer(ItemQuestion question, QueuePeer asker, Instant now)
    {
        if (question.Wish == ItemWish.Keep)
        {
            question.Ids.ForEach(id => Renew(id, asker, now));
            return;
        }

        ItemAnswer answer = new(question.Token, 0, new(question.Ids.Count));
        int givenCount = 0;
        foreach (EventId id in question.Ids)
        {
            Job? job = table.Find(id);
            bool isFailed = job is { State.Phase: JobPhase.Failed };
            bool isClaimed = question.Wish == ItemWish.Claim && answer.Items.Count < question.Count;
            ItemMark? mark = isFailed && !asker.ReplicatesJobs
                ? job!.State.FailureMark(id)
                : table.Completions.Find(id);
            ItemState state = mark is not null ? ItemState.Done
                : job is { Holder: not null } || equal.Holds(id) ? ItemState.Taken
                : question.Wish == ItemWish.Claim ? Judge(id, job, asker, isClaimed, now)
                : job is { State.Turn: > 0 } && giver.HolderOf(id, now) is null ? ItemState.Free
                : giver.Give(id, asker, givenCount < question.Count, now);
            givenCount += state == ItemState.Yours ? 1 : 0;

            // The winner of a claim must continue from the latest state that any member has.
            if (isClaimed && asker.ReplicatesJobs && job is { State.Turn: > 0 })
            {
                answer.States.Add((answer.Items.Count, job.State));
            }

            answer.Items.Add((state, mark ?? default));
        }

        int waitingCount = question.Wish == ItemWish.Take
            ? giver.NoteAsked(question, asker, isServed: givenCount > 0)
            : 0;
        peers.Send(asker, answer with { WaitingCount = waitingCount }, now);
    }

    private void Renew(EventId id, QueuePeer holder, Instant now)
    {
        equal.NoteKept(id, now);
        if (!table.Completions.Contains(id) && !equal.Holds(id))
        {
            giver.Lease(id, holder, now + ItemGiver.LeaseTime);
        }
    }

    // Two nodes that claim one job each need the other's consent. A node that consents gives up its own
    // claim, so at most one of them wins.
    private ItemState Judge(EventId id, Job? job, QueuePeer asker, bool isClaimed, Instant now)
    {
        QueuePeer self = peers.Self;
        Job? own = asker == self ? null : job;
        bool comesFirst = (self.Hash ^ id.Mixed) < (asker.Hash ^ id.Mixed);
        if ((giver.HolderOf(id, now) is { } holder && holder != asker)
            || (own?.Round is { Target: null } && (comesFirst || !isClaimed)))
        {
            return ItemState.Taken;
        }

        if (isClaimed)
        {
            giver.Withdraw(id, now);
            if (own is not null)
            {
                seeker.PutOff(own, asker, now);
            }
        }

        return ItemState.Free;
    }
}
