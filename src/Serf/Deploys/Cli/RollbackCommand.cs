using System;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Cli.Signing;
using Serf.Deploys.Cli.Kept;
using Serf.Deploys.Kept;

namespace Serf.Deploys.Cli;

/// <summary><c>serf rollback</c>: undoes the last deploy, or goes back to a remembered version.</summary>
internal sealed class RollbackCommand(FlagSet flags) : KeptClientCommand(flags, "rollback")
{
    private readonly Flag<string> _wait = flags.AddOptionalText("wait");

    public override string Help => $$"""
        Usage: serf rollback [options] NAME [VERSION]

          Rolls out an earlier version of a deploy or a kept event, with that version's
          files, command and check. Without VERSION, it undoes the last deploy: after a
          failed one it restores the kept version, and after a successful one the
          version before. A second rollback changes nothing. If the last deploy has
          changed no node, VERSION is required. A node that was sick before does not
          stop the rollback, but makes it exit with 1. In a script, use
          "serf deploy -auto-rollback" instead.

        Options:

          -batch=NUMBER             Run on at most this many nodes at a time: a number
                                    or a percentage. Default: that of the version.
          -pause=TIME               Wait this long between batches.
                                    Default: that of the version.
        {{VersionFlags.Help}}
          -wait=TIME                Wait up to this long for each batch of a kept event.
                                    Default: 5m.
        {{ConnectionHelp}}

        Examples:

          Undo the last deploy:
            $ serf rollback app

          See what going back to v2 would do:
            $ serf rollback -dry-run app v2
        """;

    protected override string FirstArgument => "the name";

    protected override int Run(CliContext context)
    {
        _ = IsJson(VersionFlags.Format);
        return Flags.Arguments switch
        {
            [] => throw Misuse("A name must be specified."),
            [{ } name] => RollBack(context, name, version: null, TimeoutOf(_wait)),
            [{ } name, { } version] => RollBack(context, name, version, TimeoutOf(_wait)),
            _ => throw Misuse("Only a name and a version may be specified."),
        };
    }

    /// <param name="version">Null to undo the last deploy.</param>
    /// <returns>The exit code.</returns>
    private int RollBack(CliContext context, string keptName, string? version, TimeSpan timeout)
    {
        VersionFlags.Check();
        RpcClient client = Join(context, "Error rolling back: ", timeout);
        KeptStatus status = KeptNames.Find(client.Kept(), keptName);
        KeptRollout kept = ReadKept(context, client, status.Name);
        ChooseView(context, kept);
        VersionFlags.Sign.IsRequired = status.IsDeploy;
        using SigningKey? key = VersionFlags.IsDryRun.Value ? null : kept.OpenKey();
        return NewRollout(context, client, timeout).RollBack(kept, version, key);
    }
}
