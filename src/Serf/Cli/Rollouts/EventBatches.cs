using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Files;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Rollouts;

/// <summary>Sends one event for each batch.</summary>
/// <param name="request">Its target has the tag filters of the rollout.</param>
/// <param name="follow">The request for a batch's results, without the ID.</param>
internal sealed class EventBatches(
    CliContext context, RpcClient client, NewerEvents newer, EventRequest request, FollowRunsRequest follow,
    SignFlag sign, bool isJson)
    : IBatchSender
{
    // Bytes available for the name, payload and target at the default event size limit.
    private const int EventRoom = 470;

    // Each batch repeats the tag filters, because a node that is down may come back with other tags.
    private readonly EventTarget _filters = new([], request.Target?.WireTags ?? Tags.Empty);
    private readonly Dictionary<string, string> _idOfNode = [];
    private string _id = "";
    private string? _disorder;

    public string Name => request.Name.ToString();

    public bool IsQuery => false;

    public int NameRoom =>
        EventRoom - sign.Size - request.Name.Length - (request.Payload?.Length ?? 0) - _filters.Bytes.Length;

    private List<string> Expected { get; set; } = [];

    /// <summary>The files of the event; null for none.</summary>
    public FileUpload? Upload { get; init; }

    public List<KeyValuePair<string, EventReport>> Prepare(List<RpcMember> members)
    {
        if (Upload is null)
        {
            return [];
        }

        HashSet<string> names = [.. members.ConvertAll(static member => member.Name.ToString())];
        List<KeyValuePair<string, EventReport>> reports =
            [.. Prefetch.Run(context, client, Upload, request.Target!, follow, Publish)];
        return reports.FindAll(one => names.Contains(one.Key) && Prefetch.HasFailed(one.Value));

        string Publish(EventTarget target)
        {
            string id = client.Publish(sign.Sign(request with { Target = target, Coalesce = false }));
            newer.RecordOwn(id);
            return id;
        }
    }

    public void Send(List<RpcMember> batch)
    {
        // Each batch starts only after the previous one has finished, so there is nothing to coalesce.
        EventTarget target = new(batch.ConvertAll(static member => member.Name), _filters.WireTags);
        _id = client.Publish(sign.Sign(request with { Target = target, Coalesce = false }));
        batch.ForEach(member => _idOfNode[member.Name.ToString()] = _id);
        Expected = batch.FindAll(ClusterSelection.IsAlive).ConvertAll(static one => one.Name.ToString());
    }

    public void Follow(EventOutcome outcome)
    {
        newer.RecordOwn(_id);
        PrinterFor(outcome).Follow(client, follow with { Id = _id }, (node, report) =>
        {
            RecordOrder(node, report);
            outcome.Add(node, report);
        });
    }

    public void Refresh(List<string> nodes, bool waits, EventOutcome outcome)
    {
        HashSet<string> open = [.. nodes.FindAll(_idOfNode.ContainsKey)];
        ResultPrinter printer = PrinterFor(outcome);
        foreach (string id in new SortedSet<string>(new List<string>(open).ConvertAll(one => _idOfNode[one])))
        {
            FollowRunsRequest asked = waits ? follow : follow with { Follow = false, Timeout = 0 };
            client.ReadReports(asked with { Id = id }, (node, report) =>
            {
                if (report.IsFinal && open.Remove(node))
                {
                    outcome.Add(node, report);
                    printer.Print(node, report);
                    RecordOrder(node, report);
                }
            });
        }
    }

    public string? FindConflict(HashSet<string> nodes)
    {
        if (!newer.TryTake(out List<HistoryEntry> events))
        {
            return $"cannot tell whether a newer '{Name}' event was sent";
        }

        foreach (HistoryEntry other in events)
        {
            (bool overlaps, bool isNewer) = (false, newer.IsNewer(other));
            client.ReadReports(new FollowRunsRequest { Id = other.Id.ToString() }, (node, report) =>
                overlaps |= nodes.Contains(node) && MayRun(report) && (isNewer || RunsLate(report)));
            if (overlaps && (isNewer || _disorder is null))
            {
                string sender = other.SenderName.Length > 0 ? $" from {other.SenderName}" : "";
                return $"stopped by a {(isNewer ? "newer" : "delayed")} '{Name}' event{sender} ({other.Id})";
            }
        }

        return _disorder;
    }

    private ResultPrinter PrinterFor(EventOutcome outcome) =>
        new(context, isJson, isRetry: false, Expectation.All) { Expected = Expected, Rollout = outcome };

    // A batch is not coalesced, so the node cannot know that its order matters.
    private void RecordOrder(string node, EventReport report) =>
        _disorder ??= report.OutOfOrderWith is { } other
            ? $"{node} ran it out of order with another '{Name}' event ({other})"
            : null;

    private static bool RunsLate(EventReport report) =>
        report.OutOfOrderWith is not null || report.State is RunState.Waiting or RunState.Unknown;

    // An event that its signature does not allow changes nothing.
    private static bool MayRun(EventReport report) => report.IsCounted && !(report.Results.Count > 0
        && report.LastResults.TrueForAll(
            static result => result.Failure.StartsWith(SignatureGate.Rejected, StringComparison.Ordinal)));
}
