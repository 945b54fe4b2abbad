namespace Serf.Deploys.Rollouts;

/// <summary>What a kept rollout would do to one node.</summary>
/// <param name="From">The version that the node's tag shows; empty for none.</param>
/// <param name="Runs">False if the node would be skipped.</param>
internal sealed record VersionChange(string Node, string From, string To, bool Runs)
{
    public override string ToString()
    {
        string from = From.Length > 0 ? From : "no version";
        return Runs ? $"{Node}: {from} -> {To}" : $"{Node}: has {To} already";
    }
}
