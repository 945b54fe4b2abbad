using System;
using Serf.Cli.Parsing;
using Serf.Formats.Json;
using Serf.Linux.Runtime;

namespace Serf.Cli.Commands;

/// <summary><c>serf version</c>: prints the versions. Scripts parse the second line.</summary>
internal sealed class VersionCommand(FlagSet flags) : Command(flags)
{
    private const string Compatible = "0.10.2-dev";
    private const int Protocol = 5;
    private const int ProtocolMin = 2;

    private readonly Flag<string> _format = flags.AddText("format", "text");
    private bool _hasLibraries;

    public override string Help => """
        Usage: serf version [options]

          Prints the HashiCorp Serf version that this program is compatible with, the
          supported protocol versions, and the Serf.Native version. "serf version -v"
          also prints the versions of the bundled libraries. Does not need a running
          agent. To see the versions of all members, run "serf members -detailed".

        Options:

          -format=text|json         Output format. Default: text.

        Examples:

          Show the bundled OpenSSL version:

          $ serf version -v

          With any other command, -v prints the version instead of running the command:

          $ serf agent -node=web-1 -v
        """;

    public override int Run(ReadOnlySpan<string> arguments, CliContext context)
    {
        // With a version flag, the arguments are the whole command line.
        string[] words = [.. arguments];
        if (!Array.Exists(words, CommandTable.IsVersion))
        {
            return base.Run(words, context);
        }

        words = Array.FindAll(words, static word => !CommandTable.IsVersion(word));
        if (words is ["version", ..])
        {
            _hasLibraries = arguments.Contains("-v");
            return base.Run(words.AsSpan(1), context);
        }

        // The other words may belong to a command that the flag replaces, as in HashiCorp Serf.
        _ = Flags.Parse(words);
        return base.Run([], context);
    }

    protected override int Run(CliContext context)
    {
        string libraries = _hasLibraries ? $"  .NET {Environment.Version}\n{BundledLibraries.Versions}" : "";
        context.Output.Write(IsJson(_format) ? Json(libraries) : Text(libraries));
        return 0;
    }

    private static string Text(string libraries) =>
        $"{Compatible}\nAgent Protocol: {Protocol} (Understands back to: {ProtocolMin})\n"
        + $"Serf.Native {ProgramVersion.Text}\n{libraries}";

    private static string Json(string libraries)
    {
        using JsonWriter json = new(isIndented: true);
        json.BeginObject().Text("serf_native"u8, ProgramVersion.Text).Text("hashicorp_serf"u8, Compatible);
        json.Number("protocol"u8, Protocol).Number("protocol_min"u8, ProtocolMin);
        if (libraries.Length > 0)
        {
            json.Key("libraries"u8).Texts(libraries.Trim().Split('\n', StringSplitOptions.TrimEntries));
        }

        return json.EndObject() + "\n";
    }
}
