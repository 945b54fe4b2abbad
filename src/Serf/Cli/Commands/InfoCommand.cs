using System.Text;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;
using Sections = System.Collections.Generic.List<System.Collections.Generic.KeyValuePair<
    string, Serf.Wire.Messages.Tags>>;

namespace Serf.Cli.Commands;

/// <summary><c>serf info</c>: prints the statistics of the agent, ordered by name.</summary>
internal sealed class InfoCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<string> _format = flags.AddText("format", "text");

    public override string Help => $$"""
        Usage: serf info [options]

          Prints the agent's name, tags, runtime information, cluster counters and event
          handlers, and how many members run each release of Serf.Native.

        Options:

          -format=text|json         Output format. Default: text.
        {{ConnectionHelp}}

        Examples:

          Inspect the local agent:

          $ serf info

          Print its health score (0 is healthy):

          $ serf info -format=json | jq -r .serf.health_score
        """;

    protected override bool MayNameOwnNode => HasNodeArgument;

    protected override int Run(CliContext context)
    {
        using RpcClient client = Connect(context, "Error querying agent: ");
        RequireOwnNode(client, "describe");
        Sections sections =
            ReportJson.Sections(client.Stats(), client.FilterMembers(new() { Release = true }, out _));
        context.Output.Write(IsJson(_format)
            ? ReportJson.Info(new JsonWriter(isIndented: true), sections) + "\n"
            : OutputFormat.Trimmed(Text(sections)));
        return 0;
    }

    private static string Text(Sections sections)
    {
        StringBuilder text = new();
        foreach ((string section, Tags entries) in sections)
        {
            text.Append(VisibleText.Of(section)).Append(":\n");
            foreach ((ByteString key, ByteString value) in entries.Entries)
            {
                text.Append('\t').Append(VisibleText.Of(key.ToString())).Append(" = ");
                text.Append(VisibleText.Of(value.ToString())).Append('\n');
            }
        }

        return text.ToString();
    }
}
