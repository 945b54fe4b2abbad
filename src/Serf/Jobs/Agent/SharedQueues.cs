using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Cluster.Handlers;
using Serf.Formats.Text;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Jobs.Agent;

/// <summary>A node's <c>one:</c> handlers for one name share its jobs, so a forgotten sample takes real work.</summary>
internal static class SharedQueues
{
    /// <summary>The queues that have different commands.</summary>
    public static List<ByteString> NamesIn(AgentConfig config) => Find(config).ConvertAll(static queue => queue.Name);

    /// <summary>One warning for each of them.</summary>
    public static List<AgentWarning> WarningsOf(AgentConfig config) =>
        Find(config).ConvertAll(static queue => new AgentWarning(queue.Description));

    /// <summary>Commands that have shared a queue before may stay, so that they block no other change.</summary>
    /// <exception cref="SerfException">The change gives a queue a further command.</exception>
    public static void ThrowIfAdded(AgentConfig before, AgentConfig after)
    {
        List<SharedQueue> earlier = Find(before);
        foreach (SharedQueue queue in Find(after))
        {
            if (!earlier.Exists(old => old.Name == queue.Name && queue.Commands.TrueForAll(old.Commands.Contains)))
            {
                throw new SerfException("a queue can have only one command on a node, because " + queue.Description);
            }
        }
    }

    private static List<SharedQueue> Find(AgentConfig config)
    {
        IEnumerable<HandlerRule> rules =
        [
            .. config.Get(Settings.EventHandlers).SelectMany(static text => HandlerRule.Parse(text)),
            .. config.Get(Settings.EventWorkers).SelectMany(static text => HandlerRule.Parse(text, isWorker: true)),
        ];
        List<SharedQueue> shared = [];
        foreach (IGrouping<string, HandlerRule> queue in
            rules.Where(static rule => rule.Filter.IsForJobs).GroupBy(static rule => rule.Filter.Name.ToString()))
        {
            List<string> commands = [.. queue.Select(static rule => GoText.Quote(rule.Command)).Distinct()];
            if (commands.Count > 1)
            {
                shared.Add(new(queue.First().Filter.Name, commands));
            }
        }

        return shared;
    }

    private sealed record SharedQueue(ByteString Name, List<string> Commands)
    {
        public string Description =>
            $"each job of {GoText.Quote(Name.ToString())} goes to only one of these handlers: "
            + $"{string.Join(", ", Commands)}. Remove any that should take no jobs, from its file or with "
            + "-remove-handler or -remove-worker of 'serf init'";
    }
}
