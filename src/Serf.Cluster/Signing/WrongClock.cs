using System;
using System.Collections.Generic;
using Serf.Primitives.Text;

namespace Serf.Cluster.Signing;

/// <summary>Tells a sender that its new signature is valid by no node's clock.</summary>
internal static class WrongClock
{
    public const string Prefix = "the signer's clock ";
    public const string Advice = "Correct the wrong one";

    /// <param name="clocks">The times of the nodes, in milliseconds since 1970.</param>
    /// <returns>The reason; null if the signature is valid at one of the times, or if there is none.</returns>
    public static string? Of(Signature signature, IEnumerable<long> clocks)
    {
        Validity validity = Validity.Of(signature);
        long? nearest = null;
        foreach (long clock in clocks)
        {
            if (!validity.IsEarlyAt(clock) && clock <= validity.Until)
            {
                return null;
            }

            long offset = signature.SignedAt - clock;
            nearest = nearest is { } other && Math.Abs(other) <= Math.Abs(offset) ? other : offset;
        }

        return nearest is { } lead ? $"{Prefix}seems {Describe(lead)} those of the nodes. {Advice}" : null;
    }

    /// <summary>The same for an event that has expired by another clock when it is sent.</summary>
    /// <param name="lead">Milliseconds that the agent's clock is ahead of that one.</param>
    public static string OfExpiry(long lead) =>
        $"it has expired there, because the agent's clock seems {Describe(lead)} theirs. {Advice}";

    /// <param name="offset">Milliseconds that one clock is ahead of another.</param>
    /// <returns>Such as "1h0m0s behind".</returns>
    public static string Describe(long offset)
    {
        // A duration ends at 292 years.
        TimeSpan time = TimeSpan.FromSeconds(Math.Round(Math.Abs(offset) / 1000.0));
        string text = time.Days >= 2 ? $"{time.Days} days" : GoDuration.ToText(time);
        return $"{text} {(offset > 0 ? "ahead of" : "behind")}";
    }
}
