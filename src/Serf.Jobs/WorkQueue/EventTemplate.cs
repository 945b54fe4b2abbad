using System;
using Serf.Cluster;
using Serf.Cluster.Signing;

namespace Serf.Jobs.WorkQueue;

/// <summary>What similar jobs have in common. Their <see cref="PackedEvent"/>s hold only the differences.</summary>
/// <param name="first">The event of the first such job.</param>
/// <param name="arrival">Its arrival.</param>
internal sealed class EventTemplate(JobQueue queue, UserEvent first, JobArrival arrival)
{
    public JobQueue Queue => queue;

    public UserEvent Event { get; } = first.WithoutContent();

    public Signer? Signer { get; } = first.Admission?.Signer;

    public JobArrival Arrival => arrival;

    public TemplateKey Key => new(Event, Signer);

    /// <summary>The bytes that the jobs of the table use in the pages of this template.</summary>
    public int UsedSize { get; set; }

    /// <summary>The page that takes the next event; null for a new one.</summary>
    public EventPage? LastPage { get; set; }
}

/// <summary>Equal for the events that can share an <see cref="EventTemplate"/>.</summary>
internal readonly record struct TemplateKey(UserEvent Event, Signer? Signer)
{
    public bool Equals(TemplateKey other) => Event.IsLike(other.Event) && Signer == other.Signer;

    public override int GetHashCode() =>
        HashCode.Combine(Event.MergeName, Event.WholeTarget, Event.Sender, Event.Origin.Sender);
}
