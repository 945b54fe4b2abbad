using System;
using System.IO;
using Serf.Primitives.Text;

namespace Serf.Linux.Runtime;

/// <summary>The command line as the kernel has it, and shows it to every user.</summary>
internal static class ProgramArguments
{
    private const char Replacement = '\uFFFD';

    // In /proc/self/stat, counted from the field after the program's name. The next field is the end.
    private const int StartField = 45;

    /// <summary>Overwrites a secret in the process list, if /proc is mounted. The program has its own copy.</summary>
    public static unsafe void Hide(string secret)
    {
        string status;
        try
        {
            status = File.ReadAllText("/proc/self/stat");
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return;
        }

        string[] fields = status[(status.LastIndexOf(')') + 1)..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (fields.Length > StartField + 1 && nuint.TryParse(fields[StartField], out nuint start)
            && nuint.TryParse(fields[StartField + 1], out nuint end) && start != 0 && end > start)
        {
            Hide(ByteText.ToBytes(secret), new Span<byte>((void*)start, (int)(end - start)));
        }
    }

    /// <summary>
    /// Rereads arguments that are not UTF-8, if /proc is mounted. The runtime replaces their bytes with U+FFFD.
    /// </summary>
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

    /// <summary>Overwrites each argument that is the secret, and each flag's value that is.</summary>
    /// <param name="commandLine">The program and its arguments, each with a NUL byte at its end.</param>
    internal static void Hide(ReadOnlySpan<byte> secret, Span<byte> commandLine)
    {
        Span<byte> rest = commandLine[(commandLine.IndexOf((byte)0) + 1)..];
        for (int end = rest.IndexOf((byte)0); end >= 0; end = rest.IndexOf((byte)0))
        {
            Span<byte> word = rest[..end];
            Span<byte> value = word is [(byte)'-', ..] ? word[(word.IndexOf((byte)'=') + 1)..] : word;
            if (word.SequenceEqual(secret) || value.SequenceEqual(secret))
            {
                word[^secret.Length..].Fill((byte)'x');
            }

            rest = rest[(end + 1)..];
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
