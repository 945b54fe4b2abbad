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

    // A pipeline's first program starts together with this one, and needs a moment for even a short output.
    private static readonly TimeSpan _pipelineTime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _inheritedTime = TimeSpan.FromMilliseconds(100);

    private readonly WaitingInput _input = new(context.InputDescriptor);
    private bool _isImplicit;
    private bool _wasIdle;

    /// <summary>Null if the command gets no input.</summary>
    public SpooledFile? File { get; private set; }

    /// <summary>
    /// There is a <see cref="File"/>, but the command only shares that input with a shell, whose loop must not fail
    /// because of it.
    /// </summary>
    public bool MayBeForOthers => File is not null && _isImplicit && _input.IsInherited;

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

    /// <summary>Takes the input if all of it is there. It never blocks for long, and consumes nothing shared.</summary>
    /// <exception cref="CommandException">Input that is meant for this command is still arriving.</exception>
    public void TakeWaiting()
    {
        _isImplicit = true;
        InputState state = _input.StateAfter(_input.IsInherited ? TimeSpan.Zero : _pipelineTime);
        if (state == InputState.Unfinished && _input.IsInherited)
        {
            state = _input.StateAfter(_inheritedTime);
        }

        switch (state)
        {
            case InputState.Complete:
                TakeComplete();
                break;
            case InputState.Unfinished when _input.IsInherited:
                Warn("it is still being written");
                break;
            case InputState.Unfinished:
                throw new CommandException($"Error: stdin is still being written, and nothing was sent. {Advice}");
            case InputState.Idle:
                _wasIdle = true;
                if (!_input.IsInherited)
                {
                    Warn("it is open, but nothing has arrived");
                }

                break;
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
    /// <returns>The exit code: <paramref name="status"/>, or 1 if that input was meant for the command.</returns>
    public int Conclude(int status)
    {
        if (!_wasIdle || _input.StateAfter(TimeSpan.Zero) is InputState.None or InputState.Idle)
        {
            return status;
        }

        if (_input.IsInherited)
        {
            Warn("it arrived after the start");
            return status;
        }

        context.Error.Write($"Error: stdin arrived after the start, so the command did not get it. {Advice}\n");
        return 1;
    }

    public void Dispose() => File?.Dispose();

    private void TakeComplete()
    {
        bool isReadable = _input.IsFile || !_input.IsInherited;
        int copy = isReadable ? -1 : _input.CopyPipe();
        if (!isReadable && copy < 0)
        {
            Warn("it cannot be read without taking it from the calling program");
            return;
        }

        try
        {
            File = SpooledFile.Of(FileName, isReadable ? _input.Descriptor : copy, _input.IsFile, context);
        }
        catch (CommandException exception) when (_input.IsInherited)
        {
            Warn(exception.Message);
        }
        finally
        {
            Descriptors.Close(ref copy);
        }

        if (File is not null)
        {
            Hint.Write(
                context,
                $"the command gets the {FileManifest.SizeText(File.Size)} that wait on stdin. Add -stdin to confirm "
                + "that, or -n to send none");
        }
    }

    private void Warn(string reason) =>
        context.Error.Write(VisibleText.Of($"Warning: the command does not get stdin: {reason}. {Advice}") + "\n");
}
