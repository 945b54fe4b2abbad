using System;
using System.Buffers.Text;
using System.Text;

namespace Serf.Compare.Senders;

/// <summary>A whole response of HTTP/1.1.</summary>
internal sealed record HttpAnswer(int Status, string Body)
{
    /// <returns>Null if a part of the response is still missing.</returns>
    public static HttpAnswer? Parse(ReadOnlySpan<byte> input)
    {
        int headSize = input.IndexOf("\r\n\r\n"u8);
        if (headSize < 0)
        {
            return null;
        }

        ReadOnlySpan<byte> head = input[..headSize];
        ReadOnlySpan<byte> rest = input[(headSize + 4)..];
        int status = NumberAfter(head, "HTTP/1.1 "u8)
            ?? throw new InvalidOperationException($"Not HTTP: {Encoding.UTF8.GetString(head)}");
        if (NumberAfter(head, "Content-Length: "u8) is int size)
        {
            return rest.Length < size ? null : new HttpAnswer(status, Encoding.UTF8.GetString(rest[..size]));
        }

        return JoinChunks(rest) is { } body ? new HttpAnswer(status, body) : null;
    }

    private static int? NumberAfter(ReadOnlySpan<byte> head, ReadOnlySpan<byte> label)
    {
        int start = head.IndexOf(label);
        return start >= 0 && Utf8Parser.TryParse(head[(start + label.Length)..], out int number, out _) ? number : null;
    }

    private static string? JoinChunks(ReadOnlySpan<byte> rest)
    {
        string body = "";
        while (Utf8Parser.TryParse(rest, out int size, out int digitCount, 'x') && rest.Length >= digitCount + size + 4)
        {
            if (size == 0)
            {
                return body;
            }

            body += Encoding.UTF8.GetString(rest.Slice(digitCount + 2, size));
            rest = rest[(digitCount + size + 4)..];
        }

        return null;
    }
}
