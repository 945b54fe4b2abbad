using System;
using System.Collections.Generic;
using System.Globalization;
using System.Threading.Tasks;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Native.Client;

/// <summary>Turns the records of one query into replies, on the connection's thread.</summary>
internal sealed class AgentQuery
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly HashSet<ByteString> _unanswered = new(ByteString.Comparer);
    private readonly HashSet<ByteString> _reported = new(ByteString.Comparer);
    private readonly Action<QueryReply> _reply;
    private readonly bool _isEndedByAgent;
    private int _askedCount = int.MaxValue;

    /// <param name="members">For the members that the agent does not report as missing.</param>
    /// <param name="isEndedByAgent">False for HashiCorp Serf, which always waits for the deadline.</param>
    public AgentQuery(
        QueryParameters query, IReadOnlyList<RpcMember> members, bool isEndedByAgent, Action<QueryReply> reply)
    {
        (_isEndedByAgent, _reply) = (isEndedByAgent, reply);
        if (!QuerySelection.TryCreate(query, out QuerySelection? selection, out string? error))
        {
            throw new ArgumentException(error);
        }

        foreach (RpcMember member in members)
        {
            if (member.Status is "alive" or "leaving" && selection.Selects(member.Name, member.Tags))
            {
                _unanswered.Add(member.Name);
            }
        }

        if (!isEndedByAgent && _unanswered.Count == 0)
        {
            _ended.SetResult();
        }
    }

    public Task Ended => _ended.Task;

    /// <inheritdoc cref="RecordReader"/>
    public bool Take(byte[] body)
    {
        QueryRecord record = AgentConnection.Read<QueryRecord>(body);
        if (record.Kind == RpcNames.Asked && int.TryParse(record.Payload, CultureInfo.InvariantCulture, out int count))
        {
            _askedCount = count;
        }
        else if (!record.From.IsEmpty && OutcomeOf(record.Kind) is { } outcome)
        {
            _reported.Add(record.From);
            _unanswered.Remove(record.From);
            _reply(new QueryReply(record.From.ToString(), outcome, record.Payload));
        }

        if (record.Kind != RpcNames.Done && (_isEndedByAgent || _unanswered.Count > 0))
        {
            return true;
        }

        // HashiCorp Serf names no silent members, and any agent may drop records.
        foreach (ByteString name in _reported.Count < _askedCount ? _unanswered : [])
        {
            _reply(new QueryReply(name.ToString(), QueryOutcome.Missing, default));
        }

        _ended.TrySetResult();
        return false;
    }

    private static QueryOutcome? OutcomeOf(string kind) => kind switch
    {
        RpcNames.Response => QueryOutcome.Answered,
        RpcNames.NoHandler => QueryOutcome.NoHandler,
        RpcNames.NoOutput => QueryOutcome.NoOutput,
        RpcNames.Failed => QueryOutcome.Failed,
        RpcNames.TooLong => QueryOutcome.TooLong,
        RpcNames.Missing => QueryOutcome.Missing,
        _ => null,
    };
}
