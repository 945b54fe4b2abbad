using System;

namespace Serf.Rpc.Protocol;

/// <summary>The warning in the reply to an event that was sent.</summary>
internal static class SendWarning
{
    public const string OnlyCopy = "the only copy is on this node, which reaches no other node with an event store";

    private const string Separator = "; ";

    /// <param name="refusal">Why some nodes may not run the event; null if none is known.</param>
    /// <returns>Null for no warning.</returns>
    public static string? Of(bool isOnlyCopy, string? refusal)
    {
        if (!isOnlyCopy)
        {
            return refusal;
        }

        // Earlier clients know a refusal by its end.
        return refusal is null ? OnlyCopy : OnlyCopy + Separator + refusal;
    }

    public static bool TellsOfOnlyCopy(string? warning) =>
        warning?.StartsWith(OnlyCopy, StringComparison.Ordinal) == true;

    /// <returns>The refusal that was passed to <see cref="Of"/>.</returns>
    public static string? RefusalIn(string? warning) =>
        warning == OnlyCopy ? null : warning?.Replace(OnlyCopy + Separator, "", StringComparison.Ordinal);
}
