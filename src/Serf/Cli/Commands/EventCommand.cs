using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Rollouts;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Commands;

/// <summary><c>serf event</c>: sends a user event and optionally waits for its handlers.</summary>
internal sealed class EventCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<bool> _coalesce = flags.AddBool("coalesce", true);
    private readonly Flag<TimeSpan> _expires = flags.AddDuration("expires");
    private readonly Flag<string> _wait = flags.AddOptionalText("wait");
    private readonly Flag<bool> _follow = flags.AddBool("follow");
    private readonly Flag<string> _expect = flags.AddText("expect");
    private readonly Flag<bool> _printsId = flags.AddBool("print-id");
    private readonly Flag<string> _retry = flags.AddText("retry");
    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly Flag<List<string>> _nodes = flags.AddList("node");
    private readonly Flag<List<string>> _tags = flags.AddList("tag");
    private readonly Flag<List<string>> _files = flags.AddList("file");
    private readonly RolloutFlags _rollout = new(flags);
    private readonly SignFlag _sign = new(flags);

    public override string Help => $$"""
        Usage: serf event [options] NAME [PAYLOAD]

          Sends a user event to every member of the cluster and returns immediately.
          Each member runs its handlers for NAME, with the payload on stdin. With -wait,
          the command waits for the handlers and exits with 0 only if all of them
          succeed.

        Options:

          -coalesce=true|false      Let nodes skip all but the last of several events
                                    with this name; applies to events that arrive close
                                    together. Turn it off when a user: handler must see
                                    every event. Jobs of a work queue are never
                                    coalesced. Default: true.
          -expect=NUMBER            How many nodes must succeed with -wait or -batch: a
                                    number or a percentage, such as 5 or 90%. "alive"
                                    ignores nodes that were already down. Default: 100%.
          -expires=TIME             Do not run handlers after this time, such as 10m; a
                                    node that comes back later skips the event.
                                    Default: no limit, or 24h with -sign.
        {{FileUpload.Help}}
          -follow                   Print the output of the handlers as it appears.
                                    Implies -wait. Default: false.
          -format=text|json         Output format for -wait; json prints one object per
                                    line. Default: text.
          -node=NODE                Run handlers only on this node. May be repeated.
                                    Default: all nodes.
          -tag=KEY=EXPRESSION       Run handlers only on nodes with a matching tag.
                                    Matches anywhere in the value. May be repeated; all
                                    must match. Default: all nodes.
        {{RolloutFlags.Help}}
          -print-id                 Print only the ID of the event or job, for scripts.
                                    Default: false.
          -retry=ID                 Retry an earlier event on the nodes where it failed,
                                    and wait. Does not send a new event. Default: none.
        {{SignFlag.Help}}
          -wait=TIME                Wait up to this long for the handlers on all live
                                    nodes; -wait alone means 5m. Default: do not wait.
        {{ConnectionHelp}}

        Examples:

          Deploy a commit everywhere and see where it fails:

          $ serf event -wait deploy 1a2b3c4

          Watch the output of a deploy on all nodes:
            $ serf event -follow deploy 1a2b3c4

          Ship an archive, which the handler finds at $SERF_FILE:
            $ serf event -file=app.tar.gz -wait deploy v1.2.3

          Deploy to three web servers at a time, stopping if one fails:

          $ serf event -tag='role=^web$' -batch=3 deploy 1a2b3c4

          Add a job to a work queue, then one whose payload looks like a flag:

          $ serf event compress a.log
          $ serf event -- compress -v
        """;

    protected override int Run(CliContext context)
    {
        bool isRetry = _retry.IsSet;
        if (isRetry ? !Flags.Arguments.IsEmpty : Flags.Arguments.Length is 0 or > 2)
        {
            throw Misuse(isRetry ? "-retry cannot be used with an event name."
                : Flags.Arguments.IsEmpty ? "An event name must be specified."
                : "Too many command line arguments. Only a name and payload must be specified.");
        }

        bool isJson = IsJson(_format);
        if (_expires.Value < TimeSpan.Zero)
        {
            throw Misuse("-expires must not be negative.");
        }

        Expectation? expectation = ExpectFlag.Parse(_expect);
        TimeSpan timeout = TimeoutOf(_wait);
        EventTarget target = new(_nodes.Value.ConvertAll(ByteString.FromText), Tags.From(ReadPairs(_tags)));
        bool isRollout = _rollout.IsWanted();
        if (isRetry && (isRollout || !target.IsEverybody || _files.IsSet))
        {
            throw Misuse("-retry cannot be used with -node, -tag, -file or -batch.");
        }

        if (_printsId.Value && (isRetry || isRollout || _wait.IsSet || _follow.Value))
        {
            throw Misuse("-print-id cannot be used with -wait, -retry or -batch, which print the ID anyway.");
        }

        using SigningKey? key = _sign.Open(context);
        bool waits = isRetry || isRollout || _wait.IsSet || _follow.Value;
        if (!waits && expectation is not null)
        {
            throw Misuse("-expect needs -wait.");
        }

        if (!_files.IsSet)
        {
            return waits ? SendAndWait(context, target, null, expectation, timeout, isJson) : Send(context, target);
        }

        using RpcClient uploader = Connect(context, "Error sending event: ");
        ClusterSelection.AwaitJoin(context, uploader, timeout, PollInterval);
        using FileUpload upload = new(_files.Value, context, uploader, isCommand: false);
        target = target.With(new EventFiles(upload.Id, IsFetchOnly: false));
        upload.Send(uploader, target);
        return waits ? SendAndWait(context, target, upload, expectation, timeout, isJson) : Send(context, target);
    }

    private int SendAndWait(
        CliContext context, EventTarget target, FileUpload? upload, Expectation? expectation, TimeSpan timeout,
        bool isJson)
    {
        (bool isRetry, bool isRollout) = (_retry.IsSet, _rollout.IsWanted());
        using RpcClient client =
            Connect(context, isRetry ? "Error retrying event: " : "Error sending event: ");
        using Interrupt interrupt = new(client.Interrupt, onAnySignal: true);
        ClusterSelection.AwaitJoin(context, client, timeout, PollInterval);
        ClusterSelection selection = new(context, client, target);
        FollowRunsRequest follow = new(
            _retry.Value, Follow: true, isRetry, timeout.Ticks * TimeSpan.NanosecondsPerTick,
            _follow.Value ? Limits.RunOutputSizeMax : ResultPrinter.OutputSizeMax,
            isRetry ? _sign.SignRetry(_retry.Value) : null);
        OutputPrinter? output = _follow.Value ? new(context, isJson) : null;
        if (output is not null)
        {
            selection.RequireLiveOutput(selection.All(), "-follow");
        }

        if (isRollout)
        {
            using NewerEvents newer = new(() => Connect(context, Failure), Flags.Arguments[0]);
            EventBatches batches = new(context, client, newer, Request(target), follow, _sign, isJson)
            {
                Upload = upload,
                Output = output,
            };
            int status = new Rollout(
                context, ["event", .. Words], _rollout, expectation ?? Expectation.All, selection, batches)
                .Run(client);
            return output?.Conclude(status) ?? status;
        }

        List<RpcMember> members = selection.All();
        selection.WarnOfOldAgent(members);
        members = isRetry ? [] : members.FindAll(selection.Matches);
        selection.WarnOfPartialMatches(members);
        selection.MentionLeft(members);
        follow.Id = isRetry ? follow.Id : client.Publish(_sign.Sign(Request(target)));
        Failure = isRetry ? Failure : "Error waiting for event: ";
        ResultPrinter printer = new(context, isJson, isRetry, expectation ?? Expectation.All)
        {
            Output = output,
            Fetching = new FetchProgress(upload?.Manifest.Size ?? 0),
            Expected = members.FindAll(ClusterSelection.IsAlive).ConvertAll(static one => $"{one.Name}"),
        };
        return printer.Run(client, follow, isRetry ? null : Flags.Arguments[0]);
    }

    private int Send(CliContext context, EventTarget target)
    {
        string? hint = Send(context, Request(target), wantsId: context.IsTerminal || _printsId.Value);
        string merged = _coalesce.Value ? "true" : "false";
        context.Output.Write(_printsId.Value
            ? ""
            : "Event '" + Flags.Arguments[0] + "' dispatched! Coalescing enabled: " + merged + "\n");
        if (hint is not null)
        {
            Hint.Write(context, hint);
        }

        return 0;
    }

    /// <returns>The hint with the ID for a terminal; null for none.</returns>
    private string? Send(CliContext context, EventRequest request, bool wantsId)
    {
        using RpcClient client = Connect(context, "Error sending event: ");
        if (!wantsId && request.Target is null)
        {
            client.Call(RpcCommands.Event, _sign.Sign(request));
            return null;
        }

        try
        {
            string id = VisibleText.Of(client.Publish(_sign.Sign(request)));
            context.Output.Write(_printsId.Value ? id + "\n" : "");
            if (request.Target is { Tags.Count: > 0 } target && MemberHints.MembersOrNull(client) is { } members)
            {
                new ClusterSelection(context, client, target).WarnOfPartialMatches(members);
            }

            return _printsId.Value || !context.IsTerminal ? null
                : IsQueue(client, request.Name) ? $"to see the state of the job, run: serf queue -id={id}"
                : $"to see the results, run: serf history -id={id}";
        }
        catch (RpcClientException exception)
            when (exception.Message == RpcNames.UnsupportedCommand && request.Target is null)
        {
            // An agent of HashiCorp Serf has sent nothing, and has closed the connection.
            return _printsId.Value
                ? throw new RpcClientException("-print-id needs an agent of Serf.Native")
                : Send(context, request, wantsId: false);
        }
    }

    private static bool IsQueue(RpcClient client, ByteString name)
    {
        try
        {
            return client.Queues().Summaries.Exists(queue => queue.IsQueue && queue.Name == name);
        }
        catch (RpcClientException)
        {
            // An earlier release does not say. The event is sent all the same.
            return false;
        }
    }

    private EventRequest Request(EventTarget target) => new(
        ByteString.FromText(Flags.Arguments[0]),
        Flags.Arguments.Length == 2 ? ByteText.ToBytes(Flags.Arguments[1]) : null,
        _coalesce.Value,
        (uint)Math.Min(Math.Ceiling(_expires.Value.TotalSeconds), uint.MaxValue))
    {
        Target = target.Bytes.IsEmpty ? null : target,
    };
}
