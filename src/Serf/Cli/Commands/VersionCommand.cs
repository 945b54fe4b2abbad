using System;
using Serf.Posix;
using Serf.Wire;

namespace Serf.Cli.Commands;

/// <summary><c>serf version</c>: prints the versions. Scripts parse the second line.</summary>
internal sealed class VersionCommand() : Command(new FlagSet())
{
    public override string Help => """
        Usage: serf version

          Prints the version of HashiCorp Serf that the program replaces, the versions
          of the protocol it speaks, and its own version. No agent is asked. "serf
          members -detailed" lists the same of every member. "serf version -v" adds the
          versions of the libraries inside the program.

        Options:

          -help                     Show this text; nothing else has an effect.
                                    Default: false.

        Examples:

          Which OpenSSL is inside?

          $ serf version -v

          The version of the program from anywhere in a command line:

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
            context.Output.Write(
                $"  .NET {Environment.Version}\n  OpenSSL {Encryption.LibraryVersion}\n"
                + $"  libsodium {Sodium.Version()}\n  glibc {Libc.Version()}\n");
        }

        return 0;
    }
}
