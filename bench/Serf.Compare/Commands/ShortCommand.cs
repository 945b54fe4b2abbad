using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Report;

namespace Serf.Compare.Commands;

/// <summary>The time for <c>true</c> on all nodes, from the start of each client to its end.</summary>
internal sealed class ShortCommand(int nodeCount) : ICommandPart
{
    // Ansible needs minutes for more.
    private const int AnsibleCountMax = 100;

    private static readonly Figure _run = new("`serf run -- true`", "ms");
    private static readonly Figure _event = new("signed `serf event -wait -coalesce=false`", "ms");
    private static readonly Figure _toEvent = new("`serf run` divided by the event", "", new Goal(GoalKind.AtMost, 1.5));
    private static readonly Figure _toSsh = new("`serf run` divided by the fastest of these", "", new Goal(GoalKind.AtMost, 1));

    private readonly SshTool[] _tools = SshTool.Ansible.IsInstalled && nodeCount <= AnsibleCountMax
        ? [SshTool.Pssh, SshTool.Clush, SshTool.Ansible]
        : [SshTool.Pssh, SshTool.Clush];

    public string Name => "true";

    public IReadOnlyList<Figure> Figures =>
        [_run, _event, _toEvent, .. _tools.SelectMany(static tool => new[] { Of(tool, false), Of(tool, true) }), _toSsh];

    public void CheckMachine() => Array.ForEach(_tools, static tool => tool.Require());

    public void Run(CommandCluster cluster, Round round, int roundCount)
    {
        string[] run = cluster.Client("run", "--", "true");
        string[] wait = cluster.Client("event", "-wait=60s", "-coalesce=false", CommandCluster.TrueEvent);
        using SshServer server = new();

        // These fill the caches.
        _ = Time(cluster, run) + Time(cluster, wait);
        Array.ForEach(_tools, tool => tool.TimeTrue(server, 1));
        for (int number = 0; number < roundCount; number++)
        {
            for (int pair = 0; pair < (nodeCount > AnsibleCountMax ? 2 : 5); pair++)
            {
                // Each of the two comes first in turn.
                (Figure Figure, string[] Words)[] both = [(_run, run), (_event, wait)];
                both.AsSpan(0, pair % 2 * both.Length).Reverse();
                Array.ForEach(both, one => round.Add(one.Figure, Time(cluster, one.Words)));
            }

            // A large cluster has one round with new connections, which take most of the time.
            foreach (SshTool tool in number == 0 || nodeCount <= AnsibleCountMax ? _tools : [])
            {
                server.KeepsConnections = false;
                round.Add(Of(tool, isOpen: false), tool.TimeTrue(server, nodeCount).TotalMilliseconds);
            }

            server.KeepsConnections = true;
            _ = number == 0 ? SshTool.Pssh.TimeTrue(server, nodeCount) : default;
            foreach (SshTool tool in _tools)
            {
                round.Add(Of(tool, isOpen: true), tool.TimeTrue(server, nodeCount).TotalMilliseconds);
            }
        }

        round.Add(_toEvent, round.MedianOf(_run) / round.MedianOf(_event));
        round.Add(_toSsh, round.MedianOf(_run)
            / _tools.Min(tool => Math.Min(round.MedianOf(Of(tool, false)), round.MedianOf(Of(tool, true)))));
    }

    private static Figure Of(SshTool tool, bool isOpen) => new($"{tool.Name}, {(isOpen ? "open" : "new")} connections", "ms");

    private static double Time(CommandCluster cluster, string[] words)
    {
        cluster.Rest();
        CommandResult result = Command.Run(CommandCluster.Limit, words);
        CommandCluster.Require(cluster.Nodes.Count, result.ExitCode, result.Output);
        return result.Taken.TotalMilliseconds;
    }
}
