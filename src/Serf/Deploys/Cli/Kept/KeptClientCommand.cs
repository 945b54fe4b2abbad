using System;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Deploys.Cli.Rollouts;
using Serf.Deploys.Cli.Run;
using Serf.Primitives;

namespace Serf.Deploys.Cli.Kept;

/// <summary>A command that can roll out a kept version.</summary>
/// <param name="name">Of the command.</param>
internal abstract class KeptClientCommand(FlagSet flags, string name) : ClientCommand(flags)
{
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
}
