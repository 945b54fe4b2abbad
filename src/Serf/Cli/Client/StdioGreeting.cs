using System;
using Serf.Primitives.Text;

namespace Serf.Cli.Client;

/// <summary>What <c>serf dial-stdio</c> tells its client; see docs/protocol/ssh.md.</summary>
internal static class StdioGreeting
{
    /// <summary>The exit code if no agent responds, and a later attempt may succeed (EX_TEMPFAIL).</summary>
    public const int AwayStatus = 75;

    /// <summary>The greeting must end within this many bytes, which leaves 64 KiB to login scripts.</summary>
    public const int SearchSize = 65 * 1024;

    private static ReadOnlySpan<byte> Start => "serf-dial-stdio 1 "u8;

    /// <param name="address">Where the agent was found.</param>
    public static byte[] Of(string address) => [.. Start, .. ByteText.ToBytes(address + "\n")];

    /// <returns>The agent's address; null if there is no complete greeting.</returns>
    public static string? Find(ReadOnlySpan<byte> output)
    {
        ReadOnlySpan<byte> rest = output.IndexOf(Start) is >= 0 and int start ? output[(start + Start.Length)..] : [];
        return rest.IndexOf((byte)'\n') is >= 0 and int end ? ByteText.FromBytes(rest[..end]) : null;
    }
}
