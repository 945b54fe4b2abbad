using System.Globalization;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Coordinates;
using Serf.Formats.Json;
using Serf.Primitives.Text;

namespace Serf.Cli.Commands;

/// <summary><c>serf rtt</c>: estimates the round trip time between two members.</summary>
internal sealed class RttCommand(FlagSet flags) : ClientCommand(flags)
{
    private const double NanosecondsPerMillisecond = 1e6;

    private readonly Flag<string> _format = flags.AddText("format", "text");

    public override string Help => $$"""
        Usage: serf rtt [options] NODE [NODE]

          Estimates the round-trip time between two members from their network
          coordinates, without sending any packets between them. Specify members by
          name, not by address. The second member defaults to the agent's own node.

        Options:

          -format=text|json         Output format. Default: text.
        {{ConnectionHelp}}

        Examples:

          Estimate the round-trip time from this node to web-1:

          $ serf rtt web-1

          Print the round-trip time between two other nodes, in milliseconds:

          $ serf rtt -format=json web-1 db-2 | jq .rtt_ms
        """;

    protected override string FirstArgument => "the name";

    protected override int Run(CliContext context)
    {
        using RpcClient client = Connect(context, "Error querying agent: ");
        if (Flags.Arguments.Length is 0 or > 2)
        {
            throw Misuse("One or two node names must be specified");
        }

        bool isJson = IsJson(_format);
        string first = Flags.Arguments[0];
        string second = Flags.Arguments.Length == 2 ? Flags.Arguments[1] : client.OwnName()
            ?? throw new RpcClientException("the agent did not report its name");
        Failure = "Error getting coordinates: ";
        Coordinate one = Find(client, first);
        Coordinate other = Find(client, second);
        if (!one.IsCompatibleWith(other))
        {
            throw new CommandException(Failure + "they have different numbers of dimensions");
        }

        double milliseconds = one.NanosecondsTo(other) / NanosecondsPerMillisecond;
        string shown = milliseconds.ToString("F3", CultureInfo.InvariantCulture);
        context.Output.Write(isJson
            ? Json(first, second, shown)
            : $"Estimated {VisibleText.Of(first)} <-> {VisibleText.Of(second)} rtt: {shown} ms\n");
        return 0;
    }

    private static Coordinate Find(RpcClient client, string node) => client.GetCoordinate(node)
        ?? throw new CommandException("Could not find a coordinate for node " + GoText.Quote(node));

    // HashiCorp Serf has no JSON here.
    private static string Json(string first, string second, string milliseconds)
    {
        JsonWriter json = new(isIndented: true);
        json.BeginObject().Text("node1"u8, first).Text("node2"u8, second);
        return json.Key("rtt_ms"u8).Literal(ByteText.ToBytes(milliseconds)).EndObject() + "\n";
    }
}
