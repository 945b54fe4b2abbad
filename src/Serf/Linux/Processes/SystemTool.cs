using System;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives.Text;

namespace Serf.Linux.Processes;

/// <summary>Runs an administration program, such as <c>systemctl</c>, without input, and collects its output.</summary>
internal static unsafe class SystemTool
{
    private const int OutputSizeMax = 64 * 1024;

    // The PATH of cron, and of su without a login, lacks useradd.
    private const string Script = "PATH=$PATH:/usr/sbin:/sbin; exec \"$@\" </dev/null 2>&1";

    /// <param name="output">The start of stdout and stderr, without surrounding whitespace.</param>
    /// <returns>Null, or the command with the reason of its failure.</returns>
    public static string? Run(string[] words, out string output)
    {
        output = "";
        int* pipe = stackalloc int[2];
        if (Libc.Pipe2(pipe, Libc.OpenCloseOnExec) != 0)
        {
            return $"{words[0]}: {Errno.Text(Libc.ErrorTooManyFiles)}";
        }

        int error = Spawn.Child(["/bin/sh", "-c", Script, "sh", .. words], pipe[1], out int child);
        Descriptors.Close(ref pipe[1]);
        output = ReadAll(pipe[0]);
        Descriptors.Close(ref pipe[0]);
        int status = error == 0 ? Spawn.Wait(child) : 0;
        string? reason = error != 0 ? Errno.Text(error)
            : status == 0 ? null
            : output.Length > 0 ? VisibleText.Of(output.Split('\n')[0].TrimEnd('.'))
            : new ExitStatus(status).ToString();
        return reason is null ? null : $"{string.Join(' ', words)}: {reason}";
    }

    private static string ReadAll(int descriptor)
    {
        // The second half takes what is dropped, so that the program can finish.
        byte[] buffer = new byte[2 * OutputSizeMax];
        int length = 0;
        while (Libc.Read(descriptor, buffer.AsSpan(length), out int count) == 0 && count > 0)
        {
            length = Math.Min(length + count, OutputSizeMax);
        }

        return ByteText.FromBytes(buffer.AsSpan(0, length)).Trim();
    }
}
