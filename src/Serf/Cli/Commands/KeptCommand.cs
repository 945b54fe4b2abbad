using System;
using System.Collections.Generic;
using Serf.Agent.Json;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Rollouts;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Kept;
using Serf.Linux.Interop;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Commands;

/// <summary><c>serf kept</c>: shows which node has which version of the kept events, rolls back, or deletes.</summary>
internal sealed class KeptCommand(FlagSet flags) : ClientCommand(flags)
{
    private static readonly TimeSpan _joinTimeout = TimeSpan.FromSeconds(5);

    private readonly Flag<bool> _rollback = flags.AddBool("rollback");
    private readonly Flag<bool> _delete = flags.AddBool("delete");
    private readonly Flag<string> _expect = flags.AddText("expect");
    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly Flag<string> _wait = flags.AddOptionalText("wait");
    private readonly RolloutFlags _rollout = new(flags, resumes: false);
    private readonly SignFlag _sign = new(flags);

    public override string Help => $$"""
        Usage: serf kept [options] [NAME]

          Lists the events that "serf event -keep" has kept, and the nodes that lack the
          kept version. Exits with 0 only if all live nodes have it.

        Options:

          -rollback                 Roll out the version before. After an unfinished
                                    rollout or a canary, roll out the kept version.
                                    Default: false.
          -delete                   Stop keeping NAME, and remove its tag. Starts no
                                    handler. Default: false.
        {{RolloutFlags.BatchHelp}}
          -expect=NUMBER            How many live nodes must succeed with -rollback: a
                                    number or a percentage. Default: 100%.
          -format=text|json         Output format. Default: text.
        {{SignFlag.Help}}
          -wait=TIME                Wait up to this long for each batch. Default: 5m.
        {{ConnectionHelp}}

        Examples:

          See which nodes have which version:
            $ serf kept

          Go back to the version before, two nodes at a time:
            $ serf kept -rollback -batch=2 deploy
        """;

    protected override string[] RefusedArguments => ["rollback", "delete", "batch", "sign"];

    protected override int Run(CliContext context)
    {
        bool isJson = IsJson(_format);
        string? name = ReadName();
        TimeSpan timeout = TimeoutOf(_wait);
        using SigningKey? key = _sign.Open(context, () => SharedClient(context, Failure));
        RpcClient client = SharedClient(context, "Error reading kept events: ");
        bool isChange = _rollback.Value || _delete.Value;
        ClusterSelection.AwaitJoin(context, client, isChange || _wait.IsSet ? timeout : _joinTimeout, PollInterval);
        List<KeptStatus> statuses = client.Kept().FindAll(static one => !one.IsDeleted);
        List<string> names = statuses.ConvertAll(static one => one.Name.ToString());
        if (name is not null && !names.Contains(name))
        {
            throw new CommandException(VisibleText.Of($"Error: '{name}' is not kept{Hint.Meant(name, names)}"));
        }

        statuses = name is null ? statuses : [statuses[names.IndexOf(name)]];
        if (!isChange)
        {
            return List(context, statuses, isJson);
        }

        Failure = _delete.Value ? "Error deleting kept event: " : "Error rolling back: ";
        using Interrupt interrupt = new(client.Interrupt, onAnySignal: true);
        FollowRunsRequest follow = new(
            "", Follow: true, Retry: false, timeout.Ticks * TimeSpan.NanosecondsPerTick, ResultPrinter.OutputSizeMax);
        return _delete.Value
            ? Delete(context, client, statuses[0], follow)
            : RollBack(context, client, statuses[0], follow, key);
    }

    private static int List(CliContext context, List<KeptStatus> statuses, bool isJson)
    {
        List<string[]> rows = [["NAME", "KEPT", "BEFORE", "NODES"]];
        rows.AddRange(statuses.ConvertAll<string[]>(
            static one => [one.Name.ToString(), LabelOf(one.Record), LabelOf(one.Before), Describe(one.Nodes)]));
        context.Output.Write(isJson ? KeptJson.Write(new JsonWriter(isIndented: true), statuses) + "\n"
            : statuses.Count > 0 ? OutputFormat.Columns(rows) + "\n"
            : "");
        foreach (KeptStatus status in statuses)
        {
            string text = status.IsUnfinished
                ? $"a rollout of {status.Name} has not finished. Repeat its command, or run: serf kept "
                    + $"{(status.Record is null ? "-delete" : "-rollback")} {ShellWord.Of(status.Name.ToString())}"
                : status.Warning.Length > 0
                    ? $"new nodes refuse {status.Name}: {status.Warning}. Repeat its command as a listed signer"
                : "";
            context.Error.Write(text.Length > 0 ? $"Warning: {VisibleText.Of(text)}\n" : "");
        }

        return statuses.TrueForAll(static one => one.IsUniform) ? 0 : 1;
    }

    private static string LabelOf(UserEvent? record) => record is null ? "-" : KeptEntry.LabelOf(record);

    private static string Describe(List<KeptNode> nodes)
    {
        List<KeptNode> rest = nodes.FindAll(static node => node.State != KeptNode.Current);
        string text = $"{nodes.Count - rest.Count} of {nodes.Count}";
        while (rest is [{ } first, ..])
        {
            List<KeptNode> same = rest.FindAll(node => node.State == first.State && node.Version == first.Version);
            text += $"; {NameList.Of(same.ConvertAll(static node => node.Name))}: " + first.State switch
            {
                KeptNode.Differs => first.Version,
                KeptNode.Unsupported => "needs release 1.19",
                _ => first.State + (first.Version.Length > 0 ? $" ({first.Version})" : ""),
            };
            rest.RemoveAll(node => node.State == first.State && node.Version == first.Version);
        }

        return text;
    }

    private string? ReadName()
    {
        bool isChange = _rollback.Value || _delete.Value;
        string? error = Flags.FindMisplaced(RefusedArguments) is { } flag ? $"-{flag} follows the name. Put it first."
            : _rollback.Value && _delete.Value ? "-rollback cannot be used with -delete."
            : Flags.Arguments.Length > 1 ? "Only one name may be specified."
            : isChange && Flags.Arguments.IsEmpty ? "A name must be specified."
            : !_rollback.Value && (_rollout.IsWanted() || _expect.IsSet) ? "-batch and -expect need -rollback."
            : null;
        if (_rollback.Value)
        {
            _rollout.Keep();
        }

        return error is not null ? throw Misuse(error) : Flags.Arguments is [{ } name] ? name : null;
    }

    private int Delete(CliContext context, RpcClient client, KeptStatus status, FollowRunsRequest follow)
    {
        EventTarget target =
            new EventTarget([], Tags.Empty).With(KeptRollout.Mark(KeepStep.Deletion, client, status.Name));
        new KeptRollout(context, client, _sign, follow).Send(
            new EventRequest(status.Name, null, Coalesce: false, 0) { Target = target },
            client.MembersOfCluster().FindAll(ClusterSelection.IsAlive).ConvertAll(static one => one.Name.ToString()));
        context.Error.Write(VisibleText.Of($"{status.Name} is no longer kept. The nodes stay as they are") + "\n");
        return 0;
    }

    private int RollBack(
        CliContext context, RpcClient client, KeptStatus status, FollowRunsRequest follow, SigningKey? key)
    {
        UserEvent record = (status.GoesBack ? status.Before : status.Record) ?? throw new CommandException(
            VisibleText.Of($"Error: no earlier version of '{status.Name}' is kept"));

        // A signature must not make a forged record valid.
        if (key is not null && !(status.GoesBack ? status.IsBeforeVerified : status.Signer.Length > 0)
            && !(record.Signature is { } signature
                && Sodium.Verify(key.PublicKey, signature.Message(record.Content), signature.Proof)))
        {
            throw new CommandException(VisibleText.Of(
                $"Error: {LabelOf(record)} is signed neither by this key nor by one of the agent's signers. Connect "
                + "to a node that lists its signer, or send it again with serf event -keep"));
        }

        string source = record.Files is null ? "" : ". If no node has its files any more, send them with event -keep";
        context.Error.Write(VisibleText.Of($"Rolling {status.Name} back to {LabelOf(record)}{source}") + "\n");
        EventTarget target = EventTarget.Of([], status.Record!.Target?.Filters ?? []);
        target = target.With(KeptRollout.Mark(KeepStep.Batch, client, status.Name));
        target = record.Files is { } files ? target.With(files) : target;
        EventRequest request =
            new(status.Name, record.Payload is [] ? null : record.Payload, Coalesce: false, 0) { Target = target };
        ClusterSelection selection = new(context, client, target);
        Rollout rollout = new(
            context, client, ["kept", .. Words], _rollout, ExpectFlag.Parse(_expect) ?? KeptRollout.Expectation,
            selection, new EventBatches(context, client, request, follow, _sign, IsJson(_format)))
        {
            Connect = () => Connect(context, Failure),
            KeptExpectation = KeptRollout.GuardOf(_rollout, _expect),
        };
        return new KeptRollout(context, client, _sign, follow).Run(rollout, selection, request);
    }
}
