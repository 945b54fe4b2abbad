using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Report;

namespace Serf.Compare.Commands;

/// <summary>The time for <c>true</c> on all nodes, from the start of each client to its end.</summary>
/// <param name="hasSsh">False leaves out the programs that use SSH, which take most of the time.</param>
internal sealed class ShortCommand(int nodeCount, bool hasSsh) : ICommandPart
{
    private static readonly Figure _run = new("`serf run -- true`", "ms");
    private static readonly Figure _event = new("signed `serf event -wait -coalesce=false`", "ms");
    private static readonly Figure _toEvent = new("`serf run` divided by the event", "", new Goal(GoalKind.AtMost, 1.5));
    private static readonly Figure _toSsh = new("`serf run` divided by the fastest of these", "", new Goal(GoalKind.AtMost, 1));

    private readonly SshTool[] _tools = !hasSsh ? []
        : SshTool.Ansible.IsInstalled && nodeCount <= CommandCluster.SmallCountMax ? [SshTool.Pssh, SshTool.Clush, SshTool.Ansible]
        : [SshTool.Pssh, SshTool.Clush];

    public string Name => hasSsh ? "ssh" : "true";

    public IReadOnlyList<Figure> Figures =>
    [
        _run, _event, _toEvent, .. _tools.SelectMany(static tool => new[] { Of(tool, false), Of(tool, true) }),
        .. hasSsh ? [_toSsh] : (Figure[])[],
    ];

    public void CheckMachine() => Array.ForEach(_tools, static tool => tool.Require());

    public void Run(CommandCluster cluster, Round round, int roundCount)
    {
        string[] run = cluster.Client("run", "--", "true");
        string[] wait = cluster.Client("event", "-wait=60s", "-coalesce=false", CommandCluster.TrueEvent);
        using SshServer? server = hasSsh ? new() : null;

        // These fill the caches.
        _ = Time(cluster, run) + Time(cluster, wait);
        Array.ForEach(_tools, tool => tool.TimeTrue(server!, 1));
        (Figure Figure, string[] Words)[] pair = [(_run, run), (_event, wait)];
        for (int number = 0; number < roundCount; number++)
        {
            // Each of the two comes first in turn.
            for (int count = cluster.IsSmall ? 6 : 2; count > 0; count--)
            {
                Array.ForEach(pair, one => round.Add(one.Figure, Time(cluster, one.Words)));
                Array.Reverse(pair);
            }

            if (server is not null)
            {
                TimeTools(server, round, isFirst: number == 0, cluster.IsSmall);
            }
        }

        round.Add(_toEvent, round.MedianOf(_run) / round.MedianOf(_event));
        if (hasSsh)
        {
            round.Add(_toSsh, round.MedianOf(_run)
                / _tools.Min(tool => Math.Min(round.MedianOf(Of(tool, false)), round.MedianOf(Of(tool, true)))));
        }
    }

    private void TimeTools(SshServer server, Round round, bool isFirst, bool isSmall)
    {
        server.KeepsConnections = false;
        foreach (SshTool tool in isFirst || isSmall ? _tools : [])
        {
            round.Add(Of(tool, isOpen: false), tool.TimeTrue(server, nodeCount).TotalMilliseconds);
        }

        server.KeepsConnections = true;
        if (isFirst)
        {
            // Opens the connections.
            _ = SshTool.Pssh.TimeTrue(server, nodeCount);
        }

        Array.ForEach(_tools, tool => round.Add(Of(tool, isOpen: true), tool.TimeTrue(server, nodeCount).TotalMilliseconds));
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
