using Serf.Host;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Server;

namespace Serf.Agent.Api.Rpc;

/// <summary>
/// Passes log lines from any thread to the session of a monitor on the node thread. If the node thread is so
/// busy that its inbox is full, the monitor loses lines.
/// </summary>
internal sealed class LogFollower(RpcSession session, NodeMailbox mailbox)
{
    private bool _isStopped;

    public void Accept(LogLevel level, string line) => mailbox.PostAtOnce(
        _ =>
        {
            if (!_isStopped)
            {
                session.DeliverLog(level, line);
            }
        },
        isLossy: true);

    /// <summary>Node thread: passes no more lines to the session.</summary>
    public void Stop() => _isStopped = true;
}
