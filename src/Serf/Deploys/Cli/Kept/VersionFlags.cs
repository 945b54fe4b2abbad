using System;
using Serf.Cli;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Deploys.Cli.Rollouts;

namespace Serf.Deploys.Cli.Kept;

/// <summary>The flags that <c>serf deploy</c> and <c>serf rollback</c> share.</summary>
internal sealed class VersionFlags(FlagSet flags)
{
    /// <summary>The help text for these flags, without <c>-batch</c> and <c>-pause</c>.</summary>
    public const string Help = $"""
        {DryRun.Help}
          -expect=NUMBER            How many live nodes must succeed: a number or a
                                    percentage. Default: 100%.
          -expires=TIME             How long after signing a node may start its batch.
                                    Clocks must agree within this time. Default: 1m.
          -failures=NUMBER          Stop when more than this number or percentage of
                                    nodes have failed. Default: what -expect allows.
          -force                    Also run on nodes that have this version.
                                    Default: false.
          -format=text|json         Output format. Default: text.
        {SignFlag.AutomaticHelp}
        """;

    public RolloutFlags Rollout { get; } = new(flags, resumes: false);

    public SignFlag Sign { get; } = new(flags);

    public Flag<bool> IsDryRun { get; } = flags.AddBool("dry-run");

    public Flag<bool> IsForced { get; } = flags.AddBool("force");

    public Flag<string> Expect { get; } = flags.AddText("expect");

    public Flag<string> Format { get; } = flags.AddText("format", "text");

    /// <summary>How long after its signing a node may start the batch of a deploy.</summary>
    public Flag<TimeSpan> Expires { get; } = flags.AddDuration("expires", TimeSpan.FromMinutes(1));

    /// <exception cref="CommandException">The flags conflict.</exception>
    public void Check()
    {
        Rollout.Keep();
        _ = ExpectFlag.Parse(Expect);
        if (Expires.Value <= TimeSpan.Zero || Expires.Value > TimeSpan.FromDays(1))
        {
            throw new CommandException("-expires must be positive, and at most 24h.", isUsage: true);
        }
    }
}
