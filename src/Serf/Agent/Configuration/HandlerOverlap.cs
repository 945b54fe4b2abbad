using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Primitives.Text;

namespace Serf.Agent.Configuration;

/// <summary>A command runs once for each of its filters that matches an event, as in the original.</summary>
internal static class HandlerOverlap
{
    /// <param name="hasStore">An event store passes each user event to a command only once.</param>
    /// <returns>A warning about the first command that would run twice; null if there is none.</returns>
    public static string? Find(List<HandlerRule> rules, bool hasStore)
    {
        HashSet<string> seen = [];
        HashSet<string> all = [.. rules.ConvertAll(static rule => Key(rule, rule.Filter.ToString()))];
        foreach (HandlerRule rule in rules)
        {
            string filter = rule.Filter.ToString();
            string? other = rule.Filter.IsForJobs || (hasStore && rule.Filter.Type == "user") ? null
                : !seen.Add(Key(rule, filter)) ? filter
                : !rule.Filter.Name.IsEmpty && all.Contains(Key(rule, rule.Filter.Type)) ? rule.Filter.Type
                : filter != "*" && all.Contains(Key(rule, "*")) ? "*"
                : null;
            if (other is not null)
            {
                return $"The event handler {GoText.Quote(rule.Command)} runs twice for an event that matches both "
                    + $"of its filters {GoText.Quote(other)} and {GoText.Quote(filter)}: remove one of them";
            }
        }

        return null;
    }

    private static string Key(HandlerRule rule, string filter) =>
        (rule.IsWorker ? "worker," : "") + filter + "=" + rule.Command;
}
