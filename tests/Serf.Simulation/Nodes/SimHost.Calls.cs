using System;
using Serf.Cluster;
using Serf.Cluster.Keys;
using Serf.Primitives;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Nodes;

// Calls beside joins and leaves.
internal sealed partial class SimHost
{
    /// <summary>Calls still open, joins not counted.</summary>
    public int OpenCallCount { get; private set; }

    public void ForceLeave(ByteString name, bool prune) => Enter(() => Serf.BeginForceLeave(
        name.Span, prune, Call(_ => _world.Report.See(CoveragePoint.ForceLeaveDone)), _world.Now));

    /// <param name="operation">The operation for the whole cluster.</param>
    /// <param name="key">Empty for a list.</param>
    /// <param name="ended">Told the outcome, and null or why the operation is said to have failed.</param>
    public void OperateKeys(KeyOperation operation, byte[] key, Action<KeyReport, string?> ended) =>
        Enter(() =>
        {
            KeyReport report = new();
            Serf.BeginKeyOperation(
                operation, key, report, Call(error => ended(report, error)), _world.Now);
        });

    private CallCompleted Call(Action<string?> ended)
    {
        OpenCallCount++;
        return (error, _, _) =>
        {
            OpenCallCount--;
            if (!IsEnding)
            {
                _world.Schedule(TimeSpan.Zero, () => ended(error));
            }
        };
    }
}
