using System;
using System.Collections.Generic;
using System.Diagnostics;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Formatting;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Deploys.Cli.Run;
using Serf.Deploys.Rollouts;
using Serf.Jobs.Cli;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>Sends one event for each batch.</summary>
/// <param name="request">Its target has the tag filters of the rollout.</param>
/// <param name="follow">The request for a batch's results, without the ID.</param>
internal sealed class EventBatches(
    CliContext context, RpcClient client, EventRequest request, FollowRunsRequest follow, SignFlag sign, bool isJson)
    : IBatchSender
{
    /// <summary>Bytes available for the name, payload and target within HashiCorp Serf's limit.</summary>
    public const int EventRoom = 470;

    // Agents that know the details of kept events do not count names toward the size of an event.
    private const int KeptNameRoom = 4000;

    // After this time, the nodes that have not begun a command are named.
    private static readonly TimeSpan _silence = TimeSpan.FromSeconds(5);

    // Those of the batches that are followed with a time limit, and so more than once.
    private readonly Dictionary<EventId, ResultPrinter> _printers = [];
    private List<string> _expected = [];
    private SentCommand? _command;

    public RolloutOptions Options
    {
        get
        {
            // Each batch repeats the tag filters, because a node that is down may come back with other tags.
            EventTarget filters = request.Target?.WithNodes([]) ?? new([], Tags.Empty);
            int payloadSize = request.Payload?.Length ?? 0;
            int room = EventRoom - RolloutMark.Size - sign.Size - request.Name.Length - filters.Bytes.Length
                - payloadSize + (filters.Details is { } details ? details.Size + KeptNameRoom : 0);
            return new(request.Name, filters, request.Payload, BatchSize: default)
            {
                // An event that leaves no room is sent only by an agent with a higher limit.
                NameRoom = room >= 0 ? room : room + Limits.UserEventSizeMax - Limits.OriginalEventSizeMax,
                HasBefore = Before.Length > 0,
                BatchTimeout = TimeSpan.FromTicks(follow.Timeout / TimeSpan.NanosecondsPerTick),
            };
        }
    }

    public SignFlag Sign => sign;

    /// <summary>The files of the event; null for none, and for those of a rollback, which the nodes have.</summary>
    public FileUpload? Upload { get; init; }

    /// <summary>Prints the live output; null for none.</summary>
    public OutputPrinter? Output { get; init; }

    /// <summary>Null unless the events are commands.</summary>
    public CommandSender? Commands { get; init; }

    /// <summary>The command of <c>-before</c>; empty for none.</summary>
    public string Before { get; init; } = "";

    public void Do(RolloutStep step, RolloutPlanner planner)
    {
        switch (step)
        {
            case SpreadStep spread:
                Spread(spread);
                break;
            case SendStep send:
                send.Id = IdIn(Publish(send.Target, send.Members));
                _expected = AliveIn(send.Members);
                break;
            case ReadStep read:
                Read(read, planner);
                break;
            case BeforeStep before:
                RunBefore(before);
                break;
            case ServiceCheckStep check:
                RunServiceCheck(check);
                break;
            default:
                throw new UnreachableException();
        }
    }

    /// <summary>Has the nodes fetch the files of the event, if it has any.</summary>
    /// <returns>The reports of the nodes that could not, except those that were down before.</returns>
    public List<KeyValuePair<string, EventReport>> Prepare(List<RpcMember> members)
    {
        if (request.Target?.Files is null)
        {
            return [];
        }

        SpreadStep spread = new(members);
        Spread(spread);
        return spread.Reports.Failures;
    }

    /// <summary>Sends one event for all members, and prints its results.</summary>
    /// <returns>The exit code.</returns>
    public int RunAll(List<RpcMember> members, Expectation expectation)
    {
        string id = Publish(request.Target!, members);
        ResultPrinter printer = new(context, isJson, isRetry: false, expectation)
        {
            Expected = AliveIn(members),
            Output = Output,
            Style = _command ?? ResultStyle.OfEvents,
        };
        return printer.Run(client, follow with { Id = id }, request.Name.ToString());
    }

    public void OnReturned(string node) => Output?.ExcuseLoss(node);

    public void AwaitStops(RolloutPlanner planner)
    {
        if (planner.FollowsRunning)
        {
            Output?.EndAll();
        }

        Commands?.AwaitStops(isJson, planner.TakeStopped);
    }

    // A command never becomes a job.
    public void ReportWaiting(RolloutPlanner planner, OutcomeVerdict verdict) => WaitingJobNotices.Report(
        context, client, Commands is null ? planner.Batches.ConvertAll(static id => id.ToString()) : [], verdict);

    public static EventId IdIn(string text) =>
        EventId.TryParse(text, out EventId id) ? id : throw new RpcClientException("invalid response body");

    private static List<string> AliveIn(List<RpcMember> members) =>
        members.FindAll(MemberSelection.IsAlive).ConvertAll(MemberSelection.NameOf);

    private void Spread(SpreadStep spread)
    {
        Prefetch.Run(context, client, Upload?.Manifest, request.Target!, follow, spread.Reports, Announce, Record);
        _command?.IsOver = true;

        void Record(string node, EventReport report) => _command?.Record(node, report);

        string Announce(EventTarget target)
        {
            string id = Publish(target, spread.Members);
            spread.Id = IdIn(id);
            return id;
        }
    }

    private void Read(ReadStep read, RolloutPlanner planner)
    {
        FollowRunsRequest asked = follow with { Id = read.Id.ToString() };
        if (!read.Waits)
        {
            asked = new(asked.Id, Follow: false, Retry: false, Timeout: 0, Limits.RunOutputSizeMax);
        }

        ResultPrinter printer = new(context, isJson, isRetry: false, Expectation.All)
        {
            Expected = _expected,
            Rollout = planner.Outcome,
            IsHeld = planner.IsHeld,
            ExpectsMoreOutput = () => planner.FollowsRunning,
            Output = Output,
            Style = _command ?? ResultStyle.OfEvents,
        };
        if (read.TimeLimit is { } limit)
        {
            asked.Timeout = limit.Ticks * TimeSpan.NanosecondsPerTick;
            _printers.TryAdd(read.Id, printer);
            printer = _printers[read.Id];
        }

        if (read.Purpose == ReadPurpose.Batch)
        {
            printer.Follow(client, asked, (node, report) => read.Take(node, report));
            return;
        }

        client.ReadReports(asked, (node, report) =>
        {
            if (read.Take(node, report))
            {
                printer.Print(node, report);
            }
        });
        if (read.Purpose == ReadPurpose.Check)
        {
            _command!.IsOver = true;
        }
    }

    // As a plain command it has no version, so its text sets the variables.
    private void RunBefore(BeforeStep before)
    {
        string text = $"export SERF_DEPLOY_NAME={ShellWord.Of(request.Name.ToString())} "
            + $"SERF_DEPLOY_VERSION={ShellWord.Of(request.Target!.Details!.Label)}; {Before}";
        context.Screen?.BeginBefore(MemberSelection.NameOf(before.Member));
        SentCommand command = Commands!.Send(
            request with { Name = RemoteCommand.EventName, Payload = ByteText.ToBytes(text), Target = before.Target },
            [before.Member]);
        before.Id = IdIn(command.Id);
        List<string> nodes = AliveIn([before.Member]);
        ResultPrinter printer = new(context, isJson, isRetry: false, Expectation.All)
        {
            Expected = nodes,
            Output = new OutputPrinter(context, isJson, false),
            Style = command,
        };
        printer.Follow(client, follow with { Id = command.Id }, (node, report) =>
        {
            if (nodes.Contains(node))
            {
                before.Report = report;
            }
        });
    }

    private void RunServiceCheck(ServiceCheckStep check)
    {
        EventRequest command =
            request with { Name = RemoteCommand.EventName, Payload = [.. CheckRequest.Text], Target = check.Target };
        try
        {
            RunQuietly(command, (node, report) =>
            {
                if (node == check.Node)
                {
                    check.Report = report;
                }
            });
        }
        catch (RpcClientException exception) when (!exception.IsAway && !client.IsInterrupted)
        {
            check.Report = EventReport.FailureOfCommand(FailureText.Refusal(exception.Message));
        }
    }

    // A check prints nothing and ends by itself, so a signal does not stop it.
    private void RunQuietly(EventRequest command, Action<string, EventReport> take)
    {
        string id = client.Publish(sign.Sign(command));
        TimeSpan timeout = TimeSpan.FromSeconds(command.Target!.Command!.TimeoutSeconds);
        FollowRunsRequest asked = new(
            id, Follow: true, Retry: false, (timeout + _silence).Ticks * TimeSpan.NanosecondsPerTick,
            Limits.RunBurstOutputSizeMax)
        {
            UnknownTimeout = _silence.Ticks * TimeSpan.NanosecondsPerTick,
        };
        client.ReadReports(asked, take);
    }

    // Each batch starts only after the previous one has finished, so there is nothing to coalesce.
    private string Publish(EventTarget target, List<RpcMember> members)
    {
        EventRequest sent = request with { Target = target, Coalesce = false };
        _command = Commands?.Send(sent, members);
        if (_command is not { } command)
        {
            return sign.Publish(client, sent with { IsAwaited = true }).Id;
        }

        DateTime end = DateTime.UtcNow.AddTicks(follow.UnknownTimeout / TimeSpan.NanosecondsPerTick);
        client.Remind(_silence, () => command.MentionSilent(context, AliveIn(members), end));
        return command.Id;
    }
}
