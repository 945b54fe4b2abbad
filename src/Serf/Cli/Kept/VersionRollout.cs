using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Results;
using Serf.Cli.Rollouts;
using Serf.Cli.Run;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Kept;

/// <summary>A version that a client is about to roll out.</summary>
/// <param name="Payload">The command of a deploy; null for none.</param>
/// <param name="Target">The filters, the files, and the options of a deploy's command.</param>
internal sealed record WantedVersion(ByteString Name, byte[]? Payload, EventTarget Target, KeptDetails Details)
{
    /// <summary>Null if the nodes have the files already, or there are none.</summary>
    public FileUpload? Upload { get; init; }
}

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

    /// <summary>The serial of the last rollout that has begun; 0 for none.</summary>
    public ulong Serial { get; private set; }

    public List<RpcMember> Members => client.MembersOfCluster();

    /// <returns>The exit code.</returns>
    public int Run(KeptRollout kept, WantedVersion version)
    {
        KeptDetails details = flags.Rollout.AddTo(version.Details) with { IsForced = flags.IsForced.Value };
        EventTarget target = kept.Mark(version.Target, KeepStep.Batch, details);
        uint lifetime = target.IsDeploy ? (uint)Math.Ceiling(flags.Expires.Value.TotalSeconds) : 0;
        EventRequest request = new(version.Name, version.Payload, Coalesce: false, lifetime) { Target = target };
        ClusterSelection selection = new(context, client, target) { NeedsHandlers = !target.IsDeploy };
        selection.RequireReadableTarget(selection.All());
        kept.Review(request);
        version.Upload?.Check(target);
        if (flags.IsDryRun.Value)
        {
            return Preview(request, selection, version);
        }

        kept.Announce(request);
        version.Upload?.Send(client, target);
        Serial = target.Keep!.Serial;
        return target.IsDeploy
            ? RunCommands(kept, request, selection, version)
            : RunEvents(kept, request, selection, version);
    }

    private static long NanosecondsOf(TimeSpan time) => time.Ticks * TimeSpan.NanosecondsPerTick;

    private int Preview(EventRequest request, ClusterSelection selection, WantedVersion version)
    {
        EventBatches batches = new(context, client, request, default, flags.Sign, IsJson);
        return new DryRun(context, IsJson, request, flags.Sign.Size)
        {
            Files = version.Upload?.Manifest,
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
        return kept.Run(NewRollout(selection, batches, version), selection, request, follow, Next);
    }

    private int RunCommands(KeptRollout kept, EventRequest request, ClusterSelection selection, WantedVersion version)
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
            Upload = version.Upload,
            Output = output,
            Commands = sender,
        };
        bool isCutShort = true;
        try
        {
            FollowRunsRequest ofRecord = follow with { Timeout = NanosecondsOf(Timeout) };
            int status =
                output.Conclude(kept.Run(NewRollout(selection, batches, version), selection, request, ofRecord, Next));
            isCutShort = false;
            return client.IsInterrupted ? 1 : status;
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
        context, client, command, flags.Rollout, ExpectFlag.Parse(flags.Expect) ?? KeptRollout.Expectation, selection,
        batches)
    {
        Health = version.Details.Health,
        Connect = Connect,
        IsJson = IsJson,
        KeptExpectation = KeptRollout.GuardOf(flags.Rollout, flags.Expect),
    };
}
