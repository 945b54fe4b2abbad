using System;
using System.Collections.Generic;
using System.Text;

namespace Serf.Native;

/// <summary>An event, or a gap in place of events that were lost.</summary>
/// <param name="Name">The name of the event. A gap has the name of its subscription, or an empty one.</param>
/// <param name="Payload">The reader may keep it.</param>
/// <param name="Sender">The name of the node that sent it; null if unknown, as in a client's subscription.</param>
/// <param name="IsGap">Events may be missing here. Reload whatever they would have changed.</param>
public sealed record ClusterEvent(string Name, ReadOnlyMemory<byte> Payload, string? Sender, bool IsGap)
{
    /// <summary>The payload, decoded as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Payload.Span);

    /// <summary>
    /// The first of the event's files, on the agent's machine; null for none. The others are beside it. Only a hosted
    /// handler of an agent with an event store gets events with files.
    /// </summary>
    public string? FilePath { get; init; }
}

/// <summary>
/// The events since <see cref="ISerfCluster.SubscribeAsync"/>. It buffers 16,384 events or 8 MiB, and replaces further
/// events with a gap. The enumeration ends after disposal, and fails if the node stops by itself.
/// </summary>
public interface IEventSubscription : IAsyncEnumerable<ClusterEvent>, IAsyncDisposable;

/// <summary>Options of <see cref="ISerfCluster.PublishAsync"/>.</summary>
/// <remarks><see cref="Nodes"/> and <see cref="Tags"/> need Serf.Native on all members.</remarks>
public sealed class PublishOptions
{
    /// <summary>Receivers wait up to 3 seconds, and deliver only the latest event of this name.</summary>
    public bool Coalesce { get; set; }

    /// <summary>Only nodes with these names deliver the event. Empty for all.</summary>
    public IList<string> Nodes { get; } = [];

    /// <summary>
    /// Only nodes whose tags match all these regular expressions deliver the event. Each must match the whole value.
    /// </summary>
    public IDictionary<string, string> Tags { get; } = new Dictionary<string, string>();
}
