using System;
using Serf.Linux.Portable;

namespace Serf.Linux.Runtime;

/// <summary>Turns the runtime's abort at a thread that cannot start into an error.</summary>
internal static class ThreadLimit
{
    public static void ReportWhenReached() => AppDomain.CurrentDomain.UnhandledException += static (_, crash) =>
    {
        if (crash.ExceptionObject is Exception exception && IsCause(exception.GetBaseException()))
        {
            using DescriptorWriter error = new(DescriptorStream.StandardError);
            error.Write(
                "Cannot start a thread. Raise the limit of processes with ulimit -u, TasksMax= in systemd or the "
                + "container's pids limit, or free some memory\n");
            error.Flush();
            Environment.Exit(1);
        }
    };

    // The runtime has no exception of its own for this. Its signal handling starts a thread in native code.
    private static bool IsCause(Exception exception) =>
        exception.StackTrace is { } trace
        && (trace.Contains("Thread.StartCore", StringComparison.Ordinal)
            || trace.Contains("PosixSignalRegistration.Initialize", StringComparison.Ordinal));
}
