using System;
using Serf.Cli.Parsing;

namespace Serf.Cli.Run;

/// <summary>The flags <c>-stdin</c> and <c>-n</c> of <c>serf run</c>.</summary>
internal sealed class InputFlags(FlagSet flags)
{
    /// <summary>The help text for these flags.</summary>
    public const string Help = """
          -n                        Send no input. Default: false.
          -stdin                    Read stdin to its end, and send it to the command on
                                    each node. Default: a file or a pipe is sent, unless
                                    the calling script or loop needs it.
        """;

    private static readonly string[] _namesOfInput = ["fd:0", "/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"];

    private readonly Flag<bool> _none = flags.AddBool("n");
    private readonly Flag<bool> _all = flags.AddBool("stdin");

    public bool SendsAll => _all.Value;

    /// <summary>Whether a key or a token is read from stdin. That must never travel to the nodes.</summary>
    /// <param name="flagWords">All flags of the command line, and their values.</param>
    /// <exception cref="CommandException">It is, and <paramref name="sendsAll"/> is set.</exception>
    public static bool IsTaken(CliContext context, ReadOnlySpan<string> flagWords, bool sendsAll)
    {
        string?[] sources = [.. flagWords, context.Environment("SERF_SIGN"), context.Environment("SERF_RPC_AUTH_FILE")];
        bool isTaken = Array.Exists(
            sources, static word => Array.IndexOf(_namesOfInput, word?[(word.IndexOf('=') + 1)..]) >= 0);
        return isTaken && sendsAll
            ? throw new CommandException("Error: -stdin cannot be used while another flag reads stdin")
            : isTaken;
    }

    /// <exception cref="CommandException">The flags conflict.</exception>
    public void Check()
    {
        if (_none.Value && _all.Value)
        {
            throw new CommandException("-n cannot be used with -stdin.", isUsage: true);
        }
    }

    /// <param name="flagWords">All flags of the command line, and their values.</param>
    /// <exception cref="CommandException">The input cannot be sent, or the user must decide.</exception>
    public CommandInput Open(CliContext context, ReadOnlySpan<string> flagWords)
    {
        bool isTaken = IsTaken(context, flagWords, _all.Value);
        CommandInput input = new(context);
        if (_all.Value)
        {
            input.ReadAll();
        }
        else if (!_none.Value && !isTaken)
        {
            input.ReadOwn();
        }

        return input;
    }
}
