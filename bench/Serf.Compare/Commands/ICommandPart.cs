using System.Collections.Generic;
using Serf.Compare.Measures;
using Serf.Compare.Report;

namespace Serf.Compare.Commands;

/// <summary>One measurement of <see cref="RemoteCommands"/>.</summary>
internal interface ICommandPart
{
    /// <summary>The name for the command line.</summary>
    string Name { get; }

    IReadOnlyList<Figure> Figures { get; }

    /// <summary>Throws if a program or a resource is missing, before any agent starts.</summary>
    void CheckMachine();

    void Run(CommandCluster cluster, Round round, int roundCount);
}
