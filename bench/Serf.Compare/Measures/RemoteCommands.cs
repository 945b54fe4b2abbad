using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Commands;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>
/// <c>serf run</c> and live output, beside programs that use SSH. A large cluster takes minutes to start, so all parts
/// and all their rounds share one.
/// </summary>
internal sealed class RemoteCommands : Measure
{
    private readonly int _nodeCount;
    private readonly int _roundCount;
    private readonly ICommandPart[] _parts;

    public RemoteCommands(int nodeCount, Options options)
    {
        ICommandPart[] all =
        [
            new ShortCommand(nodeCount, options.Wants("ssh")), new LineDelay(nodeCount), new LargeOutput(),
            new EndlessOutput(nodeCount),
        ];
        (_nodeCount, _roundCount) = (nodeCount, options.Rounds);
        _parts = [.. all.Where(part => options.Wants(part.Name))];
        if (_parts.Length == 0)
        {
            throw new ArgumentException($"No such measure. There are: ssh {string.Join(' ', all.Select(part => part.Name))}");
        }

        if (nodeCount < CommandCluster.FewCount || _roundCount < 1)
        {
            throw new ArgumentException($"At least {CommandCluster.FewCount} nodes and one round are needed.");
        }
    }

    public override string Name => $"{_nodeCount} nodes";

    public override IReadOnlyList<Figure> Figures => [.. _parts.SelectMany(part => part.Figures)];

    public override void Run(Binary binary, Round round)
    {
        Array.ForEach(_parts, static part => part.CheckMachine());
        using CommandCluster cluster = new(binary, _nodeCount);
        foreach (ICommandPart part in _parts)
        {
            try
            {
                part.Run(cluster, round, _roundCount);
            }
            catch (Exception exception) when (exception is InvalidOperationException or TimeoutException)
            {
                round.Fail($"{part.Name}: {exception.Message}");
            }
        }
    }
}
