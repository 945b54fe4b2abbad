using System;

namespace Serf.Cluster.Rpc;

/// <summary>The warning in the reply to an event that was sent.</summary>
internal static class SendWarning
{
    public const string OnlyCopy = "the only copy is on this node, which reaches no other node with an event store";

    /// <summary>The beginning of the warning that a job with a key has created its queue.</summary>
    public const string NewQueue = "the job has created the queue ";

    private const string Separator = "; ";

    /// <param name="refusal">Why some nodes may not run the event; null if none is known.</param>
    /// <param name="ofDelay">The warning in the receipt of a delayed job; null for none.</param>
    /// <returns>Null for no warning.</returns>
    public static string? Of(bool isOnlyCopy, string? refusal, string? ofDelay = null)
    {
        // Clients know a refusal by its end.
        return Join(Join(isOnlyCopy ? OnlyCopy : null, ofDelay), refusal);
    }

    public static bool TellsOfOnlyCopy(string? warning) =>
        warning?.StartsWith(OnlyCopy, StringComparison.Ordinal) == true;

    /// <returns>The texts that were passed to <see cref="Of"/>; null for none.</returns>
    public static string? WithoutOnlyCopy(string? warning) =>
        warning == OnlyCopy ? null : warning?.Replace(OnlyCopy + Separator, "", StringComparison.Ordinal);

    public static string? Join(string? first, string? second) =>
        first is null || second is null ? first ?? second : first + Separator + second;
}
