using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Formats.Json;
using Serf.Jobs.Formats;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Commands;

/// <summary><c>serf handlers</c>: shows each event handler's backlog, or skips it.</summary>
internal sealed class HandlersCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<string> _skip = flags.AddText("skip");
    private readonly Flag<string> _format = flags.AddText("format", "text");

    public override string Help => $$"""
        Usage: serf handlers [options]

          Lists the agent's event handlers and workers. For each one, shows the events
          it handles, its backlog, the result of its last run, and its position in the
          event store, if there is one.

        Options:

          -skip=COMMAND             Skip the backlog of this handler. Write COMMAND as
                                    the list shows it. A run in progress continues, but
                                    the handler stops waiting for a process started
                                    before the agent restarted. Cancels no job; for
                                    that, use "serf queue -clear NAME". Default: none.
          -format=text|json         Output format. Default: text.
        {{ConnectionHelp}}

        Examples:

          Check whether a handler is falling behind:

          $ serf handlers

          Skip its backlog:

          $ serf handlers -skip=./purge.sh
        """;

    protected override int Run(CliContext context)
    {
        bool isJson = IsJson(_format);
        using RpcClient client = Connect(
            context, _skip.IsSet ? "Error skipping events: " : "Error listing handlers: ");
        if (_skip.IsSet)
        {
            ReportSkipped(context, client.SkipHandler(_skip.Value), isJson);
            return 0;
        }

        IReadOnlyList<HandlerState> handlers = client.Handlers().Handlers;
        context.Output.Write(
            isJson ? ReportJson.Handlers(new JsonWriter(isIndented: true), handlers) + "\n" : Text(handlers));
        if (handlers.Count == 0 && !isJson)
        {
            Hint.Write(
                context,
                "this node has no handlers. To set them, give -event-handler=user:NAME=COMMAND to 'serf init' or "
                + "'serf agent'");
        }

        return 0;
    }

    private static void ReportSkipped(CliContext context, SkipHandlerReply reply, bool isJson)
    {
        IReadOnlyList<SkippedName> names = reply.Names ?? [];
        if (isJson)
        {
            using JsonWriter json = new(isIndented: true);
            context.Output.Write(QueueJson.Skipped(json.BeginObject(), reply.Count, names).EndObject() + "\n");
            return;
        }

        // Scripts expect only this line on stdout.
        context.Output.Write($"Events passed over: {reply.Count}\n");
        context.Output.Flush();
        foreach (SkippedName name in names)
        {
            context.Error.Write($"  {VisibleText.Of(name.Name)}: {name.Count}\n");
        }

        long rest = reply.Count - names.Sum(static name => name.Count);
        if (names.Count > 0 && rest > 0)
        {
            context.Error.Write($"  not counted by name: {rest}\n");
        }
    }

    private static string Text(IReadOnlyList<HandlerState> handlers)
    {
        List<string[]> rows = [["EVENTS", "COMMAND", "WAITING", "POSITION", "LAST RUN"]];
        foreach (HandlerState handler in handlers)
        {
            string last = handler.LastStatus.Length > 0 ? handler.LastStatus : "none";
            rows.Add(
            [
                handler.Events,
                handler.Command,
                handler.Waiting.ToString(CultureInfo.InvariantCulture),
                handler.Position < 0 ? "-" : handler.Position.ToString(CultureInfo.InvariantCulture),
                handler is { Job.Length: > 0, IsRunning: true } ? $"{last}, running now: {handler.Job}"
                    : handler.IsRunning ? last + ", running now"
                    : handler.Pause.Length > 0 ? $"{last}, waits {handler.Pause}"
                    : last,
            ]);
        }

        return handlers.Count == 0 ? "" : OutputFormat.Columns(rows) + "\n";
    }
}
