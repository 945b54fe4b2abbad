using System;
using System.Globalization;
using Serf.Primitives;

namespace Serf.Cluster.Marks;

/// <summary>
/// Marks an event as a command of <c>serf run</c> (<c>docs/protocol/run.md#event</c>). Like <see cref="EventFiles"/>
/// it is a filter on a tag that no node has: the signature covers it, and other programs run no handler.
/// </summary>
/// <param name="TimeoutSeconds">Positive.</param>
/// <param name="Excluded">The <see cref="KeyOf"/> of each member that was down, one after the other.</param>
internal sealed record RemoteCommand(int TimeoutSeconds, string Excluded = "")
{
    public const int KeySize = 4;

    /// <summary>The name of such events.</summary>
    public static ByteString EventName { get; } = ByteString.FromText("run");

    public static ByteString TagName { get; } = ByteString.FromText("\0run");

    public ByteString TagValue =>
        ByteString.FromText($"t{TimeoutSeconds}{(Excluded.Length > 0 ? ",x" : "")}{Excluded}");

    /// <returns>Null if the value is not valid, or has an option of a later release.</returns>
    public static RemoteCommand? Parse(ByteString value) =>
        value.ToString().Split(",x", 2) is [['t', .. string digits], .. string[] rest]
        && int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int seconds) && seconds > 0
        && new RemoteCommand(seconds, rest is [{ } excluded] ? excluded : "") is { } command
        && command.Excluded.Length % KeySize == 0 && AreKeys(command.Excluded)
        && command.TagValue == value
            ? command
            : null;

    /// <summary>A short hash of a node's name.</summary>
    public static string KeyOf(ByteString node)
    {
        uint hash = EventOrigin.HashOf(node.Span);
        return Convert.ToBase64String([(byte)hash, (byte)(hash >> 8), (byte)(hash >> 16)])
            .Replace('+', '-').Replace('/', '_');
    }

    /// <summary>The node must not start the command, even if it is back in time.</summary>
    public bool Excludes(ByteString node)
    {
        string key = Excluded.Length > 0 ? KeyOf(node) : "";
        for (int start = 0; start < Excluded.Length; start += KeySize)
        {
            if (Excluded.AsSpan(start, KeySize).SequenceEqual(key))
            {
                return true;
            }
        }

        return false;
    }

    // The value has the place of an expression, which must not match a missing tag.
    private static bool AreKeys(string text) =>
        Array.TrueForAll(text.ToCharArray(), static one => char.IsAsciiLetterOrDigit(one) || one is '-' or '_');
}
