using System;
using System.Buffers;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Members;

/// <summary>Decides which node names are accepted (<c>docs/protocol/cluster.md#node-names</c>).</summary>
internal static class NodeName
{
    // The maximum size in bytes of a name if names are validated.
    private const int StrictSizeMax = 128;

    private static readonly SearchValues<byte> _allowed = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-."u8);

    /// <param name="isStrict">Only ASCII letters, digits, dashes and dots are allowed.</param>
    /// <returns>Null, or the reason why the name is refused.</returns>
    public static string? Error(ReadOnlySpan<byte> name, bool isStrict)
    {
        // A newline would forge lines in logs, in lists and in files with one member per line. A NUL would
        // truncate the environment of handlers. The original accepts both, but no node has a name like that
        // by accident.
        if (name.ContainsAny((byte)'\n', (byte)0))
        {
            return "Node name contains invalid characters: a newline or NUL";
        }

        if (isStrict)
        {
            return Error(name);
        }

        return name.Length <= Limits.NameSizeMax
            ? null
            : $"Node name is {name.Length} bytes long, and members accept at most {Limits.NameSizeMax}";
    }

    /// <returns>Null, or the original's error message. An empty name is valid here.</returns>
    public static string? Error(ReadOnlySpan<byte> name)
    {
        if (name.IndexOfAnyExcept(_allowed) >= 0)
        {
            // The spaces are the original's.
            string shown = VisibleText.Of(
                ByteText.FromBytes(name[..Math.Min(name.Length, Limits.NameShownSizeMax)]));
            return "Node name contains invalid characters " + shown
                + " , Valid characters include all alpha-numerics and dashes and '.' ";
        }

        return name.Length <= StrictSizeMax
            ? null
            : $"Node name is {name.Length} characters. "
                + $"Valid length is between 1 and {StrictSizeMax} characters";
    }
}
