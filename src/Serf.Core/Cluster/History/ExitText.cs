using System;
using System.Globalization;

namespace Serf.Cluster.History;

/// <summary>
/// The failure of a process that has exited by itself. Stored results and members of all releases carry the status
/// only in this text, so its wording is a part of the protocol.
/// </summary>
internal static class ExitText
{
    private const string Prefix = "exit status ";

    public static string Of(int status) => $"{Prefix}{status}";

    /// <param name="failure">That of a run; empty for success.</param>
    /// <returns>Null if the run has ended in another way, for example by a signal, or has not begun.</returns>
    public static int? StatusOf(string failure)
    {
        if (failure.Length == 0)
        {
            return 0;
        }

        return failure.StartsWith(Prefix, StringComparison.Ordinal)
            && int.TryParse(
                failure.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out int code)
            ? code
            : null;
    }
}
