using System;
using Serf.Cli.Parsing;
using Serf.Linux.Runtime;

namespace Serf.Cli.Commands;

/// <summary><c>serf version</c>: prints the versions. Scripts parse the second line.</summary>
internal sealed class VersionCommand() : Command(new FlagSet())
{
    public override string Help => """
        Usage: serf version

          Prints the HashiCorp Serf version that this program is compatible with, the
          supported protocol versions, and the Serf.Native version. "serf version -v"
          also prints the versions of the bundled libraries. Does not need a running
          agent. To see the versions of all members, run "serf members -detailed".

        Options:

          -help                     Show this help. Default: false.

        Examples:

          Show the bundled OpenSSL version:

          $ serf version -v

          With any other command, -v prints the version instead of running the command:

          $ serf agent -node=web-1 -v
        """;

    public override int Run(ReadOnlySpan<string> arguments, CliContext context)
    {
        context.Output.Write(
            "0.10.2-dev\nAgent Protocol: 5 (Understands back to: 2)\n"
            + $"Serf.Native {ProgramVersion.Text}\n");

        // With another command, "-v" prints the version only.
        if (arguments is ["version", "-v", ..])
        {
            context.Output.Write($"  .NET {Environment.Version}\n{BundledLibraries.Versions}");
        }

        return 0;
    }
}
