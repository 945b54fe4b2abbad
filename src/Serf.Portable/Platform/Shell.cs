using System.ComponentModel;
using System.Diagnostics;

namespace Serf.Platform;

/// <summary>Asks the POSIX shell for what the runtime has no call for. Not on Windows.</summary>
internal static class Shell
{
    public const string Program = "/bin/sh";

    /// <summary>Runs a script, which shares the stdin of this process and must not read it.</summary>
    /// <returns>Its output; null if it has failed.</returns>
    public static string? Run(string script, string argument = "")
    {
        ProcessStartInfo start = new(Program, ["-c", "exec 2>/dev/null; PATH=/bin:/usr/bin; " + script, "sh", argument])
        {
            RedirectStandardOutput = true,
        };
        try
        {
            using Process shell = Process.Start(start)!;
            string output = shell.StandardOutput.ReadToEnd();
            shell.WaitForExit();
            return shell.ExitCode == 0 ? output : null;
        }
        catch (Win32Exception)
        {
            return null;
        }
    }
}
