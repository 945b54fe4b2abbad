using System;
using Serf.Linux.Interop;
using Serf.Linux.Processes;

namespace Serf.Linux.Runtime;

/// <summary>
/// Decides the <see cref="InputOrigin"/>. A command that runs without its input may empty a file on all nodes, and
/// one that takes its caller's may leak a script or end a loop.
/// </summary>
internal static class InputOrigins
{
    public static InputOrigin Of(WaitingInput input) => Of(input, out _);

    /// <param name="age">How long the writer has had to begin.</param>
    public static InputOrigin Of(WaitingInput input, out TimeSpan age)
    {
        InputChain chain = new(input.Descriptor);
        InputOrigin origin = Of(input, chain);

        // A writer that a shell has started may be just about to end without output.
        age = origin is InputOrigin.Inherited or InputOrigin.Shared ? chain.Age : TimeSpan.Zero;
        return origin;
    }

    /// <summary>Whether a shell has connected the input to this very command, or to its function.</summary>
    public static bool IsOnCommandLine(WaitingInput input)
    {
        InputChain chain = new(input.Descriptor);
        return chain is { Source: not null, IsSourceVisible: true, HasOtherProgram: false }
            && Of(input, chain) == InputOrigin.Own;
    }

    private static InputOrigin Of(WaitingInput input, InputChain chain)
    {
        if (chain.Shells.Exists(static shell => shell.HasScriptOnInput()))
        {
            return InputOrigin.Caller;
        }

        if (input.IsFile)
        {
            return Libc.OffsetOf(input.Descriptor) > 0 ? OfBegunFile(input, chain) : InputOrigin.Own;
        }

        if (chain.Source is not { } source)
        {
            return OfProgram(input, chain);
        }

        if (!chain.IsSourceVisible)
        {
            return OfHiddenShell(input, chain);
        }

        InputOrigin origin = chain.IsRedirected ? OfRedirection(chain, source) : OfPipeline(chain, source);
        if (origin == InputOrigin.Caller
            && (source.HasOtherInput() || chain.Shells.Exists(static shell => shell.HasOtherInput())))
        {
            // The loop may have its list from there, as in "read -u 3".
            return InputOrigin.Shared;
        }

        return origin;
    }

    private static InputOrigin OfHiddenShell(WaitingInput input, InputChain chain)
    {
        // Shells connect programs with pipes.
        if (chain.IsSocket)
        {
            return InputOrigin.Inherited;
        }

        return chain.HasOtherProgram || input.StateAfter(TimeSpan.Zero) == InputState.Complete
            ? InputOrigin.Shared
            : InputOrigin.Unknown;
    }

    private static InputOrigin OfProgram(WaitingInput input, InputChain chain)
    {
        // The program has built a pipeline, as a shell does. sshd and CI runners hold the other end themselves.
        if ((chain.HasOtherProgram || input.StateAfter(TimeSpan.Zero) == InputState.Idle)
            && ProcessTable.IsOutputOfProcess(input.Descriptor))
        {
            return chain.HasOtherProgram ? OfPipeIntoScript(chain) : InputOrigin.Own;
        }

        return chain.IsDirect ? InputOrigin.Program : InputOrigin.Inherited;
    }

    // A header may have been read, also by a loop, and the rest be meant for the command.
    private static InputOrigin OfBegunFile(WaitingInput input, InputChain chain)
    {
        if (chain.IsForCompoundCommand && chain.Source?.FindScript().HasLoop == true)
        {
            return InputOrigin.Caller;
        }

        // This process has been the shell that read the file as its script.
        return chain.IsDirect && input.HasPassed("exec "u8) ? InputOrigin.Caller : InputOrigin.Shared;
    }

    // Unlike a file, a pipe does not show whether a loop has read from it.
    private static InputOrigin OfRedirection(InputChain chain, CallingShell source)
    {
        ShellScript script = source.FindScript();

        // Here, even the here-document of a single command looks like that of a loop.
        if (source.RedirectsBeforeFork && !chain.HasOtherProgram)
        {
            return script.HasLoop ? InputOrigin.Unknown : InputOrigin.Own;
        }

        // Otherwise the loop may be elsewhere in the script, and this pipe a function's.
        return script is { HasLoop: true, MayHaveFunctions: false } && !source.RedirectsBeforeFork
            ? InputOrigin.Caller
            : OfCompoundCommand(chain, script);
    }

    private static InputOrigin OfPipeline(InputChain chain, CallingShell source)
    {
        if (chain.Shells.TrueForAll(static shell => !shell.IsSubshell || shell.HasReadNothing))
        {
            // A script or a program may want the pipe for itself, before or after this command.
            return chain.HasOtherProgram ? OfPipeIntoScript(chain) : InputOrigin.Own;
        }

        // A subshell also reads the output of "$(...)", but in blocks.
        ShellScript script = source.FindScript();
        if (script.HasLoop && chain.Shells.Exists(static shell => shell.IsSubshell && shell.HasReadOnlySingleBytes))
        {
            return InputOrigin.Caller;
        }

        return OfCompoundCommand(chain, script);
    }

    // For a pipe into a function, a loop or a group of commands.
    private static InputOrigin OfCompoundCommand(InputChain chain, ShellScript script)
    {
        if (script.HasLoop)
        {
            return InputOrigin.Shared;
        }

        if (chain.HasOtherProgram)
        {
            return script.MayRead ? InputOrigin.Shared : OfPipeIntoScript(chain);
        }

        return script.MayRead ? InputOrigin.Unknown : InputOrigin.Own;
    }

    // The producer of a loop's list, such as "tail -f", need not end. Any program but a shell may be such a loop.
    private static InputOrigin OfPipeIntoScript(InputChain chain)
    {
        bool mayRead = !chain.HasOnlyShells || chain.Shells.Exists(
            static shell => !shell.IsSubshell && shell.FindScript() is { HasLoop: true } or { MayRead: true });
        return mayRead ? InputOrigin.Shared : InputOrigin.Piped;
    }
}
