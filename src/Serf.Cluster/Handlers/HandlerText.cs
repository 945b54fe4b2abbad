using System;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers;

/// <summary>Short descriptions of the outcome of a run.</summary>
internal static class HandlerText
{
    // Maximum bytes of the last line.
    private const int LineSizeMax = 512;

    /// <summary>The last line that is not empty and no part of a stack trace, up to a limit.</summary>
    public static ReadOnlySpan<byte> LastLine(ReadOnlySpan<byte> output, bool isSuccess = false)
    {
        ReadOnlySpan<byte> text = StackTraces.Trim(output, isSuccess).Trim(" \t\r\n"u8);
        ReadOnlySpan<byte> line = text[(text.LastIndexOf((byte)'\n') + 1)..];
        return line[..Math.Min(line.Length, LineSizeMax)];
    }

    /// <summary>The reason of a failure, a newline, and the last line of the output.</summary>
    public static byte[] Describe(in RunOutcome outcome)
    {
        byte[] reason = ByteText.ToBytes(outcome.Failure ?? "ok");
        ReadOnlySpan<byte> line = LastLine(outcome.Output);
        return line.IsEmpty ? reason : [.. reason, (byte)'\n', .. line];
    }
}
