using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Deploys.Kept;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Kept;

/// <summary>Finds the kept name that the user has typed.</summary>
internal static class KeptNames
{
    public const string FirstDeployAdvice =
        "nothing is deployed. To deploy, run: serf deploy -file=deploy.sh NAME VERSION -- sh deploy.sh";

    /// <exception cref="CommandException">The name is not kept.</exception>
    public static KeptStatus Find(List<KeptStatus> statuses, string name)
    {
        statuses = statuses.FindAll(static one => !one.IsDeleted);
        List<string> names = statuses.ConvertAll(static one => one.Name.ToString());
        return statuses.Find(one => one.Name.ToString() == name)
            ?? throw new CommandException(VisibleText.Of($"Error: '{name}' is not kept{Hint.Meant(name, names)}"))
            {
                NextStep = names.Count == 0
                    ? FirstDeployAdvice
                    : VisibleText.Of($"'serf kept' lists these names: {NameList.Of(names)}"),
            };
    }
}
