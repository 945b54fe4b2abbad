using System;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Serf.Primitives;

/// <summary>
/// Assertions that stay enabled in the shipped binary. A failure ends the process, because a node with
/// inconsistent state must not gossip. Never used on untrusted input.
/// </summary>
internal static class Invariant
{
    public static void Holds(
        [DoesNotReturnIf(false)] bool condition,
        [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        if (!condition)
        {
            Fail(text);
        }
    }

    [DoesNotReturn]
    private static void Fail(string text) => throw new InvariantException(text);
}

/// <summary>An invariant was violated. Nothing catches it: the process stops.</summary>
internal sealed class InvariantException(string text) : Exception("Invariant violated: " + text);

/// <summary>
/// An operator error or a system failure, with the message to show. Peers never cause this exception.
/// </summary>
internal sealed class SerfException(string text) : Exception(text)
{
    /// <summary>
    /// Where the operator can correct the error, if the message is the original's fixed text and does not say
    /// so; otherwise null.
    /// </summary>
    public string? Hint { get; init; }

    /// <summary>The input has a word that does not exist, so a hint may suggest a similar one.</summary>
    public bool IsUnknownWord { get; init; }

    /// <summary>The key of the setting that caused the error; empty if no setting did.</summary>
    public string Setting { get; init; } = "";
}
