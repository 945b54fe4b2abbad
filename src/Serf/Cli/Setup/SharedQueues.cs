using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Cluster.Handlers;
using Serf.Primitives.Text;

namespace Serf.Cli.Setup;

/// <summary>A node's <c>one:</c> handlers for one name share its jobs, so a forgotten sample takes real work.</summary>
internal static class SharedQueues
{
    /// <summary>Warns of each queue for which the setup has put a handler beside another.</summary>
    /// <param name="before">The settings before a repeated setup; null for a new node.</param>
    public static void Warn(AgentConfig? before, AgentConfig after, TextWriter warnings)
    {
        Dictionary<string, List<string>> earlier = before is null ? [] : HandlersByQueue(before);
        foreach ((string queue, List<string> handlers) in HandlersByQueue(after))
        {
            if (handlers.Count > 1 && handlers.Except(earlier.GetValueOrDefault(queue) ?? []).Any())
            {
                string list = string.Join(", ", handlers.ConvertAll(static handler => GoText.Quote(handler)));
                warnings.Write($"Warning: each job of {GoText.Quote(queue)} goes to only one of these handlers: "
                    + $"{list}. To replace one, use -remove-handler or -remove-worker\n");
            }
        }
    }

    private static Dictionary<string, List<string>> HandlersByQueue(AgentConfig config)
    {
        Dictionary<string, List<string>> queues = [];
        AddAll(config.Get(Settings.EventHandlers), isWorker: false);
        AddAll(config.Get(Settings.EventWorkers), isWorker: true);
        return queues;

        void AddAll(IEnumerable<string> handlers, bool isWorker)
        {
            foreach (string handler in handlers.Distinct())
            {
                foreach (HandlerRule rule in HandlerRule.Parse(handler, isWorker: isWorker))
                {
                    if (rule.Filter.IsForJobs)
                    {
                        string queue = rule.Filter.Name.ToString();
                        queues[queue] = [.. queues.GetValueOrDefault(queue) ?? [], handler];
                    }
                }
            }
        }
    }
}
