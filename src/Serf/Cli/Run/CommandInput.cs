using System;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Cluster.Files;
using Serf.Linux.Interop;
using Serf.Linux.Runtime;

namespace Serf.Cli.Run;

/// <summary>
/// The stdin of a command (<c>docs/commands.md#input</c>). It travels as one more file, which the command's shell opens
/// and removes before anything else.
/// </summary>
internal sealed class CommandInput(CliContext context) : IDisposable
{
    private const string FileName = "serf.stdin";
    private const string Advice = "Add -stdin to send all of it, or -n to send none";

    // A calling program needs a moment to write even a short input, and nothing shows whether it has any.
    private static readonly TimeSpan _startTime = TimeSpan.FromSeconds(1);

    private readonly WaitingInput _input = new(context.InputDescriptor);
    private bool _isImplicit;

    // Null unless the command has started without an input that was open and empty.
    private InputOrigin? _idleOrigin;

    /// <summary>Null if the command gets no input.</summary>
    public SpooledFile? File { get; private set; }

    /// <summary>Keeps the command that resumes a rollout from running without its input.</summary>
    public string[] ResumeFlags => File is not null && _isImplicit ? ["-stdin"] : [];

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

    /// <summary>Reads the input to its end if it was made for this command. Any other input stays unread.</summary>
    /// <exception cref="CommandException">It cannot be read or kept, or the user must say whose it is.</exception>
    public void ReadOwn()
    {
        _isImplicit = true;
        if (_input.StateAfter(TimeSpan.Zero) == InputState.None)
        {
            return;
        }

        InputOrigin origin = InputOrigins.Of(_input);
        InputState state = _input.StateAfter(origin is InputOrigin.Own or InputOrigin.Program ? _startTime : default);
        if (state == InputState.None)
        {
            return;
        }

        if (origin == InputOrigin.Own || (origin == InputOrigin.Program && state != InputState.Idle))
        {
            Take(state);
        }
        else if (state == InputState.Idle)
        {
            _idleOrigin = origin;
            if (origin != InputOrigin.Inherited)
            {
                Warn("it is open, but nothing has arrived");
            }
        }
        else if (origin == InputOrigin.Unknown)
        {
            throw new CommandException(
                $"Error: stdin may be for this command or for the calling script, and nothing was sent. {Advice}");
        }
        else
        {
            Warn("it is shared with the calling script or loop");
        }
    }

    /// <summary>Without its input, "cat >file" would empty that file on each node, and on every new one.</summary>
    /// <exception cref="CommandException">An input was made for this deploy.</exception>
    public static void RefuseForDeploy(CliContext context)
    {
        WaitingInput input = new(context.InputDescriptor);
        if (input.StateAfter(TimeSpan.Zero) == InputState.None)
        {
            return;
        }

        const string Remedy = "Save the input in a file and add -file, or redirect stdin from /dev/null";
        InputOrigin origin = InputOrigins.Of(input);
        if (origin == InputOrigin.Own)
        {
            throw new CommandException($"Error: a deploy gets no stdin, and nothing was sent. {Remedy}");
        }

        // It may also be the rest of the calling script, which must not stop a deploy.
        if (origin == InputOrigin.Unknown && input.StateAfter(TimeSpan.Zero) != InputState.Idle)
        {
            context.Error.Write($"Warning: a deploy gets no stdin. {Remedy}\n");
        }
    }

    /// <returns>The text for the nodes' shell.</returns>
    public string Wrap(string command) => File is null ? command : $"exec <{FileName};rm {FileName};{command}";

    /// <summary>Reports input that has arrived too late.</summary>
    /// <returns>The exit code: <paramref name="status"/>, or 1 if that input may have been for the command.</returns>
    public int Conclude(int status)
    {
        if (_idleOrigin is null || _input.StateAfter(TimeSpan.Zero) is InputState.None or InputState.Idle)
        {
            return status;
        }

        if (_idleOrigin is InputOrigin.Inherited or InputOrigin.Loop)
        {
            Warn("it arrived after the start");
            return status;
        }

        context.Error.Write($"Error: stdin arrived after the start, so the command did not get it. {Advice}\n");
        return 1;
    }

    public void Dispose() => File?.Dispose();

    private void Take(InputState state)
    {
        if (state != InputState.Complete)
        {
            Hint.Write(context, "reading stdin to its end before the command starts. Add -n to send no input");
        }

        File = SpooledFile.Of(FileName, _input.Descriptor, _input.IsFile, context);
        if (File is not null)
        {
            Hint.Write(context, $"the command gets the {FileManifest.SizeText(File.Size)} from stdin");
        }
    }

    private void Warn(string reason) =>
        context.Error.Write($"Warning: the command does not get stdin: {reason}. {Advice}\n");
}
