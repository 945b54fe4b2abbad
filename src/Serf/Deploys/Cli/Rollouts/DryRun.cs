using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Signing;
using Serf.Cluster.Files;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Deploys.Rollouts;
using Serf.Formats.Json;
using Serf.Jobs;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>Prints what a command would send, to whom, and why it would fail, as far as that is known.</summary>
internal sealed class DryRun(CliContext context, RpcClient client, bool isJson, EventRequest request, SignFlag sign)
{
    /// <summary>The help text for the flag.</summary>
    public const string Help = """
          -dry-run                  Print what would be sent, the nodes and the batches,
                                    and send nothing. Default: false.
        """;

    /// <summary>Null for none.</summary>
    public FileManifest? Files { get; init; }

    /// <summary>What the payload is, if the name of the event says nothing; otherwise null.</summary>
    public (string Text, string JsonKey)? Label { get; init; }

    /// <summary>Null for none.</summary>
    public HealthWait? Health { get; init; }

    /// <inheritdoc cref="KeptPlanner.Before"/>
    public string Before { get; init; } = "";

    /// <summary>Empty unless the version would be kept.</summary>
    public List<VersionChange> Changes { get; init; } = [];

    /// <summary>Asks whether the name is a queue; null for a command.</summary>
    public Func<bool>? IsJob { get; init; }

    /// <summary>What a command without batches expects; null if it waits for no results.</summary>
    public Expectation? Goal { get; init; }

    /// <summary>A reason for a failure that only the caller knows; null for none.</summary>
    public string? Obstacle { get; init; }

    private string Payload => ByteText.FromBytes(request.Payload);

    private TimeSpan Delay => request.Target?.Delay ?? TimeSpan.Zero;

    /// <param name="rollout">Null if all nodes would get it at once.</param>
    /// <returns>The exit code.</returns>
    /// <exception cref="CommandException">The real command would be refused.</exception>
    public int Print(ClusterSelection selection, Rollout? rollout)
    {
        selection.Check(selection.All());
        if (Delay > TimeSpan.Zero && IsJob?.Invoke() != true)
        {
            throw new CommandException(
                VisibleText.Of($"Error: -delay is for jobs, and there is no queue named '{request.Name}'"));
        }

        List<List<RpcMember>> batches = rollout?.Preview() ?? [Everywhere(selection)];
        string StatusOf(RpcMember member) =>
            ClusterSelection.IsAlive(member) && !selection.MayHaveHandler(member) ? "no handler" : member.Condition;

        List<List<(string Name, string Status)>> plan =
            batches.ConvertAll(batch => batch.ConvertAll(member => (member.Name.ToString(), StatusOf(member))));
        context.Output.Write(isJson ? Json(plan) : Text(plan, isRollout: rollout is not null));
        int size = sign.Size + request.Name.Length + (request.Payload?.Length ?? 0)
            + (request.Target is { } target ? target.Bytes.Length - target.NodesSize - (target.Details?.Size ?? 0) : 0);
        string? excess = null;
        if (size > Limits.UserEventSizeMax)
        {
            excess = $"this is too long for any agent: the limit is {Limits.UserEventSizeMax} bytes";
        }
        else if (size > EventBatches.EventRoom && request.Target is { Marks.HasSmallLimit: true })
        {
            Hint.Write(context, "this is too long for an agent with the default user_event_size_limit");
        }

        Conclude(excess, Shortfall(selection, rollout, [.. batches.SelectMany(static batch => batch)]));
        return 0;
    }

    /// <summary>For a command that would have nothing to do.</summary>
    public void PrintEmptyPlan()
    {
        context.Output.Write(isJson ? Json([]) : "");
        Conclude();
    }

    // Scripts rely on the exit code 0, and the reason may be gone by the time of the real command.
    private void Conclude(params string?[] obstacles)
    {
        List<string?> all = [sign.Obstacle(context, client), Obstacle, .. obstacles];
        context.Error.Write("Dry run: nothing was sent\n");
        foreach (string obstacle in all.OfType<string>())
        {
            context.Error.Write($"Warning: the real command would fail: {VisibleText.Of(obstacle)}\n");
        }
    }

    private string? Shortfall(ClusterSelection selection, Rollout? rollout, List<RpcMember> members)
    {
        EventOutcome? outcome = rollout?.Planner.Outcome;
        if (outcome is null && Goal is { } goal)
        {
            outcome = new(goal);
            outcome.MarkNamed(selection.Target.Nodes);
        }

        // A job needs no particular node.
        if (outcome is null || IsJob?.Invoke() == true)
        {
            return null;
        }

        return BestOutcome.Shortfall(outcome, members, selection, $"{request.Name}");
    }

    private List<RpcMember> Everywhere(ClusterSelection selection)
    {
        List<RpcMember> members = selection.Select(request.Name, isQuery: false);
        selection.MentionLeft(members);
        members = members.FindAll(selection.IsRequired);
        members.Sort(static (one, other) => one.Name.CompareTo(other.Name));
        return members;
    }

    private string Text(List<List<(string Name, string Status)>> plan, bool isRollout)
    {
        List<string> lines = [Label is { } label ? $"{label.Text}: {Payload}" : $"Event: {request.Name}"];
        if (Label is null && request.Payload is not null)
        {
            lines.Add($"Payload: {Payload}");
        }

        if (Delay > TimeSpan.Zero)
        {
            lines.Add($"Delay: {GoDuration.ToText(Delay)}");
        }

        Files?.Files.ForEach(file => lines.Add($"File: {file.Name} ({FileManifest.SizeText(file.Size)})"));
        if (Health is { } health)
        {
            lines.Add($"After the {(Label is null ? "handler" : "command")}: wait {health.Describe("each node")}");
            lines.AddRange(health.Check.Length > 0 ? ["Check: " + health.Check] : []);
        }

        if (Before.Length > 0)
        {
            lines.Add("Before, on one node: " + Before);
        }

        lines.AddRange(Changes.ConvertAll(static change => change.ToString()));
        for (int index = 0; index < plan.Count; index++)
        {
            List<string> names = plan[index].ConvertAll(
                static node => node.Status == "alive" ? node.Name : $"{node.Name} ({node.Status})");
            lines.Add((isRollout ? $"Batch {index + 1} of {plan.Count}: " : "Nodes: ") + string.Join(", ", names));
        }

        return string.Concat(lines.ConvertAll(static line => VisibleText.Of(line) + "\n"));
    }

    private string Json(List<List<(string Name, string Status)>> plan)
    {
        using JsonWriter json = new();
        json.BeginObject();
        if (Label is { } label)
        {
            json.Text(ByteText.ToBytes(label.JsonKey), request.Payload);
        }
        else
        {
            json.Text("event"u8, request.Name.Span).Text("payload"u8, request.Payload);
        }

        if (Delay > TimeSpan.Zero)
        {
            json.Text("delay"u8, GoDuration.ToText(Delay));
        }

        if (Health is { } health)
        {
            json.Text("check"u8, health.Check).Key("restart"u8).Bool(health.AwaitsReturn);
            json.Key("reboot"u8).Bool(health.Return == NodeReturn.Reboot);
        }

        if (Changes.Count > 0)
        {
            json.Text("before"u8, Before).Key("changes"u8).BeginArray();
            Changes.ForEach(change => json.BeginObject().Text("node"u8, change.Node).Text("from"u8, change.From)
                .Text("to"u8, change.To).Key("runs"u8).Bool(change.Runs).EndObject());
            json.EndArray();
        }

        json.Key("files"u8).BeginArray();
        foreach (ManifestEntry file in Files?.Files ?? [])
        {
            json.BeginObject().Text("name"u8, file.Name).Number("size"u8, file.Size).EndObject();
        }

        json.EndArray().Key("batches"u8).BeginArray();
        foreach (List<(string Name, string Status)> batch in plan)
        {
            json.BeginArray();
            batch.ForEach(
                node => json.BeginObject().Text("node"u8, node.Name).Text("status"u8, node.Status).EndObject());
            json.EndArray();
        }

        json.EndArray().EndObject();
        return Encoding.UTF8.GetString(json.Written) + "\n";
    }
}
