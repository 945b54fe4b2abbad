using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Turns;

/// <summary>
/// Marks the command of <c>-before</c> with its deploy's name, in a filter that every node matches. The command may
/// outlive its client, and the next deploy must not begin a migration beside it.
/// </summary>
internal static class BeforeMark
{
    private static ReadOnlySpan<byte> Prefix => "serf-before."u8;

    public static KeyValuePair<ByteString, ByteString> Of(ByteString name) =>
        new(new([.. Prefix, .. name.Span]), ByteString.FromText(".*"));

    /// <returns>The claim of a node that runs this event; null unless it is such a command.</returns>
    public static TurnClaim? ClaimOf(UserEvent userEvent)
    {
        if (userEvent is not { Role: EventRole.Command, Target.Filters: [{ } mark] }
            || !mark.Key.Span.StartsWith(Prefix))
        {
            return null;
        }

        ByteString name = ByteString.Copy(mark.Key.Span[Prefix.Length..]);
        return new(TurnKind.Command, name, userEvent.Id.ToString(), TurnStage.Active) { IsOfServer = true };
    }
}
