using System;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Deploys.Records;
using Serf.Deploys.Turns;
using Serf.Primitives;

namespace Serf.Deploys.Results;

/// <summary>Tells rollouts this node's records, its claims to a turn, and the batches that are not kept.</summary>
internal sealed class RecordAnswerer(DeploysExtension deploys) : IProbeAnswerer
{
    public bool Owns(EventId probe) => RecordProbe.IsProbe(probe) && probe != RecordProbe.Summary;

    public void Answer(EventId probe, HandlerResultStore store, Action<HandlerResult?> found)
    {
        if (probe == RecordProbe.Turns)
        {
            found(AnswerTurns(store).ToResult());
        }
        else if (deploys.Rollouts.Unkept.Answer(probe) is { } batches)
        {
            found(batches);
        }
        else if (deploys.Link is { } link)
        {
            link.FindRecord(probe, record => found(WithNewest(record, probe, store).ToResult()));
        }
        else
        {
            found(null);
        }
    }

    // A batch that had to wait for an older rollout counts, because that is how the older one learns of it.
    private static bool MayRunHere(EventRuns entry)
    {
        if (entry.Event.Delivery is not (DeliveryKind.Handlers or DeliveryKind.Command) || entry.RunCount == 0)
        {
            return false;
        }

        return entry.Results.Count == 0 || entry.Results.Exists(
            static result => !result.Kind.IsRefusal || result.Kind == FailureKind.RefusedForOlderRollout);
    }

    private static UserEvent Later(UserEvent? one, UserEvent other)
    {
        if (one is null || one.IsBefore(other))
        {
            return other;
        }

        // The batches of one rollout have one place in the order.
        return !other.IsBefore(one) && one.LamportTime < other.LamportTime ? other : one;
    }

    private static RecordAnswer WithNewest(RecordAnswer record, EventId probe, HandlerResultStore store)
    {
        UserEvent? accepted = null;
        UserEvent? seen = null;
        (ByteString key, bool isAskedFor) = (default, false);
        foreach (EventRuns entry in store.Entries)
        {
            UserEvent one = entry.Event;
            if (!RecordProbe.Counts(one) || one.Role.IsCatchUp)
            {
                continue;
            }

            // Most events have the name of the one before.
            if (RecordProbe.KeyOf(one) != key)
            {
                key = RecordProbe.KeyOf(one);
                isAskedFor = RecordProbe.For(key) == probe;
            }

            if (!isAskedFor || one.Admission is { Rejection: not null })
            {
                continue;
            }

            if (MayRunHere(entry))
            {
                accepted = Later(accepted, one);
            }
            else if (one.Delivery == DeliveryKind.NotSelected)
            {
                seen = Later(seen, one);
            }
        }

        return record with
        {
            Accepted = accepted is null ? null : RunMark.Of(accepted),
            Seen = seen is null ? null : RunMark.Of(seen),
        };
    }

    private TurnAnswer AnswerTurns(HandlerResultStore store)
    {
        TurnAnswer answer = deploys.AnswerTurns(store.Clock.Now);
        foreach (EventRuns entry in store.Entries)
        {
            if (BeforeMark.ClaimOf(entry.Event) is { } claim && MayRunHere(entry)
                && DeployReports.DescribeCommand(entry, store.FirstPosition).State == RunState.Waiting)
            {
                answer.Claims.Add(claim);
            }
        }

        return answer;
    }
}
