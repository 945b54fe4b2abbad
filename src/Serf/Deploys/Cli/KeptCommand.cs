using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster.Health;
using Serf.Cluster.Members;
using Serf.Deploys.Alarms;
using Serf.Deploys.Cli.Kept;
using Serf.Deploys.Cli.Run;
using Serf.Deploys.Formats;
using Serf.Deploys.Kept;
using Serf.Deploys.Rollouts;
using Serf.Deploys.Rollouts.Verdicts;
using Serf.Deploys.Turns;
using Serf.Formats.Json;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli;

/// <summary><c>serf kept</c>: shows which node has which version of the kept names, or deletes one.</summary>
internal sealed class KeptCommand(FlagSet flags) : ClientCommand(flags)
{
    private static readonly TimeSpan _joinTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _deleteTimeout = TimeSpan.FromMinutes(5);

    private readonly Flag<bool> _delete = flags.AddBool("delete");
    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly SignFlag _sign = new(flags);

    public override string Help => $$"""
        Usage: serf kept [options] [NAME]

          Lists the deploys and kept events, and the nodes that lack the kept version.
          With NAME, it lists the last five versions. Exits with 0 only if all selected
          live nodes have the kept version, and a new node could get it. To go back to
          an earlier version, use "serf rollback".

        Options:

          -delete                   Stop keeping NAME, and remove its tag from all
                                    nodes. Runs nothing. Default: false.
          -format=text|json         Output format. Default: text.
        {{SignFlag.AutomaticHelp}}
        {{ConnectionHelp}}

        Examples:

          See which nodes have which version:
            $ serf kept

          See who has deployed which version of app, and when:
            $ serf kept app
        """;

    protected override string FirstArgument => "the name";

    protected override int Run(CliContext context)
    {
        bool isJson = IsJson(_format);
        string? name = ReadName();
        RpcClient client = SharedClient(context, "Error reading kept events: ");
        ClusterSelection.AwaitJoin(context, client, _delete.Value ? _deleteTimeout : _joinTimeout, PollInterval);
        List<KeptStatus> statuses = client.Kept();
        AlarmReport report = new([], []);
        if (!_delete.Value && !statuses.TrueForAll(IsSettled))
        {
            (statuses, TurnReport turns) = ReadTurns(client, statuses);
            report = client.Alarms() with { Turns = turns };
        }

        // A first deploy that has changed no node is not listed, but its alarm ends with the deletion.
        if (_delete.Value && statuses.Find(one => one.Attempt is not null && $"{one.Name}" == name) is { } attempted)
        {
            return Delete(context, client, attempted);
        }

        statuses.RemoveAll(static one => one.IsDeleted);
        if (name is not null)
        {
            statuses = [KeptNames.Find(statuses, name)];
        }

        if (_delete.Value)
        {
            return Delete(context, client, statuses[0]);
        }

        return Show(context, statuses, report, name, isJson);
    }

    /// <param name="name">Null for all names.</param>
    /// <returns>The exit code.</returns>
    private int Show(CliContext context, List<KeptStatus> statuses, AlarmReport report, string? name, bool isJson)
    {
        List<TurnClaim> claims = report.Turns.Claims.FindAll(one => name is null || one.IsFor(statuses[0].Name));
        List<KeptStatus> shown = context.IsTerminal && !isJson ? statuses.ConvertAll(KeptList.WithStop) : statuses;
        context.Output.Write(TextOf(shown, claims, isJson, hasName: name is not null));

        // Scripts take any text on stderr for a warning.
        if (statuses.Count == 0 && !isJson && context.IsErrorTerminal)
        {
            Hint.Write(context, KeptNames.FirstDeployAdvice);
        }

        if (name is not null && !isJson && statuses[0].HoldersText is { } holders)
        {
            context.Error.Write(VisibleText.Of(holders) + "\n");
        }

        foreach (TurnClaim claim in claims)
        {
            context.Error.Write(VisibleText.Of(claim.Description) + "\n");
        }

        foreach (string line in statuses.SelectMany(status => KeptList.LinesOf(status, report)))
        {
            context.Error.Write(VisibleText.Of(line) + "\n");
        }

        NextCommands next = new(Flags, Words[..^Flags.Arguments.Length]);
        foreach (KeptStatus status in statuses)
        {
            if (new KeptAftermath(status, next).Stranded() is { } text)
            {
                context.Error.Write($"Warning: {text}\n");
            }
        }

        return statuses.TrueForAll(static one => one.IsHealthy) ? 0 : 1;
    }

    // Such a name has no claim and no alarm, since a rollout raises the serial before it waits. To ask all members
    // takes long if one is silent.
    private static bool IsSettled(KeptStatus status) =>
        status.IsDeleted ? status.Attempt is null : status.IsUniform && status.Serial <= status.Versions[0].Serial;

    private static (List<KeptStatus> After, TurnReport Turns) ReadTurns(RpcClient client, List<KeptStatus> before)
    {
        TurnSurvey survey = client.Turns();
        List<string> agents = client.MembersOfCluster()
            .FindAll(static member => MemberSelection.IsAlive(member) && !EmbeddedTag.IsIn(member.Tags))
            .ConvertAll(MemberSelection.NameOf);
        List<KeptStatus> after = before.Exists(static one => one.IsUnfinished) ? client.Kept() : before;
        return (after, TurnReport.Of(survey, agents, before, after));
    }

    private static string TextOf(List<KeptStatus> statuses, List<TurnClaim> claims, bool isJson, bool hasName)
    {
        if (isJson)
        {
            return KeptJson.Write(new JsonWriter(isIndented: true), statuses, claims) + "\n";
        }

        // Of a first rollout that release 1.19 has stored, no version is known.
        return hasName && statuses[0].History.Count > 0
            ? KeptList.OfVersions(statuses[0], DateTimeOffset.UtcNow.ToUnixTimeMilliseconds())
            : KeptList.OfNames(statuses);
    }

    private string? ReadName()
    {
        if (Flags.Arguments.Length > 1)
        {
            throw Misuse("Only one name may be specified.");
        }

        if (_delete.Value && Flags.Arguments.IsEmpty)
        {
            throw Misuse("A name must be specified.");
        }

        return Flags.Arguments is [{ } name] ? name : null;
    }

    private int Delete(CliContext context, RpcClient client, KeptStatus status)
    {
        Failure = "Error deleting kept event: ";
        client.OmitsOverdue = true;
        KeptRollout kept = new(context, client, _sign, status.Name);
        _sign.IsRequired = status.IsDeploy;
        using SigningKey? key = kept.OpenKey();
        using Interrupt interrupt = new(client.Interrupt, onAnySignal: true);
        long nanoseconds = _deleteTimeout.Ticks * TimeSpan.NanosecondsPerTick;
        kept.Delete(new("", Follow: true, Retry: false, nanoseconds, ResultPrinter.OutputSizeMax));
        if (IsJson(_format))
        {
            using JsonWriter json = new(isIndented: true);
            context.Output.Write(json.BeginObject().Text("deleted"u8, status.Name.Span).EndObject() + "\n");
        }

        return 0;
    }
}
