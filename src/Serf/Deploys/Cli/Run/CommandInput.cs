using System;
using Serf.Cli;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Linux.Interop;
using Serf.Linux.Runtime;

namespace Serf.Deploys.Cli.Run;

/// <summary>
/// The stdin of a command (<c>docs/run.md#input</c>). It travels as one more file, which the command's shell opens
/// and removes before anything else.
/// </summary>
internal sealed class CommandInput(CliContext context) : IDisposable
{
    private const string FileName = "serf.stdin";

    private readonly WaitingInput _input = new(context.InputDescriptor);

    /// <summary>Null if the command gets no input.</summary>
    public SpooledFile? File { get; private set; }

    /// <summary>Reads the input to its end.</summary>
    /// <exception cref="CommandException">It cannot be read or kept, or is missing.</exception>
    public void ReadAll()
    {
        if (Libc.IsTerminal(_input.Descriptor))
        {
            context.Error.Write("Reading the command's input; end it with Ctrl-D\n");
        }

        File = SpooledFile.Of(FileName, _input.Descriptor, _input.IsFile, context);
        if (File is null && !_input.IsFile)
        {
            // After a failed download, or in a resumed rollout, "cat >file" would empty that file everywhere.
            throw new CommandException(
                "Error: stdin is empty, and nothing was sent. Redirect the input, or replace -stdin with -n");
        }
    }

    /// <summary>A shell without input ends at once and succeeds, which explains nothing to whoever waits.</summary>
    public void ExplainShell(string command)
    {
        if (File is null && Libc.IsTerminal(_input.Descriptor) && CommandWords.IsInteractiveShell(command))
        {
            Hint.Write(context, "a command gets no terminal, so this shell ends at once. For an interactive one, use "
                + "ssh. To run a script: serf run -stdin -- sh < script.sh");
        }
    }

    /// <returns>The text for the nodes' shell.</returns>
    public string Wrap(string command) => File is null ? command : $"exec <{FileName};rm {FileName};{command}";

    public void Dispose() => File?.Dispose();
}
