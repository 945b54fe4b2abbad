using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;

namespace Serf.Cluster.Results;

/// <summary>
/// Decides which of today's handlers a retry runs (<c>docs/protocol/failed-events.md#which-handlers-run</c>).
/// Results name their handler by its command, and the fix for a failure may have changed that.
/// </summary>
internal static class RetryPlan
{
    public const string NoHandler = "no handler matches the event now";
    public const string HandlerGone = "the handler that has failed is gone, or was edited together with one that has "
        + "succeeded; -retry-failed -since runs all handlers";

    /// <param name="results">All runs of the event on this node, oldest first.</param>
    /// <param name="addsHandlers">A handler without a result runs even if it replaces none that has failed.</param>
    /// <returns>For each handler that is to run, the result that its run follows.</returns>
    public static List<HandlerResult> Of(List<HandlerResult> results, EventHandling handling, bool addsHandlers)
    {
        List<HandlerResult> last = LastOf(results, handling);
        List<HandlerResult> plan = last.FindAll(IsFailure);

        // An embedded node lists no commands, and finds its handlers itself.
        if (handling is { Count: > 0, Commands: null or [], JobCommands: null or [] })
        {
            return plan;
        }

        if (IsUnclear(results, handling))
        {
            return [];
        }

        (List<HandlerResult> removed, List<string> added) = EditsOf(last, handling);
        plan.RemoveAll(removed.Contains);
        int attempt = 0;
        removed.FindAll(IsFailure).ForEach(failure => attempt = int.Max(attempt, failure.Attempt));

        // As many new commands as removed ones are edits, and the success of a handler outlasts its edit.
        if (attempt > 0 || (addsHandlers && added.Count > removed.Count))
        {
            plan.AddRange(added.ConvertAll(command => Before(command, attempt)));
        }

        return plan;
    }

    /// <summary>A failed and a successful handler were both edited, and nothing tells which is which now.</summary>
    public static bool IsUnclear(List<HandlerResult> results, EventHandling handling)
    {
        (List<HandlerResult> removed, List<string> added) = EditsOf(LastOf(results, handling), handling);
        int failedCount = removed.FindAll(IsFailure).Count;
        return failedCount > 0 && added.Count > failedCount && removed.Exists(static result => result.IsSuccess);
    }

    /// <summary>As <see cref="Of"/>, but also with the handlers that have succeeded.</summary>
    public static List<HandlerResult> OfAll(List<HandlerResult> results, EventHandling handling)
    {
        int attempt = 0;
        results.ForEach(result => attempt = int.Max(attempt, result.Attempt));
        return NamesOf(handling.Commands).ConvertAll(command => Before(command, attempt));
    }

    /// <summary>The last run of each handler, without verdicts.</summary>
    public static List<HandlerResult> LastOf(List<HandlerResult> results, EventHandling handling) =>
        new EventReport(RunState.Ended, WithoutReplaced(results, handling)).LastResults
            .FindAll(static result => !result.IsVerdict);

    /// <summary>A failure that was still to be retried does not say how the handler has ended.</summary>
    public static bool IsFailure(HandlerResult result) => result is { IsSuccess: false, IsOver: true };

    /// <summary>Leaves out the failures of removed commands for which another command has run since.</summary>
    public static List<HandlerResult> WithoutReplaced(List<HandlerResult> results, EventHandling handling)
    {
        if (results.Count < 2 || handling.Commands is not { Count: > 0 })
        {
            return results;
        }

        List<string> today = [.. NamesOf(handling.Commands), .. NamesOf(handling.JobCommands)];
        HashSet<string> seen = [];
        List<HandlerResult> kept = [];
        foreach (HandlerResult result in results)
        {
            // The first run of a successor continues the count of the command that it replaces, unless that has
            // never received the event.
            if (seen.Add(result.Command))
            {
                kept.RemoveAll(old =>
                    !old.IsSuccess && (old.Attempt < result.Attempt || !old.IsOver) && !today.Contains(old.Command));
            }

            kept.Add(result);
        }

        return kept;
    }

    /// <returns>The last results of commands that are gone, and the commands without a result.</returns>
    private static (List<HandlerResult> Removed, List<string> Added) EditsOf(
        List<HandlerResult> last, EventHandling handling)
    {
        List<string> today = NamesOf(handling.Commands);
        List<string> ofJobs = NamesOf(handling.JobCommands);
        return (
            last.FindAll(result => !today.Contains(result.Command) && !ofJobs.Contains(result.Command)),
            today.FindAll(command => !last.Exists(result => result.Command == command)));
    }

    private static HandlerResult Before(string command, int attempt) =>
        new(command, attempt, "", default, 0, [], IsOver: true);

    private static List<string> NamesOf(List<string>? commands) => commands?.ConvertAll(RunResults.NameOf) ?? [];
}
