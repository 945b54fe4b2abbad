using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cli.Run;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Rollouts;

/// <summary>Sends one event for each batch.</summary>
/// <param name="newer">Null unless the events belong to a rollout.</param>
/// <param name="request">Its target has the tag filters of the rollout.</param>
/// <param name="follow">The request for a batch's results, without the ID.</param>
internal sealed class EventBatches(
    CliContext context, RpcClient client, NewerEvents? newer, EventRequest request, FollowRunsRequest follow,
    SignFlag sign, bool isJson)
    : IBatchSender
{
    /// <summary>Bytes available for the name, payload and target at the default event size limit.</summary>
    public const int EventRoom = 470;

    // After this time, the nodes that have not begun a command are named.
    private static readonly TimeSpan _silence = TimeSpan.FromSeconds(5);

    // Each batch repeats the tag filters, because a node that is down may come back with other tags.
    private readonly EventTarget _filters = request.Target?.WithNodes([]) ?? new([], Tags.Empty);
    private readonly Dictionary<string, string> _idOfNode = [];
    private readonly List<string> _batchIds = [];
    private readonly RolloutConflicts? _conflicts = newer is null ? null : new(newer);
    private HashSet<string> _watched = [];
    private string _id = "";
    private SentCommand? _command;

    public string Name => request.Name.ToString();

    public bool IsQuery => false;

    public int NameRoom => EventRoom - RolloutMark.Size
        - sign.Size - request.Name.Length - _filters.Bytes.Length
        - Math.Max(request.Payload?.Length ?? 0, Check?.PayloadSize ?? 0);

    public string? EntryNode => Check?.EntryNode;

    private List<string> Expected { get; set; } = [];

    /// <summary>The files of the event; null for none, and for those of a rollback, which the nodes have.</summary>
    public FileUpload? Upload { get; init; }

    /// <summary>Prints the live output; null for none.</summary>
    public OutputPrinter? Output { get; init; }

    /// <summary>Null unless the events are commands.</summary>
    public CommandSender? Commands { get; init; }

    /// <summary>Null unless nodes must be back and healthy after their commands.</summary>
    public BatchCheck? Check { get; init; }

    public bool HasChecks => Check is not null;

    public bool HasLostEntry => Check?.HasLostEntry == true;

    public RolloutHistory History => field ??= new(context, client, request, follow);

    public string? IdOf(string node) => _idOfNode.GetValueOrDefault(node);

    public void Resume(ulong number, ulong time) => _conflicts?.Resume(number, time);

    public bool TryAdopt(string node, EventId batch, EventReport report, EventOutcome outcome)
    {
        if (Check is not null)
        {
            return (!History.TimedOut.Contains(node) || BatchCheck.IsAway(report))
                && Check.TryAdopt(node, batch, History.IdentityBefore(node, batch), report, outcome);
        }

        bool counts = report is { IsSuccess: true, ReplacedBy: null };
        if (counts)
        {
            outcome.Add(node, report);
        }

        return counts;
    }

    public bool LacksOnlyCheck(string node) => Check?.LacksOnlyCheck(node) == true;

    public List<KeyValuePair<string, EventReport>> Prepare(List<RpcMember> members)
    {
        if (request.Target?.Files is null)
        {
            return [];
        }

        HashSet<string> names = [.. members.ConvertAll(static member => member.Name.ToString())];
        HashSet<string> alive = [.. members.FindAll(ClusterSelection.IsAlive).ConvertAll(static one => $"{one.Name}")];
        List<KeyValuePair<string, EventReport>> failed =
            Prefetch.Run(context, client, Upload?.Manifest, request.Target, follow, alive, Announce, Record);
        _command?.IsOver = true;
        return failed.FindAll(one => names.Contains(one.Key));

        void Record(string node, EventReport report) => _command?.Record(node, report);

        string Announce(EventTarget target)
        {
            string id = Publish(target, members);
            _conflicts?.RecordOwn(id);
            return id;
        }
    }

    public void Send(List<RpcMember> batch)
    {
        (batch, _id) = (Check?.Begin(batch) ?? batch, "");
        if (batch.Count == 0)
        {
            return;
        }

        // Each batch starts only after the previous one has finished, so there is nothing to coalesce.
        EventTarget target =
            _filters.ForBatch(batch.ConvertAll(static member => member.Name), _conflicts!.Rollout);
        _id = Publish(target, batch);
        _batchIds.Add(_id);
        batch.ForEach(member => _idOfNode[member.Name.ToString()] = _id);
        Expected = batch.FindAll(ClusterSelection.IsAlive).ConvertAll(static one => one.Name.ToString());
    }

    /// <summary>Sends one event for all members, and prints its results.</summary>
    /// <returns>The exit code.</returns>
    public int RunAll(List<RpcMember> members, Expectation expectation)
    {
        _id = Publish(request.Target!, members);
        ResultPrinter printer = new(context, isJson, isRetry: false, expectation)
        {
            Expected = members.FindAll(ClusterSelection.IsAlive).ConvertAll(static one => one.Name.ToString()),
            Output = Output,
            Style = _command ?? ResultStyle.OfEvents,
        };
        return printer.Run(client, follow with { Id = _id }, Name);
    }

    public void Follow(EventOutcome outcome)
    {
        try
        {
            if (_id.Length > 0)
            {
                FollowBatch(outcome);
            }
        }
        catch (RpcClientException exception) when (Check?.Survives(exception) == true)
        {
            // The check asks for the result again.
        }

        Check?.Await(outcome, HasConflict);
    }

    public void Refresh(List<string> nodes, bool waits, EventOutcome outcome)
    {
        HashSet<string> open = [.. nodes.FindAll(_idOfNode.ContainsKey)];
        if (waits && open.Count > 0)
        {
            string names = NameList.Of(nodes.FindAll(open.Contains));
            context.Error.Write(VisibleText.Of("Waiting for nodes of earlier batches to finish: " + names) + "\n");
        }

        ResultPrinter printer = PrinterFor(outcome);
        foreach (string id in new SortedSet<string>(open.Select(one => _idOfNode[one])))
        {
            FollowRunsRequest asked = waits ? follow : follow with { Follow = false, Timeout = 0 };
            client.ReadReports(asked with { Id = id }, (node, report) =>
            {
                if (report.IsFinal && open.Remove(node))
                {
                    Take(node, id, report, outcome);
                    printer.Print(node, report);
                    _conflicts?.RecordRun(node, report);
                }
            });
        }

        Check?.Await(outcome, HasConflict);
    }

    public void AwaitStops(EventOutcome outcome) => Commands?.AwaitStops(isJson, (node, report) =>
    {
        if (report.State == RunState.Ended && outcome.Reports.GetValueOrDefault(node) is { IsFinal: false }
            && (Check is null || !(report.IsSuccess || Check.Holds(node))))
        {
            outcome.Add(node, report);
        }
    });

    // A command never becomes a job.
    public void ReportKept(OutcomeVerdict verdict) =>
        KeptEvents.Report(context, client, Commands is null ? _batchIds : [], verdict);

    public void AwaitOlder(List<RpcMember> batch)
    {
        if (Commands is not null && _conflicts is not null)
        {
            TimeSpan timeout = TimeSpan.FromTicks(follow.Timeout / TimeSpan.NanosecondsPerTick);
            _conflicts.AwaitOlder(context, client, batch, timeout, Announce);
        }

        // A batch that does nothing. Without it, the older rollout could always be one batch ahead.
        void Announce(List<RpcMember> busy)
        {
            EventTarget target = EventTarget.Of([], []).With(request.Target!.Command!)
                .ForBatch(busy.ConvertAll(static member => member.Name), _conflicts.Rollout);
            SentCommand sent = Commands.Send(request with { Payload = [(byte)':'], Target = target }, busy);
            sent.IsOver = true;
            _conflicts.RecordOwn(sent.Id);
        }
    }

    public string? FindConflict(HashSet<string> nodes)
    {
        _watched = nodes;
        return _conflicts?.Find(client, nodes);
    }

    private bool HasConflict() => FindConflict(_watched) is not null;

    private void FollowBatch(EventOutcome outcome)
    {
        // The connection may end before the first report.
        if (EntryNode is { } entry && Expected.Contains(entry))
        {
            Take(entry, _id, new(RunState.Silent, []), outcome);
        }

        _conflicts?.RecordOwn(_id);
        PrinterFor(outcome).Follow(client, follow with { Id = _id }, (node, report) =>
        {
            _conflicts?.RecordRun(node, report);
            Take(node, _id, report, outcome);
        });
    }

    private void Take(string node, string id, EventReport report, EventOutcome outcome)
    {
        if (Check is null)
        {
            outcome.Add(node, report);
        }
        else
        {
            Check.Take(node, id, report, _command!.HasBegun(node), outcome);
        }
    }

    private ResultPrinter PrinterFor(EventOutcome outcome) =>
        new(context, isJson, isRetry: false, Expectation.All)
        {
            Expected = Expected,
            Rollout = outcome,
            IsHeld = Check is null ? null : Check.Holds,
            Output = Output,
            Style = _command ?? ResultStyle.OfEvents,
        };

    private string Publish(EventTarget target, List<RpcMember> members)
    {
        EventRequest sent = request with { Target = target, Coalesce = false };
        _command = Commands?.Send(sent, members);
        if (_command is { } command)
        {
            List<string> alive = members.FindAll(ClusterSelection.IsAlive).ConvertAll(static one => $"{one.Name}");
            DateTime end = DateTime.UtcNow.AddTicks(follow.UnknownTimeout / TimeSpan.NanosecondsPerTick);
            client.Remind(_silence, () => command.MentionSilent(context, alive, end));
        }

        return _command?.Id ?? client.Publish(sign.Sign(sent));
    }
}
