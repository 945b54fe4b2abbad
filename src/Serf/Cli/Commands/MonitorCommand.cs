using System;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;

namespace Serf.Cli.Commands;

/// <summary><c>serf monitor</c>: prints the agent's log and the events of the cluster.</summary>
internal sealed class MonitorCommand(FlagSet flags) : ClientCommand(flags)
{
    private const string ErrorItem = "\n\t* ";

    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly Flag<string> _level = flags.AddText("log-level", "INFO");

    public override string Help => $$"""
        Usage: serf monitor [options]

          Prints the agent's recent log lines, then streams new log lines and cluster
          events until you interrupt it. The log level is independent of the agent's, so
          you can see debug messages without reconfiguring the agent.

        Options:

          -format=text|json         Output format; json prints one object per line,
                                    either {"log": LINE} or an event. Default: text.
          -log-level=trace|debug|info|warn|err
                                    Minimum log level to show (case-insensitive).
                                    Default: info.
        {{ConnectionHelp}}

        Examples:

          Follow the agent's debug log:

          $ serf monitor -log-level=debug

          Print the name of each user event as it arrives:

          $ serf monitor -format=json | jq -r 'select(.Event == "user") | .Name'
        """;

    protected override int Run(CliContext context)
    {
        bool isJson = IsJson(_format);
        using RpcClient client = Connect(context, "Error starting stream: ");

        // Exits even if the reader of a pipe hangs. All lines so far are written.
        using Interrupt interrupt = new(static () => Environment.Exit(0));
        client.Call(RpcCommands.Stream, new StreamRequest(ByteString.FromText("*"), IsPassive: true));
        Failure = "Error starting monitor: ";
        ulong monitor = client.Call(RpcCommands.Monitor, new MonitorRequest(_level.Value)).Sequence;
        Print(client, monitor, isJson, context);

        // With JSON the text goes to stderr, because programs read stdout.
        (isJson ? context.Error : context.Output).Write(
            "\nRemote side ended the monitor! This usually means that the\n"
            + "remote side has exited or crashed.\n");
        return 1;
    }

    private static void Print(RpcClient client, ulong monitor, bool isJson, CliContext context)
    {
        try
        {
            while (client.TryTakeRecord(out RpcResponse? record))
            {
                if (record.Sequence != monitor)
                {
                    context.Output.Write(
                        isJson ? EventText.FormatJson(record.Body) : EventText.Format(record.Body));
                }
                else if (WireCodec.Read(record.Body, out LogRecord entry) == ReadStatus.Ok)
                {
                    context.Output.Write(
                        isJson ? EventText.LogJson(entry.Line) : Visible(entry.Line) + "\n");
                }
            }
        }
        catch (RpcClientException)
        {
            // The caller reports that the agent closed the connection.
        }
    }

    // A list of errors has one line per error. Any other newline in a log line comes from a node name and
    // could be used to forge a log line.
    private static string Visible(string line)
    {
        string[] parts = line.TrimEnd('\n').Split(ErrorItem);
        return string.Join(ErrorItem, Array.ConvertAll(parts, static part => VisibleText.Of(part)));
    }
}
