using System.Collections.Generic;
using System.Threading;
using Serf.Cluster.Handlers;
using Serf.Linux.Interop;

namespace Serf.Agent.Handlers;

/// <summary>Knows which files the running persistent handlers have loaded. Any thread.</summary>
internal sealed class WorkerPrograms
{
    private readonly Lock _gate = new();
    private readonly List<Loaded> _loaded = [];

    public void Add(int process, string command, List<ProgramFile> files)
    {
        lock (_gate)
        {
            files.ForEach(file => _loaded.Add(new Loaded(process, command, file)));
        }
    }

    /// <summary>The process gets no more events.</summary>
    public void Remove(int process)
    {
        lock (_gate)
        {
            _loaded.RemoveAll(loaded => loaded.Process == process);
        }
    }

    /// <summary>A warning for each command of a new configuration whose process goes on with old code.</summary>
    public List<string> Review(IReadOnlyList<HandlerRule> rules)
    {
        List<Loaded> outdated;
        lock (_gate)
        {
            outdated = [.. _loaded];
        }

        // The exit of an idle process is noticed only at its next event, which then starts the new program.
        outdated.RemoveAll(static loaded => Libc.HasEnded(loaded.Process) || !loaded.File.HasChanged);
        List<string> warnings = [];
        HashSet<string> commands = [];
        foreach (HandlerRule rule in rules)
        {
            if (rule.IsWorker && commands.Add(rule.Command)
                && outdated.Find(loaded => loaded.Command == rule.Command) is { } first)
            {
                warnings.Add(
                    $"The persistent handler '{rule.Command}' keeps running its old program, although "
                    + $"{first.File.Name} has changed. To replace it, restart the agent, or change its command and "
                    + "reload; a comment at its end, such as ' # v2', is enough");
            }
        }

        return warnings;
    }

    private sealed record Loaded(int Process, string Command, ProgramFile File);
}
