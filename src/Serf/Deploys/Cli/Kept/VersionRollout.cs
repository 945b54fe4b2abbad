using System;
using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Deploys.Cli.Rollouts;
using Serf.Deploys.Cli.Run;
using Serf.Deploys.Rollouts;
using Serf.Deploys.Rollouts.Verdicts;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Deploys.Cli.Kept;

/// <summary>Rolls out one version of a deploy or a kept event, and keeps it.</summary>
/// <param name="command">The command line, starting with the command name.</param>
internal sealed class VersionRollout(CliContext context, RpcClient client, VersionFlags flags, string[] command)
{
    // Time for a node to kill a command, and for its result to arrive.
    private static readonly TimeSpan _reserve = TimeSpan.FromSeconds(10);

    /// <inheritdoc cref="Rollout.Connect"/>
    public required Func<RpcClient> Connect { get; init; }

    public required bool IsJson { get; init; }

    public required NextCommands Next { get; init; }

    /// <summary>The wait for each batch of an event. That of a deploy follows from its timeout.</summary>
    public required TimeSpan Timeout { get; init; }

    /// <inheritdoc cref="RolloutOptions.Overlaps"/>
    public bool Overlaps { get; set; }

    /// <summary>The serial of the last rollout that has begun; 0 for none.</summary>
    public ulong Serial { get; private set; }

    /// <param name="name">Of the version; null to undo the last deploy.</param>
    /// <param name="key">Null if nothing is signed.</param>
    /// <returns>The exit code.</returns>
    public int RollBack(KeptRollout kept, string? name, SigningKey? key)
    {
        LeaveOutOverdue();
        if (kept.ToRollBack(name, key, Next) is { } version)
        {
            return Run(kept, version);
        }

        int exitCode = kept.ReportStranded(kept.Status, Next);
        string? shortfall =
            ExpectFlag.Parse(flags.Expect) is { } goal ? RollbackShortfall.Of(kept.Status!, goal) : null;
        FinishedRollback finished = new(context, kept.Status!, IsJson);
        if (flags.IsDryRun.Value)
        {
            finished.Preview(client, flags.Sign, shortfall);
            return exitCode;
        }

        finished.Print();
        if (shortfall is null)
        {
            return exitCode;
        }

        context.Error.Write($"Error: {shortfall}. See 'serf kept'\n");
        return 1;
    }

    /// <param name="version">Its batch and pause are the defaults of the flags.</param>
    /// <param name="upload">Null if the nodes have the files already, or there are none.</param>
    /// <returns>The exit code.</returns>
    public int Run(KeptRollout kept, WantedVersion version, FileUpload? upload = null)
    {
        LeaveOutOverdue();
        AgentCheck.Require(client, "a rollout", client.MembersOfCluster());
        flags.Rollout.SetDefaults(version.Details.Batch, version.Details.Pause);
        KeptDetails details = flags.Rollout.AddTo(version.Details) with { IsForced = flags.IsForced.Value };
        EventTarget target = kept.Plan(version with { Details = details });
        bool isReachable = ExpectFlag.Parse(flags.Expect) is not { } goal || kept.Planner.CanReach(goal);
        Next.RepeatsExpect = isReachable;

        // The flags were typed for the deploy.
        if (kept.IsAutomatic && !isReachable)
        {
            flags.Expect.Value = "alive";
        }

        uint lifetime = target.IsDeploy ? (uint)Math.Ceiling(flags.Expires.Value.TotalSeconds) : 0;
        EventRequest request = new(kept.Planner.Name, version.Payload, Coalesce: false, lifetime) { Target = target };
        ClusterSelection selection = new(context, client, target) { NeedsHandlers = !target.IsDeploy };
        if (flags.IsDryRun.Value)
        {
            return Preview(kept.Planner, request, selection, version, upload);
        }

        try
        {
            kept.Begin(upload);
        }
        catch (Exception exception) when (exception is CommandException or RpcClientException)
        {
            kept.Conclude(RolloutEnd.Stopped, rollout: null, Next, kept.RefusalIn(exception));
            throw;
        }

        Serial = target.Keep!.Serial;
        return target.IsDeploy
            ? RunCommands(kept, request, selection, version, upload)
            : RunEvents(kept, request, selection, version);
    }

    private static long NanosecondsOf(TimeSpan time) => time.Ticks * TimeSpan.NanosecondsPerTick;

    // Such a server fetches the kept version by itself if it returns.
    private void LeaveOutOverdue()
    {
        List<RpcMember> overdue = client.MembersOfCluster().FindAll(static member => member.IsOverdue);
        if (overdue.Count > 0)
        {
            string names = VisibleText.Of(NameList.Of(overdue.ConvertAll(static member => member.Name)));
            context.Error.Write($"Warning: going on without the servers that have long been missing: {names}\n");
            MissingHints.Write(context, client, static member => member.IsOverdue, remedy: null);
        }

        client.OmitsOverdue = true;
    }

    private int Preview(
        KeptPlanner kept, EventRequest request, ClusterSelection selection, WantedVersion version, FileUpload? upload)
    {
        EventBatches batches = new(context, client, request, default, flags.Sign, IsJson);
        List<VersionChange> changes = kept.Changes();
        bool needsKeptFiles = upload is null && kept.RepeatsKept && changes.Exists(static change => change.Runs);
        return new DryRun(context, client, IsJson, request, flags.Sign)
        {
            Obstacle = needsKeptFiles && kept.Status!.LacksFiles ? "no live node has the files of this version" : null,
            Files = upload?.Manifest,
            Before = kept.Before,
            Changes = changes,
            Label = request.Target!.IsDeploy ? ("Command", "command") : null,
            Health = version.Details.Health,
        }.Print(selection, NewRollout(selection, batches, version));
    }

    private int RunEvents(KeptRollout kept, EventRequest request, ClusterSelection selection, WantedVersion version)
    {
        using Interrupt interrupt = new(client.Interrupt, onAnySignal: true);
        FollowRunsRequest follow = new(
            "", Follow: true, Retry: false, NanosecondsOf(Timeout), ResultPrinter.OutputSizeMax);
        EventBatches batches = new(context, client, request, follow, flags.Sign, IsJson);
        return kept.Run(NewRollout(selection, batches, version), follow, Next);
    }

    private int RunCommands(
        KeptRollout kept, EventRequest request, ClusterSelection selection, WantedVersion version, FileUpload? upload)
    {
        TimeSpan startTime = flags.Expires.Value + _reserve;
        TimeSpan runTime = TimeSpan.FromSeconds(request.Target!.Command!.TimeoutSeconds);
        FollowRunsRequest follow = new(
            "", Follow: true, Retry: false, NanosecondsOf(startTime + runTime), Limits.RunOutputSizeMax)
        {
            UnknownTimeout = NanosecondsOf(startTime),
        };
        OutputPrinter output = new(context, IsJson, false);
        using CommandSender sender = new(context, client, Connect, flags.Sign) { AllowsLateStarts = true, Next = Next };
        EventBatches batches = new(context, client, request, follow, flags.Sign, IsJson)
        {
            Upload = upload,
            Output = output,
            Commands = sender,
            Before = kept.Planner.Before,
        };
        bool isCutShort = true;
        try
        {
            FollowRunsRequest ofRecord = follow with { Timeout = NanosecondsOf(Timeout) };
            int status = kept.Run(NewRollout(selection, batches, version), ofRecord, Next);
            int withOutput = output.Conclude(status);
            isCutShort = false;

            // The exit code says whether the version is kept, even if some output is lost.
            if (kept.Planner.HasKept)
            {
                return status;
            }

            return client.IsInterrupted ? 1 : withOutput;
        }
        catch (RpcClientException) when (client.IsInterrupted)
        {
            return 1;
        }
        finally
        {
            sender.Conclude(IsJson, isCutShort);
        }
    }

    private Rollout NewRollout(ClusterSelection selection, EventBatches batches, WantedVersion version) => new(
        context, client, command, flags.Rollout, ExpectFlag.Parse(flags.Expect) ?? KeptPlanner.Expectation, selection,
        batches)
    {
        Health = version.Details.Health,
        Connect = Connect,
        IsJson = IsJson,
        Overlaps = Overlaps,
        IsWayBack = version.IsWayBack,
        KeptExpectation = KeptRollout.GuardOf(flags.Rollout, flags.Expect),
    };
}
