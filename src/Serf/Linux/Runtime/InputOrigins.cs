using System;
using Serf.Linux.Interop;
using Serf.Linux.Processes;

namespace Serf.Linux.Runtime;

/// <summary>
/// Decides the <see cref="InputOrigin"/>. Any doubt makes it unknown: a command that runs without its input may
/// empty a file on all nodes, and one that gets its caller's may leak a script or end a loop.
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
        age = origin == InputOrigin.Inherited ? chain.Age : TimeSpan.Zero;
        return origin;
    }

    private static InputOrigin Of(WaitingInput input, InputChain chain)
    {
        if (chain.Shells.Exists(static shell => shell.HasScriptOnInput()))
        {
            return InputOrigin.Caller;
        }

        if (input.IsFile)
        {
            return Libc.OffsetOf(input.Descriptor) > 0 ? OfBegunFile(chain) : InputOrigin.Own;
        }

        if (chain.Source is not { } source)
        {
            return chain.IsDirect ? InputOrigin.Program : InputOrigin.Inherited;
        }

        if (!chain.IsSourceVisible)
        {
            // Shells connect programs with pipes.
            return chain.IsSocket ? InputOrigin.Inherited : InputOrigin.Unknown;
        }

        return chain.IsRedirected ? OfRedirection(chain, source) : OfPipeline(chain, source);
    }

    private static InputOrigin OfBegunFile(InputChain chain)
    {
        ShellScript? script = chain.Source?.FindScript();
        bool isSourceLoop = script is { HasLoop: true } && (chain.IsRedirected || !chain.IsSourceVisible);
        if (isSourceLoop || chain.Shells.Exists(static shell => shell.FindScript().HasLoop))
        {
            return InputOrigin.Caller;
        }

        // If no caller can have read the file, this process has: as a shell whose script has reached "exec".
        // Otherwise a header may have been read, and the rest be meant for the command.
        return chain.IsDirect && script is { MayRead: false, MayHaveFunctions: false }
            ? InputOrigin.Caller
            : InputOrigin.Unknown;
    }

    // Unlike a file, a pipe does not show whether a loop has read from it.
    private static InputOrigin OfRedirection(InputChain chain, CallingShell source)
    {
        ShellScript script = source.FindScript();

        // Here, even the here-document of a single command looks like that of a loop.
        if (source.RedirectsBeforeFork)
        {
            return script.HasLoop || chain.HasOtherProgram ? InputOrigin.Unknown : InputOrigin.Own;
        }

        return OfCompoundCommand(chain, script);
    }

    private static InputOrigin OfPipeline(InputChain chain, CallingShell source)
    {
        if (chain.Shells.TrueForAll(static shell => !shell.IsSubshell || shell.HasReadNothing))
        {
            // A script or a program may want the pipe for itself, before or after this command.
            return chain.HasOtherProgram ? InputOrigin.Unknown : InputOrigin.Own;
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
            // The loop may be elsewhere in the script, and this pipe a function's.
            return script.MayHaveFunctions ? InputOrigin.Unknown : InputOrigin.Caller;
        }

        return script.MayRead || chain.HasOtherProgram ? InputOrigin.Unknown : InputOrigin.Own;
    }
}
