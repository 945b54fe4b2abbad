using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Queries;

/// <summary>
/// The queries that one client sends as the batches of a rollout, and the nodes that other rollouts of the
/// same name have asked since (<c>docs/protocol/cluster.md#query-rollouts</c>).
/// </summary>
internal sealed class QueryRollout
{
    /// <summary>Nodes of other rollouts that a rollout of a query learns of during one batch.</summary>
    private const int OvertakenNodeCountMax = 4096;

    private readonly SortedDictionary<ByteString, ByteString> _overtaken = [];
    private ByteString _name;
    private ulong _firstTime = ulong.MaxValue;
    private (ulong Time, uint Id) _last;

    /// <summary>The nodes since the last call, each with the sender of the other batch.</summary>
    public List<KeyValuePair<ByteString, ByteString>> TakeOvertaken()
    {
        List<KeyValuePair<ByteString, ByteString>> nodes = [.. _overtaken];
        _overtaken.Clear();
        return nodes;
    }

    /// <summary>This rollout sends a batch.</summary>
    internal void RecordOwn(in QueryMessage query)
    {
        (_name, _last) = (ByteString.Copy(NameOf(query)), (query.LamportTime, query.Id));
        _firstTime = ulong.Min(_firstTime, query.LamportTime);
    }

    /// <summary>A batch of any rollout has arrived, whichever nodes it is for.</summary>
    internal void HandleQuery(in QueryMessage query)
    {
        if (query.LamportTime < _firstTime || (query.LamportTime, query.Id) == _last
            || !_name.Equals(NameOf(query)))
        {
            return;
        }

        ByteString sender = ByteString.Copy(ForcedLeaves.Shortened(query.SourceNode));
        foreach (ByteString node in QueryFilter.NodesOf(query.Filters))
        {
            if (_overtaken.Count < OvertakenNodeCountMax && node.Length <= Limits.NameSizeMax)
            {
                _overtaken[node] = sender;
            }
        }
    }

    private static ReadOnlySpan<byte> NameOf(in QueryMessage query) =>
        Signature.IndexIn(query.Name) is >= 0 and int end ? query.Name[..end] : query.Name;
}
