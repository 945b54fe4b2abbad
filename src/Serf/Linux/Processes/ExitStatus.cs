using System.Runtime.InteropServices;
using Serf.Cluster.History;
using Serf.Linux.Interop;

namespace Serf.Linux.Processes;

/// <summary>How a process ended, as <c>waitpid</c> returns it.</summary>
internal readonly partial record struct ExitStatus(int Raw)
{
    private const int SignalMask = 0x7f;
    private const int CoreFlag = 0x80;
    private const int NamedSignalMax = 31;

    public bool IsSuccess => Raw == 0;

    /// <summary>Whether a shell could not run the command (126) or did not find it (127).</summary>
    public bool IsCommandNotRun => Signal == 0 && Code is 126 or 127;

    /// <summary>
    /// Whether the process has died of a signal that a terminal or a service manager sends to all processes.
    /// </summary>
    public bool IsStopped => Signal is Libc.SignalInterrupt or Libc.SignalTerminate;

    /// <summary>Null if a signal has ended the process.</summary>
    public int? ExitCode => Signal == 0 ? Code : null;

    private int Signal => Raw & SignalMask;

    private int Code => (Raw >> 8) & 0xff;

    private string CoreText => (Raw & CoreFlag) != 0 ? " (core dumped)" : "";

    /// <summary><c>exit status 3</c> or <c>signal: killed</c>, as the original prints it.</summary>
    public override string ToString() => Signal == 0
        ? FailureText.Exit(Code)
        : "signal: " + SignalName(Signal) + CoreText;

    /// <summary>How a shell would have ended that had waited for this process.</summary>
    /// <param name="message">What it would have printed.</param>
    public unsafe ExitStatus ThroughShell(out string message)
    {
        message = "";

        // A signal to all processes would have ended the shell too.
        if (Signal == 0 || IsStopped)
        {
            return this;
        }

        if (Signal != Libc.SignalBrokenPipe)
        {
            message = Marshal.PtrToStringUTF8((nint)SignalText(Signal)) + CoreText + "\n";
        }

        return new((128 + Signal) << 8);
    }

    // The original has the texts of the C library, starting in lowercase unless they start with an
    // abbreviation.
    private static unsafe string SignalName(int signal)
    {
        string text = Marshal.PtrToStringUTF8((nint)SignalText(signal)) ?? "";
        return signal > NamedSignalMax ? $"signal {signal}"
            : char.IsAsciiLetterLower(text[1]) ? char.ToLowerInvariant(text[0]) + text[1..]
            : text;
    }

    [LibraryImport("libc", EntryPoint = "strsignal")]
    private static unsafe partial byte* SignalText(int signal);
}
