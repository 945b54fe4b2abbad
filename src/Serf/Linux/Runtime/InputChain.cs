using System;
using System.Collections.Generic;
using Serf.Linux.Interop;
using Serf.Linux.Processes;

namespace Serf.Linux.Runtime;

/// <summary>The ancestors that have the same stdin as this process, and the one that has connected it.</summary>
internal sealed class InputChain
{
    private const int KindMask = 0xF000;
    private const int KindDevice = 0x2000;

    // The oldest process that has inherited the input; 0 if there is none.
    private readonly int _oldest;

    public InputChain(int descriptor)
    {
        _ = Libc.TryStat(descriptor, out FileStat given);
        for (int caller = Libc.ParentProcess(); ; caller = ProcessTable.ParentOf(caller))
        {
            bool isVisible = Libc.TryStat($"/proc/{caller}/fd/0", out FileStat theirs);
            bool isShared = isVisible && (theirs.Device, theirs.Inode) == (given.Device, given.Inode);
            if (OnlyStartsProgram(caller) && (isShared || !isVisible))
            {
                continue;
            }

            if (ProcessTable.NameOf(caller) == "sudo" && !given.IsRegular && !IsDevice(theirs))
            {
                // It passes a file or a pipe on through a pipe of its own.
                given = theirs;
                continue;
            }

            CallingShell? shell = CallingShell.Of(caller);
            if (!isShared || shell?.HasRedirected() == true)
            {
                (Source, IsSourceVisible, IsRedirected, IsSocket) = (shell, isVisible, isShared, given.IsSocket);
                return;
            }

            _oldest = caller;
            HasOtherProgram |= shell is not { IsSubshell: true };
            HasOnlyShells &= shell is not null;
            if (shell is not null)
            {
                Shells.Add(shell);
            }
        }
    }

    /// <summary>The shells that have inherited the input, the nearest first.</summary>
    public List<CallingShell> Shells { get; } = [];

    /// <summary>No caller has inherited it.</summary>
    public bool IsDirect => _oldest == 0;

    /// <summary>It has come through a script or another program, and not only through subshells.</summary>
    public bool HasOtherProgram { get; }

    /// <summary>All callers that have inherited it are among the <see cref="Shells"/>.</summary>
    public bool HasOnlyShells { get; } = true;

    /// <summary>The shell that has connected it. Null if another program has.</summary>
    public CallingShell? Source { get; }

    /// <summary>If not, the <see cref="Source"/> is another user's, and may have inherited the input too.</summary>
    public bool IsSourceVisible { get; }

    /// <summary>The <see cref="Source"/> has it as its own stdin for a while, as for a loop or a function.</summary>
    public bool IsRedirected { get; }

    public bool IsSocket { get; }

    /// <summary>The <see cref="Source"/> has connected it to a loop, a function or a group, not to a program.</summary>
    public bool IsForCompoundCommand =>
        Shells is [.., { IsSubshell: true }] || (IsRedirected && !(Source!.RedirectsBeforeFork && HasOtherProgram));

    /// <summary>How long callers have had the input; zero if none has inherited it.</summary>
    public TimeSpan Age => ProcessTable.StartOf(_oldest) is > 0 and ulong start ? ProcessTable.AgeOf(start) : default;

    private static bool IsDevice(FileStat stat) => (stat.Mode & KindMask) == KindDevice;

    private static bool OnlyStartsProgram(int process) => ProcessTable.NameOf(process)
        is "timeout" or "time" or "flock" or "sudo" or "doas" or "su" or "runuser" or "setsid" or "nsenter";
}
