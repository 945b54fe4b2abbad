using System;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>Selects the job with an ID, or those that have a text in their payload or in their last failure.</summary>
internal sealed class JobSearch(ByteString text)
{
    private readonly EventId? _id = EventId.TryParse(text.ToString(), out EventId id) ? id : null;

    public bool Matches(Job job) => Matches(job.Id, job.State, job.Event);

    public bool Matches(JobInfo job) => Matches(job.Id, job.State, job.Event);

    // A large payload is a file, which may be on other nodes.
    private bool Matches(EventId id, JobState state, UserEvent job) =>
        id == _id || state.Reason.Span.IndexOf(text.Span) >= 0 || job.Payload.AsSpan().IndexOf(text.Span) >= 0;
}
