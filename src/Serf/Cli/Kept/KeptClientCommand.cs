using System;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Cli.Signing;
using Serf.Cluster.Kept;

namespace Serf.Cli.Kept;

/// <summary>A command that can roll out a kept version.</summary>
/// <param name="name">Of the command.</param>
internal abstract class KeptClientCommand(FlagSet flags, string name) : ClientCommand(flags)
{
    protected VersionFlags VersionFlags { get; } = new(flags);

    /// <summary>Connects, and waits until the agent has joined its cluster.</summary>
    protected RpcClient Join(CliContext context, string failure, TimeSpan timeout)
    {
        RpcClient client = SharedClient(context, failure);
        ClusterSelection.AwaitJoin(context, client, timeout, PollInterval);
        return client;
    }

    /// <inheritdoc cref="VersionRollout.Timeout"/>
    protected VersionRollout NewRollout(CliContext context, RpcClient client, TimeSpan timeout) =>
        new(context, client, VersionFlags, [name, .. Words])
        {
            Connect = () => Connect(context, Failure),
            IsJson = IsJson(VersionFlags.Format),
            Timeout = timeout,
        };

    /// <param name="version">Null to undo the last deploy.</param>
    /// <returns>The exit code.</returns>
    protected int RollBack(CliContext context, string keptName, string? version, TimeSpan timeout)
    {
        VersionFlags.Check();
        RpcClient client = Join(context, "Error rolling back: ", timeout);
        KeptStatus status = VersionChoice.Find(client.Kept(), keptName);
        KeptRollout kept = new(context, client, VersionFlags.Sign, status.Name);
        VersionFlags.Sign.IsRequired = status.IsDeploy;
        using SigningKey? key = VersionFlags.IsDryRun.Value ? null : kept.OpenKey();
        return new Rollback(context, VersionFlags, NewRollout(context, client, timeout)).Run(kept, version, key);
    }
}
