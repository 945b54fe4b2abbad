using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Deploys.Cli.Rollouts;
using Serf.Deploys.Kept;
using Serf.Deploys.Rollouts;
using Serf.Formats.Json;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Kept;

/// <summary>The output of a rollback that has nothing left to do. Its JSON has the form of any other.</summary>
/// <param name="status">Of a name that is rolled back already.</param>
internal sealed class FinishedRollback(CliContext context, KeptStatus status, bool isJson)
{
    private UserEvent Record => status.Record!;

    private string Label => status.Versions[0].Label;

    private List<KeptNode> Current => status.Nodes.FindAll(static node => node.State == KeptNode.Current);

    public void Print()
    {
        if (!isJson)
        {
            return;
        }

        if (Current.Count == 0)
        {
            using JsonWriter json = new();
            json.BeginObject().Key("rolled_back"u8).Bool(true).Text("version"u8, Label).EndObject();
            context.Output.Write(json + "\n");
            return;
        }

        // These are the lines of a rollback for the nodes that it leaves unchanged.
        string command = Record.IsDeploy ? ByteText.FromBytes(Record.Payload) : "";
        HandlerResult result = new(command, 1, "", default, 0, RunOutcome.Unchanged.Output!, IsOver: true);
        EventOutcome outcome = new(KeptPlanner.Expectation);
        foreach (KeptNode node in Current)
        {
            outcome.Add(node.Name, new(RunState.Ended, [result]));
            context.Output.Write(RunJson.Line(node.Name, outcome));
        }
    }

    /// <param name="shortfall">Why the real command would fail; null if it would not.</param>
    public void Preview(RpcClient client, SignFlag sign, string? shortfall) =>
        new DryRun(context, client, isJson, new EventRequest(status.Name, Record.Payload, Coalesce: false), sign)
        {
            Label = Record.IsDeploy ? ("Command", "command") : null,
            Health = Record.Details?.Health,
            Changes = Current.ConvertAll(node => new VersionChange(node.Name, node.Version, Label, Runs: false)),
            Obstacle = shortfall,
        }.PrintEmptyPlan();
}
