using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Cli.Lines;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Formats.Json;
using Serf.Linux.Runtime;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Events;

/// <summary><c>serf event</c>: sends a user event and optionally waits for its handlers.</summary>
/// <param name="newExtensions">Adds their flags. The extensions are asked in its order.</param>
internal sealed class EventCommand(FlagSet flags, Func<FlagSet, EventExtension[]> newExtensions) : ClientCommand(flags)
{
    private readonly EventFlags _options = new(flags);
    private readonly EventExtension[] _extensions = newExtensions(flags);
    private readonly OnlyCopyNotice _onlyCopy = new();

    public override string Help => EventHelp.Text;

    public override bool TakesPayload => true;

    protected override string FirstArgument => "the event's name";

    private SignFlag Sign => _options.Sign;

    protected override int Run(CliContext context)
    {
        int status = Dispatch(context);

        // Only for a person, because the input of a script is usually a loop's or a handler's own.
        if (context.IsErrorTerminal && _options.Payload is null && !_options.Stdin.Value && !_options.Retry.IsSet
            && !_options.Repair.IsWanted && !new WaitingInput(context.InputDescriptor).HasEnded(TimeSpan.Zero)
            && !SecretText.TakesStdin(context, Words, sendsAll: false))
        {
            Hint.Write(context, "stdin was not read; to send a file as one payload, run: "
                + $"serf event {ShellWord.Of(_options.Name)} \"$(cat FILE)\". "
                + "To send an event for each of its lines, add -stdin");
        }

        return status;
    }

    private int Dispatch(CliContext context)
    {
        using EventCall call = new(context, _options, _extensions, failure => SharedClient(context, failure))
        {
            Words = Words,
            Connect = () => Connect(context, Failure),
        };
        _options.Read(context);
        Array.ForEach(_extensions, extension => extension.Imply(_options));
        if (_options.Repair.IsWanted)
        {
            return _options.Repair.Run(call);
        }

        _options.Check(context, Words);
        Array.ForEach(_extensions, extension => extension.Check(call));
        using SigningKey? key =
            _options.LeavesKeyClosed ? null : Sign.Open(context, () => SharedClient(context, Failure));
        if (!_options.Waits && _options.Expectation is not null)
        {
            throw Misuse("-expect needs -wait.");
        }

        foreach (EventExtension extension in _extensions)
        {
            if (extension.TakeOver(call) is { } status)
            {
                return status;
            }
        }

        call.Prepare();
        if (_options.Stdin.Value)
        {
            return EventLines.Send(call);
        }

        return _options.Waits ? SendAndWait(call) : Send(call);
    }

    private int Send(EventCall call)
    {
        CliContext context = call.Context;

        // Nobody sees the results of this event, so the agent must say now if all nodes would refuse it.
        EventRequest request = call.Request() with { IsChecked = true };
        bool wantsId = context.IsTerminal || _options.PrintsId.Value || _options.IsJson || !request.Key.IsEmpty;
        string? id;
        try
        {
            id = Send(call, request, wantsId);
        }
        catch (RpcClientException exception) when (exception.Kind == RpcErrorKind.RefusedByAll)
        {
            throw new RpcClientException(UnsignedHint.AddTo(exception.Message));
        }

        context.Output.Write(Receipt(id) + "\n");
        if (id is not null && context.IsTerminal && !_options.PrintsId.Value)
        {
            string? hint = FirstOf(extension => extension.HintAfter(call, id));
            Hint.Write(context, hint ?? $"to see the results, run: serf history -id={id}");
        }

        return 0;
    }

    /// <returns>The event's ID; null if the agent was not asked for it, or has none.</returns>
    private string? Send(EventCall call, EventRequest request, bool wantsId)
    {
        RpcClient client = call.Client();
        if (!wantsId && request.Target is null && !Sign.DependsOnClocks(client, request))
        {
            _onlyCopy.Write(call.Context, Sign.Send(client, request));
            Sign.WarnOfRefusals(call.Context, client, request);
            return null;
        }

        try
        {
            string id = Publish(call.Context, client, request);
            Sign.WarnOfRefusals(call.Context, client, request);
            return VisibleText.Of(id);
        }
        catch (RpcClientException exception)
            when (exception.Message == RpcNames.UnsupportedCommand && request.Target is null)
        {
            // An agent of HashiCorp Serf has sent nothing, and has closed the connection.
            CloseSharedClient();
            return _options.PrintsId.Value
                ? throw new RpcClientException("-print-id needs an agent of Serf.Native")
                : Send(call, request, wantsId: false);
        }
    }

    private int SendAndWait(EventCall call)
    {
        (CliContext context, RpcClient client, bool isRetry) = (call.Context, call.Client(), _options.Retry.IsSet);
        using Interrupt interrupt = new(client.Interrupt, onAnySignal: true);
        FollowRunsRequest follow = call.BeginWait(out OutputPrinter? output);
        ClusterSelection selection = new(context, client, _options.Target);
        List<RpcMember> members = selection.All();
        members = isRetry ? [] : members.FindAll(selection.Matches);
        selection.MentionLeft(members);
        if (!isRetry)
        {
            follow.Id = Publish(context, client, call.Request() with { IsAwaited = true });
            Failure = "Error waiting for event: ";
        }

        ResultPrinter printer = new(context, _options.IsJson, isRetry, _options.Expectation ?? Expectation.All)
        {
            Output = output,
            Named = _options.Target.Nodes,
            Fetching = new FetchProgress(call.Upload?.Manifest.Size ?? 0),
            Expected = members.FindAll(ClusterSelection.IsAlive).ConvertAll(static one => $"{one.Name}"),
        };
        int exitCode = printer.Run(client, follow, isRetry ? null : _options.Name);
        if (printer.HasUnfinished && context.Environment("SERF_EVENT") == "user")
        {
            Hint.Write(context, "scripts for later user events wait for the handler that runs this command. Leave out "
                + "-wait, wait in the background, or set handler_concurrency");
        }

        if (isRetry && exitCode == 0 && !printer.HasSeenRun)
        {
            Hint.Write(context, "no handler had to run, and these are the earlier results. To repeat events that have "
                + "succeeded, run: serf event -retry-failed -since=TIME NAME");
        }

        EventResults results = new(follow.Id, isRetry, printer.Verdict, exitCode);
        Array.ForEach(_extensions, extension => extension.OnResults(context, client, results));
        return exitCode;
    }

    /// <returns>The event's ID.</returns>
    private string Publish(CliContext context, RpcClient client, EventRequest request)
    {
        PublishReply reply = Sign.Publish(client, request);
        _onlyCopy.Write(context, reply.Warning);
        Array.ForEach(_extensions, extension => extension.OnPublished(context, request, reply));
        if (!request.IsAwaited && _options.StartsAfter == TimeSpan.Zero)
        {
            Sign.WarnOfClock(context, reply);
        }

        return reply.Id;
    }

    private string Receipt(string? id)
    {
        (string name, bool coalesce) = (_options.Name, _options.Coalesce.Value);
        if (_options.PrintsId.Value)
        {
            return id!;
        }

        if (_options.IsJson)
        {
            using JsonWriter json = new();
            json.BeginObject().Text("event"u8, name).Text("id"u8, id).Key("coalesce"u8).Bool(coalesce);
            Array.ForEach(_extensions, extension => extension.AddTo(json));
            return json.EndObject().ToString();
        }

        return FirstOf(extension => extension.ReceiptOf(name, id))
            ?? $"Event '{name}' dispatched! Coalescing enabled: {(coalesce ? "true" : "false")}";
    }

    private string? FirstOf(Func<EventExtension, string?> ask) =>
        Array.Find(Array.ConvertAll(_extensions, ask.Invoke), static text => text is not null);
}
