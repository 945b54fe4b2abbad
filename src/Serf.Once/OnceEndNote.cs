using System;
using Serf.Cluster.History;
using Serf.Primitives.Text;

namespace Serf.Once;

/// <summary>
/// Writes and decodes the text of a note about the end of a command. All releases carry the exit status only there,
/// so the wording is a part of the protocol (<c>docs/protocol/once.md#runs</c>).
/// </summary>
internal static class OnceEndNote
{
    /// <summary>The detail for a client that has gone without reporting the end.</summary>
    public const string NoResult = "no result, because serf once was killed";

    private const string Ended = "ended";
    private const string Lost = "lost on ";
    private const string NotStarted = "could not start";

    /// <param name="detail">The exit status, or why the command has not started.</param>
    public static string Write(string node, bool hasStarted, string detail) =>
        $"{(hasStarted ? Ended : NotStarted)} on {node}: {detail}";

    /// <summary>Such a note may come days late, so no release reads it as the job's latest end.</summary>
    public static string WriteLoss(string node, string reason) => $"{Lost}{node}: {reason}";

    public static bool IsLoss(string text) => text.StartsWith(Lost, StringComparison.Ordinal);

    /// <returns>Null for a note about anything else.</returns>
    public static OnceEnd? Read(string key, string text, long wallTime)
    {
        if (text.Split(": ", 2) is not [{ } head, { } detail])
        {
            return null;
        }

        string failure = ShortText.Of(ByteText.ToBytes(detail));
        return head.Split(" on ", 2) switch
        {
            [Ended, { } node] => new(key, wallTime, node, FailureText.StatusOf(detail) == 0 ? "" : failure),
            [NotStarted, { } node] => new(key, wallTime, node, $"{NotStarted}: {failure}"),
            _ => null,
        };
    }
}
