using System;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Cluster.Files;
using Serf.Linux.Interop;
using Serf.Linux.Runtime;
using Serf.Primitives.Text;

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

    // Null if a flag has decided, or if there is no input.
    private InputOrigin? _origin;

    // The command has started while an input was open and empty that may yet bring something for it.
    private bool _wasIdle;

    /// <summary>Null if the command gets no input.</summary>
    public SpooledFile? File { get; private set; }

    /// <summary>The <see cref="File"/> may be meant only for a caller, which must not fail because of it.</summary>
    public bool IsOptional => File is not null && _origin is InputOrigin.Inherited or InputOrigin.Shared;

    /// <summary>Keeps the command that resumes a rollout from running without its input.</summary>
    public string[] ResumeFlags => File is not null && _origin is not null ? ["-stdin"] : [];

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

    /// <summary>Reads the input to its end if it is the command's, and copies one that it has inherited.</summary>
    /// <exception cref="CommandException">It cannot be read or kept, or the user must say whose it is.</exception>
    public void ReadOwn()
    {
        if (_input.StateAfter(TimeSpan.Zero) == InputState.None)
        {
            return;
        }

        _origin = InputOrigins.Of(_input, out TimeSpan age);
        InputState state = AwaitWriter(age);
        if (state == InputState.None)
        {
            return;
        }

        if (_origin == InputOrigin.Caller)
        {
            Warn("it belongs to the calling script or loop");
        }
        else if (state == InputState.Idle && _origin != InputOrigin.Own)
        {
            // sshd and CI runners leave stdin open for every command that they start.
            _wasIdle = true;
            Warn("it is open, but nothing has arrived");
        }
        else if (_origin is InputOrigin.Own or InputOrigin.Program)
        {
            Take(state);
        }
        else if (_origin == InputOrigin.Unknown)
        {
            throw new CommandException(
                $"Error: stdin may be for this command or for the calling script, and nothing was sent. {Advice}");
        }
        else
        {
            TakeInherited(state);
        }
    }

    /// <summary>Without its input, "cat >file" would empty that file on each node, and on every new one.</summary>
    /// <exception cref="CommandException">The deploy's own command line gives it an input.</exception>
    public static void CheckForDeploy(CliContext context)
    {
        WaitingInput input = new(context.InputDescriptor);
        InputState state = input.StateAfter(TimeSpan.Zero);
        if (state == InputState.None)
        {
            return;
        }

        const string Remedy = "Save the input in a file and add -file, or redirect stdin from /dev/null";
        if (InputOrigins.IsOnCommandLine(input))
        {
            throw new CommandException($"Error: a deploy gets no stdin, and nothing was sent. {Remedy}");
        }

        // No release has sent a deploy's stdin, so a caller that works, such as a git hook, has it for itself.
        InputOrigin origin = InputOrigins.Of(input);
        bool isLeftOpen = state == InputState.Idle && origin is InputOrigin.Program or InputOrigin.Inherited;
        if (origin != InputOrigin.Caller && !isLeftOpen)
        {
            context.Error.Write($"Warning: a deploy gets no stdin. {Remedy}\n");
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

    /// <summary>Lets the command run without the input, and says why.</summary>
    public void Drop(string reason)
    {
        Dispose();
        File = null;
        Warn(reason);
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

        if (_origin == InputOrigin.Shared)
        {
            // It may be the next line for a loop.
            Warn("it arrived after the start");
            return status;
        }

        context.Error.Write($"Error: stdin arrived after the start, so the command did not get it. {Advice}\n");
        return 1;
    }

    public void Dispose() => File?.Dispose();

    /// <param name="age">How long the writer has had to begin.</param>
    private InputState AwaitWriter(TimeSpan age)
    {
        if (_origin is InputOrigin.Inherited or InputOrigin.Piped or InputOrigin.Shared)
        {
            SharedPipe.Grow(_input);
        }

        TimeSpan patience = _origin == InputOrigin.Caller || age > _startTime ? TimeSpan.Zero : _startTime - age;
        InputState state = _input.StateAfter(patience);
        if (_origin != InputOrigin.Piped || state is InputState.None or InputState.Complete)
        {
            return state;
        }

        Hint.Write(context, $"waiting for the end of what is piped into the calling script. {Advice}");
        return SharedPipe.AwaitWriter(_input);
    }

    private void TakeInherited(InputState state)
    {
        string? obstacle = state == InputState.Complete ? Copy() : "it is still being written";
        if (obstacle is null)
        {
            string size = FileManifest.SizeText(File?.Size ?? 0);
            Hint.Write(context, $"the command gets a copy of the {size} that wait on stdin. Add -stdin to confirm "
                + "that, or -n to send none");
        }
        else if (_origin == InputOrigin.Piped)
        {
            // No loop needs it, and without it "cat >file" would empty that file.
            Take(state);
        }
        else
        {
            Warn(obstacle);
        }
    }

    /// <returns>Null, or why there is no copy.</returns>
    private string? Copy()
    {
        int copy = _input.IsFile ? Descriptors.Duplicate(_input.Descriptor) : SharedPipe.Copy(_input);
        if (copy < 0)
        {
            return "it cannot be read without taking it from the calling program";
        }

        try
        {
            File = SpooledFile.Of(FileName, copy, _input.IsFile, context);
            return null;
        }
        catch (CommandException exception)
        {
            return exception.Message;
        }
        finally
        {
            Descriptors.Close(ref copy);
        }
    }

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
        context.Error.Write($"Warning: the command does not get stdin: {VisibleText.Of(reason)}. {Advice}\n");
}
