using System;
using System.Collections.Generic;
using Serf.Agent.Signing;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Deploys.Kept;
using Serf.Primitives.Text;

namespace Serf.Setup.Node;

/// <summary>
/// Names the kept versions that the removal of a key makes invalid. They never prevent a removal: a stolen key must go
/// at once, and a node that catches up has nobody to ask.
/// </summary>
internal static class KeptSigners
{
    /// <returns>Empty if no agent runs, or it is too old to keep anything.</returns>
    public static List<KeptStatus> Read(RpcClient? agent)
    {
        try
        {
            return agent?.Kept() ?? [];
        }
        catch (RpcClientException exception) when (!exception.IsAway)
        {
            return [];
        }
    }

    /// <summary>For a record whose signature the agent has verified.</summary>
    public static bool HasSigned(Signer signer, UserEvent record) =>
        record.Signature is { } signature && signer.Key.Span.StartsWith(signature.KeyHint);

    /// <param name="lost">The rights that are about to be taken away.</param>
    /// <param name="isDryRun">The keys stay listed, so their versions can still be signed by somebody else.</param>
    public static void Warn(List<KeptStatus> statuses, List<SignerListing> lost, bool isDryRun, CliContext context)
    {
        foreach (KeptStatus status in statuses)
        {
            if (status.Versions is [{ } kept, ..] && lost.Find(
                listing => listing.IsForCommands == status.IsDeploy && HasSigned(listing.Signer, kept.Record))
                is { } author)
            {
                string version = $"{ShellWord.Of(status.Name.ToString())} {ShellWord.Of(kept.Label)}";
                string advice = isDryRun
                    ? $"Before the removal, run 'serf deploy {version}', which signs it with your key"
                    : "Repeat its whole command, with its files, and sign that with a key that stays";
                context.Error.Write(VisibleText.Of(
                    $"Warning: {author.Signer.Name} has signed {version}, and new nodes refuse it without that key. "
                    + advice) + "\n");
            }

            if (status.Versions is [{ } current, { } before, ..] && lost.Find(
                listing => listing.IsForCommands == status.IsDeploy && HasSigned(listing.Signer, before.Record))
                is { } earlier && isDryRun)
            {
                string name = ShellWord.Of(status.Name.ToString());
                context.Error.Write(VisibleText.Of(
                    $"Warning: {earlier.Signer.Name} has signed {name} {before.Label}, and a rollback needs that key. "
                    + $"'serf deploy {name} {ShellWord.Of(current.Label)}' signs it with yours") + "\n");
            }
        }
    }
}
