using System.Collections.Generic;
using Serf.Cli.Results;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Rollouts;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>Applies the rule for success to a dry run, as if each node succeeded that can.</summary>
internal static class BestOutcome
{
    /// <param name="outcome">What the plan already knows. The members are added to it.</param>
    /// <param name="members">Those to which the real command would send.</param>
    /// <param name="name">Of the event.</param>
    /// <returns>Why even that outcome is a failure; null if it is not.</returns>
    public static string? Shortfall(
        EventOutcome outcome, List<RpcMember> members, MemberSelection selection, string name)
    {
        // These still work on an earlier part of the rollout.
        outcome.Nodes(static one => one == NodeOutcome.Unfinished)
            .ForEach(node => outcome.Add(node, new(RunState.Ended, [])));
        members.ForEach(member => outcome.Add(MemberSelection.NameOf(member), new(StateOf(member, selection), [])));
        if (outcome.Verdict != OutcomeVerdict.TooFew)
        {
            return ExpectFlag.ErrorOf(outcome, name, isQuery: false);
        }

        string text = $"at most {outcome.SucceededCount} of {outcome.CountedCount} nodes can succeed, expected "
            + outcome.Expectation.NeededOf(outcome.CountedCount);
        if (outcome.Nodes(static one => one is NodeOutcome.Unknown or NodeOutcome.Failed) is [_, ..] unable)
        {
            text += $". Unable to run it: {NameList.Of(unable)}";
        }

        if (outcome.Nodes(static one => one == NodeOutcome.Down) is [_, ..] down)
        {
            text += $". Down: {NameList.Of(down)}. Wait for them, or {ExpectFlag.RemedyOf(outcome.Expectation)}";
        }

        return text;
    }

    private static RunState StateOf(RpcMember member, MemberSelection selection)
    {
        if (!MemberSelection.IsAlive(member))
        {
            return RunState.Down;
        }

        if (!selection.MayHaveHandler(member))
        {
            return RunState.NoHandler;
        }

        // It is among the members only because the user has named it.
        if (selection.Target.Command is not null && CommandsTag.RunsNone(member.Tags))
        {
            return RunState.NotRun;
        }

        // HashiCorp Serf reports no results.
        return ProgramRelease.Parse(member.Release ?? "").IsKnown ? RunState.Ended : RunState.Foreign;
    }
}
