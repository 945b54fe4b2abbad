using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Primitives.Text;

namespace Serf.Agent.Configuration;

/// <summary>A node's <c>one:</c> handlers for one name share its jobs, so a forgotten sample takes real work.</summary>
internal static class SharedQueues
{
    /// <summary>One warning for each queue that has different commands.</summary>
    public static List<AgentWarning> WarningsOf(AgentConfig config)
    {
        IEnumerable<HandlerRule> rules =
        [
            .. config.Get(Settings.EventHandlers).SelectMany(static text => HandlerRule.Parse(text)),
            .. config.Get(Settings.EventWorkers).SelectMany(static text => HandlerRule.Parse(text, isWorker: true)),
        ];
        List<AgentWarning> warnings = [];
        foreach (IGrouping<string, HandlerRule> queue in
            rules.Where(static rule => rule.Filter.IsForJobs).GroupBy(static rule => rule.Filter.Name.ToString()))
        {
            List<string> commands = [.. queue.Select(static rule => GoText.Quote(rule.Command)).Distinct()];
            if (commands.Count > 1)
            {
                warnings.Add(new($"each job of {GoText.Quote(queue.Key)} goes to only one of these handlers: "
                    + $"{string.Join(", ", commands)}. Remove any that should take no jobs, from its file or with "
                    + "-remove-handler or -remove-worker of 'serf init'"));
            }
        }

        return warnings;
    }
}
