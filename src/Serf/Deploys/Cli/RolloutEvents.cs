using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Events;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Deploys.Cli.Kept;
using Serf.Deploys.Cli.Rollouts;
using Serf.Deploys.Cli.Run;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Deploys.Cli;

/// <summary>What <c>serf event</c> does with <c>-batch</c>, <c>-keep</c> and <c>-dry-run</c>.</summary>
internal sealed class RolloutEvents(FlagSet flags) : EventExtension
{
    private readonly Flag<bool> _dryRun = flags.AddBool("dry-run");
    private readonly Flag<bool> _keep = flags.AddBool("keep");
    private readonly Flag<bool> _force = flags.AddBool("force");
    private readonly RolloutFlags _rollout = new(flags);
    private readonly HealthFlags _health = new(flags, hasCheck: false);

    public override void Imply(EventFlags options)
    {
        if (_keep.Value)
        {
            CheckKeep(options);
            _rollout.Keep();
            options.Expectation ??= KeptPlanner.Expectation;
        }

        options.IsBatched = _rollout.IsWanted();
        options.IsDryRun = _dryRun.Value;
        options.LeavesKeyClosed = _dryRun.Value || _keep.Value;
        _health.Validate(options.IsBatched);
    }

    public override void Check(EventCall call)
    {
        if (_force.Value && !_keep.Value)
        {
            throw Command.Misuse("-force needs -keep.");
        }
    }

    public override int? TakeOver(EventCall call)
    {
        if (_keep.Value)
        {
            return Keep(call);
        }

        if (_dryRun.Value)
        {
            _ = call.ResolveTarget();
            call.OpenFiles();
            return Preview(call);
        }

        if (call.Options.IsBatched)
        {
            call.Prepare();
            return RollOut(call, kept: null);
        }

        return null;
    }

    public override void OnResults(CliContext context, RpcClient client, EventResults results)
    {
        if (results is { IsRetry: true, ExitCode: 0 })
        {
            RetryHint.Write(context, client, results.Id);
        }
    }

    private void CheckKeep(EventFlags options)
    {
        if ((options.Target.Nodes.Count > 0 && !_force.Value) || options.Expires.IsSet || options.Retry.IsSet
            || options.Stdin.Value || options.PrintsId.Value)
        {
            throw Command.Misuse(
                "-keep cannot be used with -node, -expires, -retry, -stdin or -print-id. Only -force allows -node.");
        }
    }

    private int Keep(EventCall call)
    {
        EventFlags options = call.Options;
        List<RpcMember> members = call.ResolveTarget();
        AgentCheck.Require(call.Client(), "-keep", members);
        KeptRollout kept = new(call.Context, call.Client(), options.Sign, ByteString.FromText(options.Name));
        options.Target = kept.Planner.WithKeptFilters(options.Target);
        TargetFlags.RefuseDropped(options.Target, members);
        using SigningKey? key = _dryRun.Value ? null : kept.OpenKey();
        if (key is null && !_dryRun.Value)
        {
            call.OpenKeyAtHand();
        }

        call.OpenFiles();
        KeptDetails details = _rollout.AddTo(new KeptDetails { IsForced = _force.Value, Health = _health.Wait });
        options.Target = kept.Plan(new WantedVersion(call.Request().Payload, options.Target, details));
        if (_dryRun.Value)
        {
            return Preview(call);
        }

        kept.Begin(call.Upload);
        return RollOut(call, kept);
    }

    private int Preview(EventCall call)
    {
        (CliContext context, EventFlags options, RpcClient client) = (call.Context, call.Options, call.Client());
        ClusterSelection selection = new(context, client, options.Target);
        EventRequest request = call.Request();
        EventBatches batches = new(context, client, request, default, options.Sign, options.IsJson);
        Rollout? rollout = options.IsBatched ? NewRollout(call, selection, batches) : null;
        DryRun dryRun = new(context, client, options.IsJson, request, options.Sign)
        {
            Goal = options.Wait.IsSet || options.Follow.Value ? options.Expectation ?? Expectation.All : null,
            Files = call.Upload?.Manifest,
            Health = _health.Wait,
            IsJob = () => client.IsQueue(request.Name),
        };
        options.Sign.WarnIfNoKeyAtHand(context, client, request);
        return dryRun.Print(selection, rollout);
    }

    /// <param name="kept">Null without <c>-keep</c>.</param>
    private int RollOut(EventCall call, KeptRollout? kept)
    {
        (CliContext context, EventFlags options, RpcClient client) = (call.Context, call.Options, call.Client());
        using Interrupt interrupt = new(client.Interrupt, onAnySignal: true);
        FollowRunsRequest follow = call.BeginWait(out OutputPrinter? output);
        EventBatches batches = new(context, client, call.Request(), follow, options.Sign, options.IsJson)
        {
            Upload = call.Upload,
            Output = output,
        };
        Rollout rollout = NewRollout(call, new(context, client, options.Target), batches);
        NextCommands next = new(flags, call.Words[..^flags.Arguments.Length]);
        int status = kept?.Run(rollout, follow, next) ?? rollout.Run();
        return output?.Conclude(status) ?? status;
    }

    private Rollout NewRollout(EventCall call, ClusterSelection selection, EventBatches batches)
    {
        Expectation expectation = call.Options.Expectation ?? Expectation.All;
        return new(call.Context, call.Client(), ["event", .. call.Words], _rollout, expectation, selection, batches)
        {
            Health = _health.Wait,
            Connect = call.Connect,
            IsJson = call.Options.IsJson,
            KeptExpectation = _keep.Value ? KeptRollout.GuardOf(_rollout, call.Options.Expect) : null,
        };
    }
}
