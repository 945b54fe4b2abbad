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

    // The command has started while an input was open and empty that may yet bring something for it.
    private bool _wasIdle;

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

    /// <summary>Reads the input to its end if it is the command's. Any other input stays unread.</summary>
    /// <exception cref="CommandException">It cannot be read or kept, or the user must say whose it is.</exception>
    public void ReadOwn()
    {
        _isImplicit = true;
        if (_input.StateAfter(TimeSpan.Zero) == InputState.None)
        {
            return;
        }

        InputOrigin origin = InputOrigins.Of(_input, out TimeSpan age);
        TimeSpan patience = origin == InputOrigin.Caller || age > _startTime ? TimeSpan.Zero : _startTime - age;
        InputState state = _input.StateAfter(patience);
        if (state == InputState.None)
        {
            return;
        }

        if (IsForCommand(origin, state))
        {
            Take(state);
        }
        else if (origin == InputOrigin.Caller)
        {
            Warn("it belongs to the calling script or loop");
        }
        else if (origin == InputOrigin.Unknown || state != InputState.Idle)
        {
            throw new CommandException(
                $"Error: stdin may be for this command or for the calling script, and nothing was sent. {Advice}");
        }
        else
        {
            // A refusal would stop every command that sshd or a CI runner starts: they leave stdin open.
            _wasIdle = true;
            Warn("it is open, but nothing has arrived");
        }
    }

    /// <summary>Without its input, "cat >file" would empty that file on each node, and on every new one.</summary>
    /// <exception cref="CommandException">There is an input that <c>serf run</c> would send.</exception>
    public static void RefuseForDeploy(CliContext context)
    {
        WaitingInput input = new(context.InputDescriptor);
        InputState state = input.StateAfter(TimeSpan.Zero);
        if (state == InputState.None)
        {
            return;
        }

        const string Remedy = "Save the input in a file and add -file, or redirect stdin from /dev/null";
        InputOrigin origin = InputOrigins.Of(input);
        if (IsForCommand(origin, state))
        {
            throw new CommandException($"Error: a deploy gets no stdin, and nothing was sent. {Remedy}");
        }

        // No release has sent a deploy's stdin, so a caller that works, such as a git hook, has it for itself.
        if (origin == InputOrigin.Unknown || (origin != InputOrigin.Caller && state != InputState.Idle))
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
        if (!_wasIdle || _input.StateAfter(TimeSpan.Zero) is InputState.None or InputState.Idle)
        {
            return status;
        }

        context.Error.Write($"Error: stdin arrived after the start, so the command did not get it. {Advice}\n");
        return 1;
    }

    public void Dispose() => File?.Dispose();

    private static bool IsForCommand(InputOrigin origin, InputState state) =>
        origin == InputOrigin.Own || (origin == InputOrigin.Program && state != InputState.Idle);

    private void Take(InputState state)
    {
        if (state != InputState.Complete)
        {
            Hint.Write(context, "reading stdin to its end before the command starts. Add -n to send no input");
        }

        File = SpooledFile.Of(FileName, _input.Descriptor, _input.IsFile, context);
        if (File is not null)
        {
            string size = FileManifest.SizeText(File.Size);
            Hint.Write(context, $"the command gets the {size} that wait on stdin. With -n, nothing from stdin is sent");
        }
    }

    private void Warn(string reason) =>
        context.Error.Write($"Warning: the command does not get stdin: {reason}. {Advice}\n");
}
