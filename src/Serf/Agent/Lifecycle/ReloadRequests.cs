using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Agent.Lifecycle;

/// <summary>
/// The clients that wait for a reload. One reload answers all that asked before it began. A client that asks
/// later gets the next one, because the running one may have read the files before that client changed them.
/// </summary>
/// <param name="post">Runs an action on the node thread.</param>
internal sealed class ReloadRequests(AgentNotices notices, Action<Action<Instant>> post)
{
    private readonly Lock _gate = new();
    private List<Action<ReloadReply, Instant>> _waiting = [];
    private bool _isClosed;

    private static ReloadReply Rejection =>
        ReloadReply.Of(ReloadReply.Failed, ["the agent is shutting down"], []);

    /// <summary>Whether no client waits. A reload for SIGHUP may have answered them all.</summary>
    public bool IsEmpty
    {
        get
        {
            lock (_gate)
            {
                return _waiting.Count == 0;
            }
        }
    }

    /// <summary>Node thread.</summary>
    /// <param name="onCompleted">Called on the node thread, now or later.</param>
    public void Add(Action<ReloadReply, Instant> onCompleted, Instant now)
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                _waiting.Add(onCompleted);
                if (_waiting.Count == 1)
                {
                    notices.Post(new AgentNotice(AgentNoticeKind.Reload));
                }

                return;
            }
        }

        onCompleted(Rejection, now);
    }

    /// <summary>Main thread, before the files are read.</summary>
    /// <returns>Answers the clients that have asked so far. Call it on the node thread.</returns>
    public Action<ReloadReply, Instant> Take()
    {
        lock (_gate)
        {
            List<Action<ReloadReply, Instant>> taken = _waiting;
            _waiting = [];
            return (reply, now) => taken.ForEach(onCompleted => onCompleted(reply, now));
        }
    }

    /// <summary>Main thread: refuses all waiting and future requests.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
        }

        Action<ReloadReply, Instant> response = Take();
        post(now => response(Rejection, now));
    }
}
