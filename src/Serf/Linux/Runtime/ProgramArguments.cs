using System;
using System.IO;
using Serf.Primitives.Text;

namespace Serf.Linux.Runtime;

/// <summary>Restores arguments that are not UTF-8. The runtime replaces their bytes with U+FFFD.</summary>
internal static class ProgramArguments
{
    private const char Replacement = '\uFFFD';

    /// <summary>Rereads these arguments from the kernel, if /proc is mounted.</summary>
    public static string[] Restore(string[] arguments)
    {
        if (!Array.Exists(
            arguments, static argument => argument.Contains(Replacement, StringComparison.Ordinal)))
        {
            return arguments;
        }

        try
        {
            return Restore(arguments, File.ReadAllBytes("/proc/self/cmdline"));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return arguments;
        }
    }

    /// <param name="commandLine">The program and its arguments, each with a NUL byte at its end.</param>
    internal static string[] Restore(string[] arguments, ReadOnlySpan<byte> commandLine)
    {
        string[] restored = new string[arguments.Length];
        commandLine = commandLine[(commandLine.IndexOf((byte)0) + 1)..];
        for (int index = 0; index < restored.Length; index++)
        {
            int end = commandLine.IndexOf((byte)0);
            if (end < 0)
            {
                return arguments;
            }

            restored[index] = ByteText.FromBytes(commandLine[..end]);
            commandLine = commandLine[(end + 1)..];
        }

        return restored;
    }
}
