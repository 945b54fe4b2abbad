using System;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Serf.Primitives;

/// <summary>
/// Checks of our own reasoning, on in the shipped binary. A failure ends the process: a node that has
/// lost track of itself must not gossip. Never used on bytes just received.
/// </summary>
public static class Invariant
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

/// <summary>An invariant did not hold. Nothing catches it: the process stops.</summary>
public sealed class InvariantException(string text) : Exception("Invariant violated: " + text);

/// <summary>
/// A mistake of the operator or a refusal of the system, with the text to show. Peers never cause one.
/// </summary>
public sealed class SerfException(string text) : Exception(text)
{
    /// <summary>
    /// Tells the operator where to correct the mistake, if the message has the original's fixed text and does
    /// not say it; else null.
    /// </summary>
    public string? Hint { get; init; }

    /// <summary>The key of the setting that is at fault; empty if it is none.</summary>
    public string Setting { get; init; } = "";
}
