using System.Collections.Generic;
using Serf.Deploys.Kept;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Rollouts.Verdicts;

/// <summary>Tells the user what a rollback has left behind, and the commands that mend it.</summary>
/// <param name="status">Null for a new name.</param>
internal sealed class KeptAftermath(KeptStatus? status, INextCommands next)
{
    /// <returns>The nodes that a rollback has left out, and what to do; null if there are none.</returns>
    public string? Stranded()
    {
        if (status is not { Stranded: [_, ..] nodes, Versions: [{ } kept, ..], Undone: { } undone })
        {
            return null;
        }

        List<string> flags = [];
        foreach ((ByteString tag, ByteString filter) in undone.Target!.Filters)
        {
            flags.Add(next.TagFlag(tag.ToString(), filter.ToString()));
        }

        // Without any flag, the kept filter would stay.
        if (flags.Count == 0 && kept.Record.Target?.Filters is [{ } first, ..])
        {
            flags.Add(next.TagFlag(first.Key.ToString(), "^.*$"));
        }

        return VisibleText.Of(
            $"the rollback of {status.Name} has left out {NameList.Of(nodes)}, for which {kept.Label} was not deployed"
            + $"\nTo install {kept.Label} there too: {next.Deploy($"{string.Join(' ', flags)} {ArgumentsOf(kept)}")}"
            + $"\nTo leave what is installed there: {next.Deploy(ArgumentsOf(kept))}",
            hasLines: true);
    }

    private string ArgumentsOf(RememberedVersion version) =>
        $"{next.Quote(status!.Name.ToString())} {next.Quote(status.NameOf(version))}";
}
