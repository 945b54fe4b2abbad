using Serf.Deploys.Rollouts.Verdicts;

namespace Serf.Deploys.Tests.Rollouts;

/// <summary>The commands of a verdict, for a client that has named no agent and no key.</summary>
/// <param name="expect">The value of its <c>-expect</c>; null for none.</param>
internal sealed class ExampleCommands(string? expect) : INextCommands
{
    public string Quote(string word) => word;

    public string TagFlag(string tag, string filter) => $"-tag={filter}";

    public string Deploy(string arguments) => $"serf deploy {arguments}";

    public string Rollback(string arguments) => $"serf rollback {arguments}";

    public string SameRollback(string arguments) => Rollback(expect is null ? arguments : $"-expect={expect} {arguments}");

    public string Kept(string name) => $"serf kept {name}";

    public string History(string id) => "serf history";
}
