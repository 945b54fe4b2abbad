using System;

namespace Serf.Simulation.Checkers;

/// <summary>
/// Checks how a node treats its application's answers to a query. One that is in time is sent, and no other. A
/// long one may be refused, because only members that run this program take it.
/// </summary>
internal sealed class AnswerChecker
{
    private bool _sent;

    /// <param name="tooLarge">The payload alone is as long as a packet may be.</param>
    /// <param name="late">The answer comes after the deadline.</param>
    /// <param name="mayFail">The system has no route for the answer. Or the node knows no member where it goes,
    /// and sends few of those.</param>
    /// <param name="refusal">The node's reason; null for an answer that was sent.</param>
    /// <returns>The reason it is wrong, or null.</returns>
    public string? Observe(bool tooLarge, bool late, bool mayFail, string? refusal)
    {
        if (tooLarge && refusal?.StartsWith("response exceeds limit", StringComparison.Ordinal) == true)
        {
            return null;
        }

        string expected = _sent ? "response already sent"
            : late ? "response is past the deadline"
            : "";
        _sent |= refusal is null;
        bool right = expected.Length == 0
            ? refusal is null
                || (mayFail && refusal.StartsWith("failed to send the response", StringComparison.Ordinal))
            : refusal?.StartsWith(expected, StringComparison.Ordinal) == true;
        return right ? null : $"to an answer the node said '{refusal}' instead of '{expected}'";
    }
}
