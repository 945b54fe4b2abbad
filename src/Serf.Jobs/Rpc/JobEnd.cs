using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;

namespace Serf.Jobs.Rpc;

/// <summary>A job that has ended, as clients see it.</summary>
/// <param name="State">
/// <c>succeeded</c>, <c>cancelled</c> or <c>expired</c>; <c>ended</c> if the outcome is no longer known.
/// </param>
/// <param name="Node">The node that has ended it; empty if unknown. A hash for a former member.</param>
/// <param name="At">Milliseconds since 1970; 0 if unknown.</param>
internal sealed record JobEnd(EventId Id, string State, string Node, long At)
{
    public static JobEnd Of(JobCompletion completion, IReadOnlyList<MemberInfo> members)
    {
        if (completion.Node == 0)
        {
            return new JobEnd(completion.Id, completion.Outcome == JobOutcome.Ok ? "succeeded" : "ended", "", 0);
        }

        string node = $"{completion.Node:x8}";
        foreach (MemberInfo member in members)
        {
            node = EventOrigin.HashOf(member.Name.Span) == completion.Node ? member.Name.ToString() : node;
        }

        string state = completion.Outcome switch
        {
            JobOutcome.Ok => "succeeded",
            JobOutcome.Skipped => "cancelled",
            _ => completion.OutcomeText,
        };
        return new JobEnd(completion.Id, state, node, completion.At);
    }
}
