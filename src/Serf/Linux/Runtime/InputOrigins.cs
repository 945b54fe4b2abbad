using Serf.Linux.Interop;
using Serf.Linux.Processes;

namespace Serf.Linux.Runtime;

/// <summary>Finds the <see cref="InputOrigin"/> from the descriptors of the calling processes.</summary>
internal static class InputOrigins
{
    public static InputOrigin Of(WaitingInput input)
    {
        if (input.IsFile && Libc.OffsetOf(input.Descriptor) > 0)
        {
            return InputOrigin.Inherited;
        }

        _ = Libc.TryStat(input.Descriptor, out FileStat given);
        CallingShell? subshell = null;
        bool hasReadNothing = true;
        for (int caller = Libc.ParentProcess(); ; caller = ProcessTable.ParentOf(caller))
        {
            bool isVisible = Libc.TryStat($"/proc/{caller}/fd/0", out FileStat theirs);
            if (OnlyStartsProgram(caller))
            {
                // sudo may pass its input on through a pipe of its own.
                if (isVisible)
                {
                    given = theirs;
                }

                continue;
            }

            bool isShared = isVisible && (theirs.Device, theirs.Inode) == (given.Device, given.Inode);
            if (CallingShell.Of(caller) is not { } shell)
            {
                return isShared || subshell is not null ? InputOrigin.Inherited : InputOrigin.Program;
            }

            if (!isVisible)
            {
                return InputOrigin.Unknown;
            }

            if (!isShared)
            {
                return subshell is null || input.IsFile || hasReadNothing
                    ? InputOrigin.Own
                    : OfPipe(subshell.FindReading());
            }

            Redirection redirection = shell.FindRedirection();
            if (redirection == Redirection.Certain)
            {
                return OfRedirection(shell, input);
            }

            if (!shell.IsSubshell)
            {
                return redirection == Redirection.Possible && shell.RedirectsBeforeFork && !given.IsSocket
                    ? InputOrigin.Unknown
                    : InputOrigin.Inherited;
            }

            subshell = shell;
            hasReadNothing &= shell.HasReadNothing;
        }
    }

    private static bool OnlyStartsProgram(int process) => ProcessTable.NameOf(process)
        is "timeout" or "time" or "flock" or "sudo" or "doas" or "su" or "runuser" or "setsid" or "nsenter";

    // Unlike a file, a pipe does not show whether a loop has read from it.
    private static InputOrigin OfRedirection(CallingShell shell, WaitingInput input)
    {
        if (input.IsFile)
        {
            return InputOrigin.Own;
        }

        // Here, even the here-document of a single command looks like that of a loop.
        if (shell.RedirectsBeforeFork)
        {
            return shell.FindReading() == InputReading.Loop ? InputOrigin.Unknown : InputOrigin.Own;
        }

        return OfPipe(shell.FindReading());
    }

    // For a pipe into a function, a loop or a group of commands.
    private static InputOrigin OfPipe(InputReading reading) => reading switch
    {
        InputReading.Loop => InputOrigin.Loop,
        InputReading.Possible => InputOrigin.Unknown,
        _ => InputOrigin.Own,
    };
}
