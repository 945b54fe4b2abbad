using System;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Linux.Runtime;

namespace Serf.Deploys.Cli.Run;

/// <summary>The flags <c>-stdin</c> and <c>-n</c> (<c>docs/run.md#input</c>).</summary>
/// <param name="canSend">False for a deploy, which has only <c>-n</c>.</param>
internal sealed class InputFlags(FlagSet flags, bool canSend)
{
    /// <summary>The help text for <c>serf run</c>.</summary>
    public const string Help = """
          -n                        Send no input, and leave stdin alone. A pipe or a
                                    file on stdin needs -n or -stdin. Default: false.
          -stdin                    Read stdin to its end, and send it to the command on
                                    each node. Default: false.
        """;

    // The end of an empty input may be on its way, from a program that has just started, or through ssh. Only an input
    // that stays open and empty takes this long, and that is refused.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(3);

    private readonly Flag<bool> _none = flags.AddBool("n");
    private readonly Flag<bool> _all = canSend ? flags.AddBool("stdin") : new() { Value = false };

    public bool SendsAll => _all.Value;

    /// <summary>
    /// Nothing shows whom an input is for. Without it, "cat >file" would empty that file on each node. And if it is
    /// the rest of a script or of a loop's list, it must stay here.
    /// </summary>
    /// <param name="words">The command line after the name of the command.</param>
    /// <exception cref="CommandException">The flags conflict, or the user must decide.</exception>
    public void Check(CliContext context, string[] words)
    {
        if (_none.Value && _all.Value)
        {
            throw new CommandException("-n cannot be used with -stdin.", isUsage: true);
        }

        bool isTaken = SecretText.TakesStdin(context, words.AsSpan(..^flags.Arguments.Length), _all.Value);
        if (_none.Value || _all.Value || isTaken || new WaitingInput(context.InputDescriptor).HasEnded(_patience))
        {
            return;
        }

        throw new CommandException(canSend
            ? "Error: stdin is a pipe or a file, and nothing was sent. Add -stdin to send it to the command, or -n to "
                + "send none"
            : "Error: stdin is a pipe or a file, but a deploy gets no stdin, and nothing was sent. Send data with "
                + "-file. To leave stdin alone, write: " + ShownCommand.Of("deploy", ["-n", .. words]));
    }

    /// <exception cref="CommandException">The input cannot be sent.</exception>
    public CommandInput Open(CliContext context)
    {
        CommandInput input = new(context);
        if (_all.Value)
        {
            input.ReadAll();
        }

        return input;
    }
}
