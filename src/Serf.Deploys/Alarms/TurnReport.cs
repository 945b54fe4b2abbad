using System.Collections.Generic;
using Serf.Deploys.Kept;
using Serf.Deploys.Turns;
using Serf.Primitives;

namespace Serf.Deploys.Alarms;

/// <summary>What runs, who waits, and what has stopped (<c>docs/protocol/alarms.md#turns</c>).</summary>
/// <param name="Stopped">The kept names whose unfinished rollout has no client.</param>
internal sealed record TurnReport(List<TurnClaim> Claims, List<ByteString> Stopped)
{
    public static TurnReport Empty => new([], []);

    /// <summary>The kept names that have no client. A repeat of the kept version never counts as unfinished.</summary>
    public List<ByteString> WithoutClient { get; init; } = [];

    /// <param name="agents">The live members that can have clients.</param>
    /// <param name="before">From before the survey's last round.</param>
    /// <param name="after">From after it.</param>
    public static TurnReport Of(TurnSurvey survey, List<string> agents, List<KeptStatus> before, List<KeptStatus> after)
    {
        TurnReport report = new(survey.Claims, []);

        // The client may use a member that is silent, or whose release holds no claims.
        if (agents.Exists(name => survey.AnswerOf(name) is null))
        {
            return report;
        }

        foreach (KeptStatus status in after.FindAll(one => !report.HasClient(one.Name)))
        {
            // The client's own agent may be in the restart that its batch has caused.
            if (status.History is [{ Record.Details.Health.AwaitsReturn: true }, ..]
                && status.Nodes.Exists(static one => one is { State: KeptNode.Down or KeptNode.Pending, Version: "" }))
            {
                continue;
            }

            // A rollout that has begun during the round may be missing from the answers.
            KeptStatus? earlier = before.Find(one => one.Name == status.Name && one.Serial == status.Serial);
            if (earlier?.IsUnfinished != status.IsUnfinished)
            {
                continue;
            }

            report.WithoutClient.Add(status.Name);
            if (status.IsUnfinished)
            {
                report.Stopped.Add(status.Name);
            }
        }

        return report;
    }

    public bool HasClient(ByteString name) => Claims.Exists(claim => !claim.IsOfServer && claim.IsFor(name));

    public bool LacksClient(ByteString name) => !HasClient(name) && WithoutClient.Exists(one => one == name);

    public bool HasStopped(KeptStatus status) => status.IsUnfinished && Stopped.Exists(name => name == status.Name);
}
