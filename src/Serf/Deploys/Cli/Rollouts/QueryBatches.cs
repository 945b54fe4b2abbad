using System;
using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Signing;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Deploys.Rollouts;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>Sends one query for each batch, and prints a line for each node.</summary>
internal sealed class QueryBatches(
    CliContext context, RpcClient client, QueryRequest request, SignFlag sign, bool isJson)
    : IBatchSender
{
    // In place of a record's kind: the node was not asked.
    private const string Down = "down";

    // Bytes available for the name, payload and node names at the default query size limit.
    private const int QueryRoom = 780;

    private readonly SortedDictionary<string, (string Kind, string Text)> _ends = new(StringComparer.Ordinal);

    private bool _isSent;

    public RolloutOptions Options => new(request.Name, new([], Tags.Empty), request.Payload, BatchSize: default)
    {
        IsQuery = true,
        NameRoom = QueryRoom - sign.Size - request.Name.Length - (request.Payload?.Length ?? 0),
    };

    public void Do(RolloutStep step, RolloutPlanner planner)
    {
        if (step is SendStep send)
        {
            Send(send.Members);
        }
        else
        {
            Follow((ReadStep)step, planner);
        }
    }

    /// <summary>What the end of a query on one node means for the result.</summary>
    private static EventReport ReportOf(string kind) => kind switch
    {
        // The handler exited with 0.
        RpcNames.Response or RpcNames.NoOutput or RpcNames.TooLong => new(RunState.Ended, []),
        RpcNames.Failed => new(RunState.Ended, [new("", 1, kind, default, 0, [], IsOver: true)]),
        RpcNames.NoHandler => new(RunState.NoHandler, []),
        Down => new(RunState.Down, []),
        _ => new(RunState.Silent, []),
    };

    private void Send(List<RpcMember> batch)
    {
        // The agent sends no record for a node that fails while its handler is running.
        _ends.Clear();
        List<ByteString> names = batch.FindAll(ClusterSelection.IsAlive).ConvertAll(static one => one.Name);
        batch.ForEach(one => _ends[$"{one.Name}"] = (names.Contains(one.Name) ? RpcNames.Missing : Down, ""));
        _isSent = names.Count > 0;
        if (_isSent)
        {
            sign.Send(client, request with { FilterNodes = names, Batch = true });
            client.EndRecordsWithin(TimeSpan.FromTicks(request.Timeout / TimeSpan.NanosecondsPerTick));
        }
    }

    private void Follow(ReadStep read, RolloutPlanner planner)
    {
        QueryEnd end = !_isSent ? QueryEnd.Done : client.FollowQuery(record =>
        {
            string node = record.From.ToString();
            if (record.Kind == RpcNames.Overtaken)
            {
                planner.RecordNewerQuery(node, ByteText.FromBytes(record.Payload));
            }
            else if (_ends.TryGetValue(node, out (string Kind, string) old) && old.Kind != RpcNames.Response)
            {
                _ends[node] = (record.Kind, ByteText.FromBytes(record.Payload).TrimEnd('\n'));
                context.Output.Write(record.Kind == RpcNames.Response ? Line(node, _ends[node]) : "");
            }
        });
        foreach ((string node, (string Kind, string Text) result) in _ends)
        {
            context.Output.Write(result.Kind == RpcNames.Response ? "" : Line(node, result));
            _ = read.Take(node, ReportOf(result.Kind));
        }

        if (end != QueryEnd.Done)
        {
            throw new RpcClientException("the agent was lost before the query was over", true);
        }
    }

    private string Line(string node, (string Kind, string Text) end)
    {
        if (isJson)
        {
            using JsonWriter json = new();
            json.BeginObject().Text("node"u8, node).Text("kind"u8, end.Kind);
            json.Key("success"u8).Bool(ReportOf(end.Kind).IsSuccess);
            return json.Text("payload"u8, end.Text).EndObject().Take() + "\n";
        }

        string text = end.Kind switch
        {
            RpcNames.Response => "ok: " + end.Text,
            RpcNames.NoOutput => "ok",
            RpcNames.TooLong => "ok, but the answer is too long",
            RpcNames.NoHandler => "no handler for it",
            RpcNames.Failed => "failed: " + end.Text.Replace("\n", ": ", StringComparison.Ordinal),
            Down => Down,
            _ => "no answer",
        };
        text = VisibleText.Of(text, hasLines: true).Replace("\n", "\n    ", StringComparison.Ordinal);
        return $"{VisibleText.Of(node)}: {text}\n";
    }
}
