using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Kept;
using Serf.Primitives.Text;

namespace Serf.Cli.Kept;

/// <summary>Rolls out a remembered version (<c>docs/commands.md#rollback</c>).</summary>
internal sealed class Rollback(CliContext context, VersionFlags flags, VersionRollout rollout)
{
    /// <param name="kept">Its name is kept.</param>
    /// <param name="name">Of the version; null to undo the last deploy.</param>
    /// <param name="key">Null if nothing is signed.</param>
    /// <returns>The exit code.</returns>
    public int Run(KeptRollout kept, string? name, SigningKey? key)
    {
        KeptStatus status = kept.Status!;
        VersionChoice choice = new(status);
        if ((name is null ? choice.BeforeLastDeploy() : choice.Named(name)) is not { } version)
        {
            Print($"{status.Name} is already rolled back to {status.Versions[0].Label}, so nothing changes. "
                + "To go further back, name a version");
            return 0;
        }

        WantedVersion wanted = choice.Prepare(version, kept.WithKeptFilters(EventTarget.Of([], [])), flags, key);
        Print($"Rolling {status.Name} back to {status.NameOf(version)}");
        return rollout.Run(kept, wanted with { Details = wanted.Details with { IsRollback = true } });
    }

    private void Print(string text) => context.Error.Write(VisibleText.Of(text) + "\n");
}
