using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Deploys.Rollouts;

/// <summary>The value of <c>-resume</c> (<c>docs/protocol/rollouts.md#resuming</c>).</summary>
/// <param name="Since">The Lamport time of the first batch of all parts; 0 if the user has left out nodes.</param>
/// <param name="Content">See <see cref="RolloutOptions.Content"/>.</param>
/// <param name="Finished">From <see cref="KeyOf"/>: the nodes of <c>-skip</c> that a part has finished.</param>
/// <param name="Batches">Those that lack results, and last the latest one. Never empty.</param>
internal sealed record ResumeState(ulong Since, ulong Content, List<EventId> Finished, List<EventId> Batches)
{
    /// <summary>A node in the form of an event's ID. No event has the Lamport time 0.</summary>
    public static EventId KeyOf(string node) => EventId.Of(0, ByteString.FromText(node).Span, default);

    /// <returns>Null if the text is not valid.</returns>
    public static ResumeState? Parse(string text)
    {
        List<EventId> ids = [];
        foreach (string part in text.Split(','))
        {
            if (!EventId.TryParse(part, out EventId id))
            {
                return null;
            }

            ids.Add(id);
        }

        List<EventId> batches = ids[1..].FindAll(static id => id.Time > 0);
        return batches.Count == 0
            ? null
            : new(ids[0].Time, ids[0].Hash, ids[1..].FindAll(static id => id.Time == 0), batches);
    }

    public override string ToString() => string.Join(',', Finished.Concat(Batches).Prepend(new(Since, Content)));
}
