using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Cluster.Results;

namespace Serf.Deploys.Rollouts;

/// <summary>What the check of a server in service has shown.</summary>
/// <param name="HasWantedVersion">The server has the version of this rollout.</param>
internal sealed record CheckAnswer(string Node, bool HasWantedVersion, EventReport Report)
{
    public bool HasPassed => Report.Results[^1].IsSuccess;
}

/// <summary>
/// Has a server in service run the check of its installed version. Nothing has changed there, so a failure points to
/// what the servers share (<c>docs/protocol/rollouts.md#asking-a-server-in-service</c>).
/// </summary>
internal sealed class OutageCheck(
    RolloutOptions options, ServerTable servers, FleetSurvey survey, ServiceReview service, IProgressReporter reporter)
{
    // Each server that gives no answer may take the time of a check.
    private const int AskedCountMax = 3;

    /// <summary>The question is settled for now, with or without an <see cref="Answer"/>.</summary>
    public bool IsAsked { get; private set; }

    /// <summary>Null if no server was asked, or none could tell.</summary>
    public CheckAnswer? Answer { get; private set; }

    public IEnumerable<RolloutStep> Ask()
    {
        if (IsAsked)
        {
            yield break;
        }

        foreach (string node in Candidates())
        {
            reporter.Waiting($"Running the check on {node}, which is in service");
            ServiceCheckStep step = new(node, CheckRequest.TargetOf(survey.Find(node)!.Value.Name, options.Name));
            yield return step;

            if (step.Report is { State: RunState.Ended, Results: [.., { } result] } report && IsAnswer(result))
            {
                Answer = new(node, service.HasInstalled(node), report);
                reporter.Detail($"{node}: {(result.IsSuccess ? "check passed" : $"check failed: {result.Failure}")}");
                break;
            }

            reporter.Detail($"{node}: the check has not run ({HeldNode.FailureOf(step.Report)})");
        }

        IsAsked = true;
    }

    /// <summary>Time has passed, in which an outage may have begun or ended.</summary>
    public void Forget() => (IsAsked, Answer) = (false, null);

    // A refusal says nothing about the application. A check that only misses a file counts as failed, which is safe.
    private static bool IsAnswer(HandlerResult result) => FailureText.StatusOf(result.Failure) is not null
        || result.Failure.StartsWith(FailureText.TimeoutPrefix, StringComparison.Ordinal);

    // Another version may fail because it is bad, and a server that fails another name may be broken.
    private List<string> Candidates() =>
    [
        .. servers.Where(MayTell).Select(static one => one.Name)
            .OrderBy(node => !service.HasInstalled(node))
            .ThenBy(node => service.FailsOtherName(survey.Find(node)!.Value))
            .Take(AskedCountMax),
    ];

    private bool MayTell(ServerProgress server) => BatchRule.Serves(server) && !server.IsUnsuccessful
        && survey.Records.GetValueOrDefault(server.Name) is { OffersCheck: true };
}
