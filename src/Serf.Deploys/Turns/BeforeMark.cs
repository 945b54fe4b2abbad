using Serf.Cluster;

namespace Serf.Deploys.Turns;

/// <summary>
/// Marks the node that runs a <c>-before</c> with a claim. The command may outlive its client, and the next deploy must
/// not begin a migration beside it.
/// </summary>
internal static class BeforeMark
{
    /// <returns>The claim of a node that runs this event; null unless it is such a command.</returns>
    public static TurnClaim? ClaimOf(UserEvent userEvent) => BeforeFilter.NameIn(userEvent) is { } name
        ? new(TurnKind.Command, name, userEvent.Id.ToString(), TurnStage.Active) { IsOfServer = true }
        : null;
}
