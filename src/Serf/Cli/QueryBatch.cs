using System;
using System.Collections.Generic;
using Serf.Agent;
using Serf.Primitives;
using Serf.Rpc;

namespace Serf.Cli;

/// <summary>Asks the nodes of one batch, and prints a line for each.</summary>
internal static class QueryBatch
{
    public static BatchResult Run(
        CliContext context, RpcClient client, QueryRequest request, SignFlag sign, bool isJson)
    {
        // The agent sends no record for a node that fails while its handler is running.
        SortedDictionary<string, (string Kind, string Text)> ends = new(StringComparer.Ordinal);
        foreach (ByteString node in request.FilterNodes)
        {
            ends[node.ToString()] = (RpcNames.Missing, "");
        }

        client.Call(RpcCommands.Query, sign.Sign(request));
        QueryEnd end = client.FollowQuery(record =>
        {
            string node = record.From.ToString();
            if (ends.TryGetValue(node, out (string Kind, string Text) last) && last.Kind != RpcNames.Response)
            {
                ends[node] = (record.Kind, ByteText.FromBytes(record.Payload).TrimEnd('\n'));
                context.Output.Write(record.Kind == RpcNames.Response ? Line(node, ends[node], isJson) : "");
            }
        });
        context.Error.Write(end == QueryEnd.Lost ? RpcClient.QueryLost : "");
        int succeededCount = 0;
        List<string> failed = [];
        foreach ((string node, (string Kind, string Text) result) in ends)
        {
            context.Output.Write(result.Kind == RpcNames.Response ? "" : Line(node, result, isJson));
            succeededCount += IsSuccess(result.Kind) ? 1 : 0;
            if (!IsSuccess(result.Kind) && result.Kind != RpcNames.NoHandler)
            {
                failed.Add(node);
            }
        }

        string? noHandler = succeededCount + failed.Count > 0
            ? null
            : VisibleText.Of($"no node has a handler for the query '{request.Name}'");
        return new BatchResult(succeededCount, failed, end != QueryEnd.Done, noHandler);
    }

    // The handler exited with 0.
    private static bool IsSuccess(string kind) =>
        kind is RpcNames.Response or RpcNames.NoOutput or RpcNames.TooLong;

    private static string Line(string node, (string Kind, string Text) end, bool isJson)
    {
        if (isJson)
        {
            using JsonBytes json = new();
            json.BeginObject().Text("node"u8, node).Text("kind"u8, end.Kind);
            json.Key("success"u8).Bool(IsSuccess(end.Kind));
            return json.Text("payload"u8, end.Text).EndObject().Take() + "\n";
        }

        string text = end.Kind switch
        {
            RpcNames.Response => "ok: " + end.Text,
            RpcNames.NoOutput => "ok",
            RpcNames.TooLong => "ok, but the answer is too long",
            RpcNames.NoHandler => "no handler for it",
            RpcNames.Failed => "failed: " + end.Text.Replace("\n", ": ", StringComparison.Ordinal),
            _ => "no answer",
        };
        text = VisibleText.Of(text, hasLines: true).Replace("\n", "\n    ", StringComparison.Ordinal);
        return $"{VisibleText.Of(node)}: {text}\n";
    }
}
