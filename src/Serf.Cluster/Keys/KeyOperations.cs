using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Keys;

/// <summary>
/// Makes all nodes change or list their keys (<c>docs/protocol/cluster.md#key-operations</c>).
/// </summary>
internal sealed class KeyOperations(NodeContext node, IMemberView members, QuerySender queries)
{
    /// <param name="key">Empty for a list.</param>
    /// <param name="report">Receives the answers. It is final when the call completes.</param>
    public void Begin(
        KeyOperation operation, ReadOnlySpan<byte> key, KeyReport report, CallCompleted onCompleted, Instant now)
    {
        if (node.Swim.Options.Encryption is { IsPartial: true })
        {
            onCompleted(InternalQueries.PlaintextRejection, 0, now);
            return;
        }

        // A request for a list carries an empty key, not nil.
        KeyRequest request = new() { Key = key.IsEmpty ? new byte[1].AsSpan(0, 0) : key };
        QueryParameters parameters = new()
        {
            Name = ByteString.FromText(QueryName(operation)),
            Payload = node.Encode(request).ToArray(),
        };
        if (queries.Begin(parameters, new Tally(node, members, report, onCompleted), now) is { } rejection)
        {
            onCompleted(rejection.Text, 0, now);
            return;
        }

        report.NodeCount = node.Swim.AliveCount;
    }

    private static string QueryName(KeyOperation operation) => operation switch
    {
        KeyOperation.Install => "_serf_install-key",
        KeyOperation.Use => "_serf_use-key",
        KeyOperation.Remove => "_serf_remove-key",
        _ => "_serf_list-keys",
    };

    /// <summary>Adds up the answers.</summary>
    private sealed class Tally(NodeContext node, IMemberView members, KeyReport report, CallCompleted onCompleted)
        : IQuerySink
    {
        public void Answered(ByteString name, byte[]? payload)
        {
            // The report is about members, so the answer of any other node would distort it.
            if (members.Find(name.Span) is null)
            {
                return;
            }

            report.ResponseCount++;
            if (payload is not [(byte)SerfMessageType.KeyResponse, ..])
            {
                string kind = payload is null or [] ? "none" : $"{payload[0]}";
                Fail(name, "Invalid key query response type: " + kind);
                return;
            }

            if (WireCodec.Read(payload.AsSpan(1), out KeyResponse response) != ReadStatus.Ok)
            {
                Fail(name, "Failed to decode key query response: not a key response");
                return;
            }

            if (response.Result)
            {
                report.Succeeded.Add(members.Find(name.Span)!.Name);
            }
            else
            {
                report.ErrorCount++;
            }

            if (!response.Result || !response.Message.IsEmpty)
            {
                report.Messages[name] = ByteString.Copy(response.Message);
            }

            report.Returned.UnionWith(response.Returned ?? []);
            List<string> keys = [];
            foreach (ByteString key in response.Keys ?? [])
            {
                keys.Add(key.ToString());
                report.Count(keys[^1], 1);
            }

            if (keys.Count > 0)
            {
                report.Holders[members.Find(name.Span)!.Name] = keys;
            }
        }

        public void Ended()
        {
            string? error = null;
            if (report.ErrorCount != 0)
            {
                error = $"{report.ErrorCount}/{report.NodeCount} nodes reported failure";
            }
            else if (report.ResponseCount < report.NodeCount)
            {
                error = $"{report.ResponseCount}/{report.NodeCount} nodes reported success";
            }

            node.Complete(onCompleted, error);
        }

        private void Fail(ByteString name, string reason)
        {
            report.ErrorCount++;
            report.Messages[name] = ByteString.FromText(reason);
        }
    }
}
