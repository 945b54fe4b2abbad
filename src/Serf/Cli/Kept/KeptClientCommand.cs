using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cli.Rollouts;
using Serf.Cli.Run;
using Serf.Cli.Signing;
using Serf.Cluster.Kept;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Kept;

/// <summary>A command that can roll out a kept version.</summary>
/// <param name="name">Of the command.</param>
internal abstract class KeptClientCommand(FlagSet flags, string name) : ClientCommand(flags)
{
    protected const string FirstDeployAdvice =
        "nothing is deployed. To deploy, run: serf deploy -file=deploy.sh NAME VERSION -- sh deploy.sh";

    // Null unless all output goes to a terminal.
    private LiveLine? _live;

    protected VerdictPrinter Verdicts { get; private set; } = null!;

    protected VersionFlags VersionFlags { get; } = new(flags);

    protected NextCommands Next => new(Flags, Words[..^Flags.Arguments.Length]);

    public override int Run(ReadOnlySpan<string> arguments, CliContext context)
    {
        if (context is { IsTerminal: true, IsErrorTerminal: true } && context.Environment("TERM") != "dumb")
        {
            _live = new LiveLine(context.Error);
            context = context with { Output = _live.Above(context.Output), Error = _live.Above(context.Error) };
        }

        Verdicts = new VerdictPrinter(context);
        int status = base.Run(arguments, context);
        Verdicts.Print();
        return status;
    }

    /// <exception cref="CommandException">The name is not kept.</exception>
    protected static KeptStatus FindName(List<KeptStatus> statuses, string name)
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

    /// <summary>Reads what the agent knows of the name.</summary>
    protected KeptRollout ReadKept(CliContext context, RpcClient client, ByteString keptName) =>
        new(context, client, VersionFlags.Sign, keptName) { Verdicts = Verdicts };

    /// <summary>A terminal gets the short view, except for a kept event, whose handlers have a line each.</summary>
    protected void ChooseView(CliContext context, KeptRollout kept)
    {
        bool isEvent = kept.Status?.Record is { IsDeploy: false };
        if (_live is not null && !isEvent && !IsJson(VersionFlags.Format) && !VersionFlags.IsDryRun.Value)
        {
            context.Screen = new RolloutScreen(context, _live);
        }
    }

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
            Next = Next,
            Timeout = timeout,
        };

    /// <param name="version">Null to undo the last deploy.</param>
    /// <returns>The exit code.</returns>
    protected int RollBack(CliContext context, string keptName, string? version, TimeSpan timeout)
    {
        VersionFlags.Check();
        RpcClient client = Join(context, "Error rolling back: ", timeout);
        KeptStatus status = FindName(client.Kept(), keptName);
        KeptRollout kept = ReadKept(context, client, status.Name);
        ChooseView(context, kept);
        VersionFlags.Sign.IsRequired = status.IsDeploy;
        using SigningKey? key = VersionFlags.IsDryRun.Value ? null : kept.OpenKey();
        return NewRollout(context, client, timeout).RollBack(kept, version, key);
    }
}
