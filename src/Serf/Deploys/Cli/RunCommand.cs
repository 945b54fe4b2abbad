using System;
using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Deploys.Cli.Rollouts;
using Serf.Deploys.Cli.Run;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Deploys.Cli;

/// <summary><c>serf run</c>: runs a shell command on the nodes that list the signer, and shows its output.</summary>
internal sealed class RunCommand(FlagSet flags) : ClientCommand(flags)
{
    private const string SendFailure = "Error running command: ";

    // With more nodes than this, a terminal prints equal outputs once.
    private const int UngroupedCountMax = 20;

    // Time for a node to kill a command, and for its result to arrive.
    private static readonly TimeSpan _reserve = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _joinTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan _timeoutMax = TimeSpan.FromDays(365);

    private readonly Flag<bool> _dryRun = flags.AddBool("dry-run");
    private readonly Flag<string> _expect = flags.AddText("expect");
    private readonly Flag<TimeSpan> _expires = flags.AddDuration("expires", TimeSpan.FromMinutes(1));
    private readonly Flag<List<string>> _files = flags.AddList("file");
    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly Flag<bool> _group = flags.AddBool("group");
    private readonly HealthFlags _health = new(flags, hasCheck: true);
    private readonly InputFlags _input = new(flags, canSend: true);
    private readonly TargetFlags _target = new(flags);
    private readonly RolloutFlags _rollout = new(flags);
    private readonly SignFlag _sign = new(flags) { IsRequired = true };
    private readonly Flag<string> _stop = flags.AddText("stop");
    private readonly Flag<TimeSpan> _timeout = flags.AddDuration("timeout", TimeSpan.FromHours(1));

    public override string Help => $$"""
        Usage: serf run [options] [--] COMMAND...

          Runs a shell command on all nodes that list your key in "run_signers", and
          prints its output as it appears. It runs as the agent's user, in a new
          directory. A node starts it at most once, and not after it was down. Ctrl-C
          stops it everywhere. Exits with 0 only if it succeeds on all selected nodes.

        Options:

        {{DryRun.Help}}
          -expect=NUMBER            How many nodes must succeed: a number or a
                                    percentage, such as 5 or 90%. "alive" ignores nodes
                                    that were already down. Default: 100%.
          -expires=TIME             How long after signing a node may start the command.
                                    Clocks must agree within this time. Default: 1m.
          -file=PATH                Put this file into the command's directory. May be
                                    repeated. Default: none.
          -format=text|json         Output format; json prints one object per line.
                                    Default: text.
          -group                    Print equal outputs once, at the end.
                                    Default: in a terminal, above 20 nodes.
        {{InputFlags.Help}}
          -node=NODE                Run only on this node. May be repeated, or be a
                                    list with commas. Default: all nodes.
          -tag=KEY=EXPRESSION       Run only on nodes with a matching tag. Must match
                                    the whole value. May be repeated; all must match.
                                    Default: all nodes.
        {{RolloutFlags.Help}}
        {{HealthFlags.Help}}
          -sign=KEY                 Sign with this key: a file from "serf keygen -sign",
                                    fd:NUMBER or ssh-agent.
                                    Default: $SERF_SIGN, or ssh-agent.
          -stop=ID                  Stop an earlier command on all nodes. Default: none.
          -timeout=TIME             Each node ends the command after this time.
                                    Default: 1h.
        {{ConnectionHelp}}

        Examples:

          Show the free space on the web servers:
            $ serf run -tag=role=web -- df -h /srv

          Find the nodes that differ:
            $ serf run -group -- uname -r

          Run a local script on all nodes:
            $ serf run -stdin -- sh < check.sh

          Restart a service on one node at a time, stopping if one fails:
            $ serf run -batch=1 -- systemctl restart myapp

          Upgrade Serf, and go on only when the agents are back:
            $ serf run -batch=10% -restart -file=serf -- ./serf install
        """;

    public override bool TakesProgram => true;

    private NextCommands Next => new(Flags, Words[..^Flags.Arguments.Length]);

    protected override int Run(CliContext context)
    {
        bool isJson = IsJson(_format);
        Expectation expectation = ExpectFlag.Parse(_expect) ?? Expectation.All;
        EventTarget target = _target.Read();
        CheckFlags(context, target, isJson);
        using SigningKey? key = _dryRun.Value
            ? null
            : _sign.OpenAny(context, () => SharedClient(context, SendFailure));
        if (_stop.IsSet)
        {
            return Stop(context, isJson);
        }

        string text = CommandWords.Join(Flags.Arguments, context);
        RpcClient client = SharedClient(context, SendFailure);
        ClusterSelection.AwaitJoin(context, client, _joinTimeout, PollInterval);
        List<RpcMember> members = new ClusterSelection(context, client, target).All();
        CommandWords.CheckFirstWord(Flags, members, _files.Value, context);
        target = _target.Read(members).With(new RemoteCommand((int)Math.Ceiling(_timeout.Value.TotalSeconds)));
        ClusterSelection selection = new(context, client, target);
        _target.Review(context, members, selection);
        AgentCheck.Require(client, "serf run", members);
        using CommandInput input = _input.Open(context);
        input.ExplainShell(text);
        using FileUpload? upload = PrepareFiles(context, client, target, input);
        target = upload is null ? target : target.With(new EventFiles(upload.Id));
        uint lifetime = (uint)Math.Ceiling(_expires.Value.TotalSeconds);
        EventRequest request =
            new(RemoteCommand.EventName, ByteText.ToBytes(input.Wrap(text)), Coalesce: false, lifetime)
            {
                Target = target,
            };
        return Send(context, client, request, upload, members, expectation);
    }

    private int Stop(CliContext context, bool isJson)
    {
        _ = EventId.TryParse(_stop.Value, out EventId id);
        CommandStop stop = new(new ReportStreams(SharedClient(context, "Error stopping command: ")), _sign, id);
        bool isOver = stop.Await(context, isJson, command: null, Next);
        if (isOver)
        {
            Hint.Write(context, "this covers no node that was removed from the cluster before this agent started");
        }

        return isOver ? 0 : 1;
    }

    /// <summary>Reads the files and the input, and uploads them unless this is a dry run.</summary>
    /// <returns>Null if there is nothing to send along.</returns>
    private FileUpload? PrepareFiles(CliContext context, RpcClient client, EventTarget target, CommandInput input)
    {
        if (!_files.IsSet && input.File is null)
        {
            return null;
        }

        FileUpload upload = new(_files.Value, context, client, input.File);
        try
        {
            if (!_dryRun.Value)
            {
                upload.Send(client, target.With(new EventFiles(upload.Id)));
            }

            return upload;
        }
        catch (Exception exception) when (exception is CommandException or RpcClientException)
        {
            upload.Dispose();
            throw;
        }
    }

    private int Send(
        CliContext context, RpcClient client, EventRequest request, FileUpload? upload, List<RpcMember> all,
        Expectation expectation)
    {
        bool isJson = IsJson(_format);
        ClusterSelection selection = new(context, client, request.Target!) { NeedsHandlers = false };
        List<RpcMember> members = all.FindAll(selection.Matches);
        bool isLarge = context.IsTerminal && !isJson && !_rollout.IsWanted() && members.Count > UngroupedCountMax;
        OutputPrinter output = new(context, isJson, _group.IsSet ? _group.Value : isLarge);
        using CommandSender sender = new(context, client, () => Connect(context, SendFailure), _sign)
        {
            AllowsLateStarts = _expires.IsSet,
            Next = Next,
        };
        EventBatches batches = new(context, client, request, Follow(), _sign, isJson)
        {
            Upload = upload,
            Output = output,
            Commands = sender,
        };
        Rollout? rollout = !_rollout.IsWanted()
            ? null
            : new(context, client, ["run", .. Words], _rollout, expectation, selection, batches)
            {
                Health = _health.Wait,
                Connect = () => Connect(context, SendFailure),
                IsJson = isJson,
            };
        if (rollout is null)
        {
            selection.MentionExempt(all);
        }

        if (_dryRun.Value)
        {
            return new DryRun(context, client, isJson, request, _sign)
            {
                Goal = expectation,
                Files = upload?.Manifest,
                Label = ("Command", "command"),
                Health = _health.Wait,
            }.Print(selection, rollout);
        }

        bool isCutShort = true;
        try
        {
            int status = rollout is not null
                ? output.Conclude(rollout.Run())
                : RunEverywhere(context, selection, members, batches, expectation);
            isCutShort = false;
            return client.IsInterrupted ? 1 : status;
        }
        catch (RpcClientException) when (client.IsInterrupted)
        {
            return 1;
        }
        finally
        {
            sender.Conclude(isJson, isCutShort);
        }
    }

    private static int RunEverywhere(
        CliContext context, ClusterSelection selection, List<RpcMember> members, EventBatches batches,
        Expectation expectation)
    {
        selection.MentionLeft(members);

        // The signature would expire during a long transfer.
        List<string> failed = batches.Prepare(members)
            .FindAll(static one => one.Value.State != RunState.Down).ConvertAll(static one => one.Key);
        if (failed.Count > 0)
        {
            Hint.Write(context, VisibleText.Of(
                $"these nodes try the fetch again with the command, and that result counts: {NameList.Of(failed)}"));
        }

        // Members may have failed or returned during the transfer.
        members = batches.Upload is null ? members : selection.All().FindAll(selection.Matches);
        return batches.RunAll(members, expectation);
    }

    private FollowRunsRequest Follow() => new(
        "", Follow: true, Retry: false,
        (_timeout.Value + _expires.Value + _reserve).Ticks * TimeSpan.NanosecondsPerTick, Limits.RunOutputSizeMax)
    {
        UnknownTimeout = (_expires.Value + _reserve).Ticks * TimeSpan.NanosecondsPerTick,
    };

    private void CheckFlags(CliContext context, EventTarget target, bool isJson)
    {
        bool isRollout = _rollout.IsWanted();
        _health.Validate(isRollout);
        bool hasCommand = string.Concat(Flags.Arguments).Trim().Length > 0;
        if (_stop.IsSet)
        {
            if (hasCommand || isRollout || !target.IsEverybody || _files.IsSet)
            {
                throw Misuse("-stop cannot be used with a command, -node, -tag, -file or -batch.");
            }

            if (_dryRun.Value || _input.SendsAll)
            {
                throw Misuse("-stop cannot be used with -dry-run or -stdin.");
            }

            if (!EventId.TryParse(_stop.Value, out _))
            {
                throw Misuse($"Invalid ID for -stop: '{_stop.Value}'. Example: 1843-52c0a1be77d3f219");
            }

            return;
        }

        if (!hasCommand)
        {
            throw Misuse("A command must be specified.");
        }

        if (_timeout.Value <= TimeSpan.Zero || _timeout.Value > _timeoutMax)
        {
            throw Misuse("-timeout must be positive, and at most 365d.");
        }

        if (_expires.Value <= TimeSpan.Zero || _expires.Value > TimeSpan.FromDays(1))
        {
            throw Misuse("-expires must be positive, and at most 24h.");
        }

        if (isJson && _group.Value)
        {
            throw Misuse("-group cannot be used with -format=json.");
        }

        CommandWords.CheckFlags(Flags, isRollout);
        _input.Check(context, Words);
    }
}
