using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Channels;

namespace Serf.Native.Front;

/// <summary>
/// Makes one reply for each member of a query. A reason waits for the end, because an answer may still follow. Any
/// thread.
/// </summary>
internal sealed class ReplyCollector
{
    private readonly Channel<QueryReply> _replies = Channel.CreateUnbounded<QueryReply>();
    private readonly HashSet<string> _answered = [];
    private readonly SortedDictionary<string, QueryReply> _silent = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();

    public ChannelReader<QueryReply> Replies => _replies.Reader;

    public void Add(QueryReply reply)
    {
        lock (_lock)
        {
            if (_answered.Contains(reply.Member))
            {
                return;
            }

            if (reply.Outcome == QueryOutcome.Answered)
            {
                _answered.Add(reply.Member);
                _silent.Remove(reply.Member);
                _replies.Writer.TryWrite(reply);
            }
            else if (!_silent.TryGetValue(reply.Member, out QueryReply? old) || old.Outcome == QueryOutcome.Missing)
            {
                _silent[reply.Member] = reply;
            }
        }
    }

    public void End(Exception? error)
    {
        lock (_lock)
        {
            if (error is null)
            {
                foreach (QueryReply reply in _silent.Values)
                {
                    _replies.Writer.TryWrite(reply);
                }
            }

            _replies.Writer.TryComplete(error);
        }
    }
}
