using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Rpc;
using Serf.Wire;

namespace Serf.Cli.Commands;

/// <summary><c>serf event</c>: sends a user event, and waits for its handlers on request.</summary>
internal sealed class EventCommand(FlagSet flags) : ClientCommand(flags)
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(5);

    // Bytes of an event of the default size that are left for its name, its payload and its target.
    private const int EventRoom = 470;

    private readonly Flag<bool> _coalesce = flags.AddBool("coalesce", true);
    private readonly Flag<TimeSpan> _expires = flags.AddDuration("expires");
    private readonly Flag<string> _wait = flags.AddOptionalText("wait");
    private readonly Flag<string> _expect = flags.AddText("expect");
    private readonly Flag<string> _retry = flags.AddText("retry");
    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly Flag<List<string>> _nodes = flags.AddList("node");
    private readonly Flag<List<string>> _tags = flags.AddList("tag");
    private readonly Rollout _rollout = new(flags);
    private readonly SignFlag _sign = new(flags);

    public override string Help => $$"""
        Usage: serf event [options] NAME [PAYLOAD]

          Sends a custom user event to every member of the cluster and returns at
          once. Members run their handlers of that name, with the payload on standard
          input. With -wait the command goes on until the handlers have ended, and its
          exit status is 0 only if all have succeeded.

        Options:

          -coalesce=true|false      Receivers may merge this event with others of the
                                    same name that arrive close together; only the
                                    last is delivered then. Right for what may be
                                    repeated, such as a deploy or a restart; turn it
                                    off where every single event counts, such as items
                                    for a queue. Default: true.
          -expect=NUMBER            With -wait: succeed if so many nodes do, or such a
                                    share of them: 5 or 90%. "alive" is all but those
                                    that are down. Default: 100%.
          -expires=TIME             No handler runs for the event after this time, such
                                    as 10m: a node that comes back later passes over
                                    it. Default: no limit; with -sign 24h.
          -format=text|json         With -wait: how to print results; json has one
                                    object a line. Default: text.
          -node=NODE                Only this node runs its handlers. May be repeated.
                                    Default: all nodes.
          -tag=KEY=EXPRESSION       Only nodes whose tag matches anywhere in its value.
                                    May be repeated: all must match. Default: all nodes.
        {{Rollout.Help}}
          -retry=ID                 Instead of sending an event, run this one again on
                                    the nodes where it has failed, and wait.
                                    Default: none.
        {{SignFlag.Help}}
          -wait=TIME                Wait for the handlers of all living nodes, for this
                                    time at most; -wait alone means 5m.
                                    Default: do not wait.
        {{ConnectionHelp}}

        Examples:

          Deploy a commit everywhere, and see where it fails:

          $ serf event -wait deploy 1a2b3c4

          Deploy it on three web servers at a time, and stop at the first failure:

          $ serf event -tag=role=web -batch=3 deploy 1a2b3c4

          Add an item to a queue, then a payload that looks like a flag:

          $ serf event -coalesce=false queue-item 4711
          $ serf event -- queue-item -v
        """;

    protected override int Run(CliContext context)
    {
        bool isRetry = _retry.IsSet;
        if (isRetry ? !Flags.Arguments.IsEmpty : Flags.Arguments.Length is 0 or > 2)
        {
            throw Misuse(isRetry ? "-retry takes no event name."
                : Flags.Arguments.IsEmpty ? "An event name must be specified."
                : "Too many command line arguments. Only a name and payload must be specified.");
        }

        bool isJson = IsJson(_format);
        if (_expires.Value < TimeSpan.Zero)
        {
            throw Misuse("-expires must not be negative.");
        }

        Expectation? expectation = Expectation.Parse(_expect);
        TimeSpan patience = Patience();
        EventTarget target = new(_nodes.Value.ConvertAll(ByteString.FromText), Tags.From(ReadPairs(_tags)));
        bool isRollout = _rollout.IsWanted();
        if ((isRetry && (isRollout || !target.IsEverybody)) || (isRollout && expectation is not null))
        {
            throw Misuse(
                isRetry ? "-retry takes no -node, -tag or -batch." : "-batch takes -failures, not -expect.");
        }

        using SigningKey? key = _sign.Open(context);
        if (!isRetry && !isRollout && !_wait.IsSet)
        {
            return expectation is null ? Send(context, target) : throw Misuse("-expect needs -wait.");
        }

        using RpcClient client =
            Connect(context, isRetry ? "Error running event again: " : "Error sending event: ");
        using Interrupt interrupt = new(client.Interrupt);
        AwaitCluster(context, client, patience);
        if (isRollout)
        {
            // An event for other nodes follows only when this one has ended, so there is nothing to merge.
            EventRequest request = Request(target) with { Coalesce = false };
            return _rollout.Run(
                context,
                ["event", .. Words],
                Rollout.Select(client.Members(), target),
                EventRoom - _sign.Size - request.Name.Length - (request.Payload?.Length ?? 0),
                names => Begin(context, client, request with { Target = new(names, Tags.Empty) }, isJson)
                    .FollowBatch(client));
        }

        return Begin(context, client, isRetry ? null : Request(target), isJson)
            .Follow(client, expectation ?? Expectation.All);
    }

    /// <summary>Sends the event, and asks for its results.</summary>
    /// <param name="request">Null to run the event of <c>-retry</c> again.</param>
    private RunPrinter Begin(CliContext context, RpcClient client, EventRequest? request, bool isJson)
    {
        List<RpcMember> expected = request is not null && context.IsTerminal ? client.Members() : [];
        expected.RemoveAll(member =>
            !Rollout.IsAlive(member) || request?.Target?.Selects(member.Name, member.Tags) == false);
        Failure = request is null ? Failure : "Error sending event: ";
        string id = request is { } sent ? client.Publish(_sign.Sign(sent)) : _retry.Value;
        Failure = "Error waiting for event: ";
        client.Call(RpcCommands.Runs, new FollowRunsRequest(
            id,
            Follow: true,
            Retry: request is null,
            Patience().Ticks * TimeSpan.NanosecondsPerTick,
            RunPrinter.OutputSizeMax,
            request is null ? _sign.SignRetry(id) : null));
        return new RunPrinter(context, isJson, isRetry: request is null, id)
        {
            Name = request?.Name.ToString(),
            Expected = expected.ConvertAll(static member => member.Name.ToString()),
        };
    }

    // An agent that has just started does not know yet who must run the handlers.
    private static void AwaitCluster(CliContext context, RpcClient client, TimeSpan patience)
    {
        MembersFilteredRequest nobody = new(Tags.Empty, ByteString.FromText("none"), default, Release: true);
        long end = Environment.TickCount64 + (long)patience.TotalMilliseconds;
        _ = client.FilterMembers(nobody, out string? obstacle);
        for (bool isFirst = true; obstacle is not null; isFirst = false)
        {
            string text = RpcNames.NotJoined + obstacle;
            if (Environment.TickCount64 >= end)
            {
                throw new RpcClientException(text);
            }

            if (isFirst)
            {
                Hint.Write(context, text);
            }

            Thread.Sleep(PollInterval);
            _ = client.FilterMembers(nobody, out obstacle);
        }
    }

    private int Send(CliContext context, EventTarget target)
    {
        using RpcClient client = Connect(context, "Error sending event: ");
        if (target.IsEverybody)
        {
            client.Call(RpcCommands.Event, _sign.Sign(Request(target)));
        }
        else
        {
            client.Publish(_sign.Sign(Request(target)));
        }

        string merged = _coalesce.Value ? "true" : "false";
        context.Output.Write(
            "Event '" + Flags.Arguments[0] + "' dispatched! Coalescing enabled: " + merged + "\n");
        return 0;
    }

    private EventRequest Request(EventTarget target) => new(
        ByteString.FromText(Flags.Arguments[0]),
        Flags.Arguments.Length == 2 ? ByteText.ToBytes(Flags.Arguments[1]) : null,
        _coalesce.Value,
        (uint)Math.Min(Math.Ceiling(_expires.Value.TotalSeconds), uint.MaxValue))
    {
        Target = target.IsEverybody ? null : target,
    };

    private TimeSpan Patience()
    {
        if (_wait.Value.Length == 0)
        {
            return _patience;
        }

        return GoDuration.TryParse(_wait.Value, out TimeSpan patience, out _) && patience > TimeSpan.Zero
            ? patience
            : throw new CommandException($"Invalid time for -wait: '{_wait.Value}'. Example: -wait=10m");
    }
}
