using System;
using Serf.Cluster;
using Serf.Cluster.Marks;

namespace Serf.Jobs;

/// <summary>What a <see cref="UserEvent"/> and its target mean for the work queue.</summary>
internal static class JobEvents
{
    extension(UserEvent job)
    {
        /// <inheritdoc cref="EventMarks.Delay"/>
        public TimeSpan Delay => job.Marks.Delay;

        /// <inheritdoc cref="EventMarks.IsDelayed"/>
        public bool IsDelayed => job.Marks.IsDelayed;

        /// <inheritdoc cref="TraceMark.In"/>
        public string? Trace => TraceMark.In(job.WireName.Span);

        /// <summary>One sender has sent both in one way, and they have reached this node in one way.</summary>
        public bool IsLike(UserEvent other)
        {
            if (job.MergeName != other.MergeName || job.WholeTarget != other.WholeTarget || job.Sender != other.Sender)
            {
                return false;
            }

            if (SharedPartOf(job.Origin) != SharedPartOf(other.Origin))
            {
                return false;
            }

            if ((job.Signature is null) != (other.Signature is null)
                || (job.Payload is null) != (other.Payload is null))
            {
                return false;
            }

            return job.Coalesce == other.Coalesce && job.IsOwn == other.IsOwn && job.IsFetched == other.IsFetched
                && job.Delivery == other.Delivery && job.IsForThisNode == other.IsForThisNode
                && job.IsDelayed == other.IsDelayed;
        }

        /// <summary>An event that is like this one, and holds no payload.</summary>
        public UserEvent WithoutContent() => new(job.Id, job.WireName, job.Payload is null ? null : [], job)
        {
            Origin = job.Origin,
            AcceptedAt = job.AcceptedAt,
        };
    }

    extension(EventTarget target)
    {
        /// <inheritdoc cref="EventMarks.Delay"/>
        public TimeSpan Delay => target.Marks.Delay;

        /// <param name="delay">Valid by <see cref="JobDelay.ErrorOf"/>. Zero changes nothing.</param>
        public EventTarget WithDelay(TimeSpan delay) =>
            delay == TimeSpan.Zero ? target : target.With(JobDelay.TagName, JobDelay.TagValue(delay));
    }

    private static EventOrigin SharedPartOf(EventOrigin origin) =>
        origin with { SentAt = 0, PreviousTime = 0, Lifetime = 0, FirstTime = 0 };
}
