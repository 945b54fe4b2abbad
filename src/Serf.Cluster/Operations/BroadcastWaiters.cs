using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Operations;

/// <summary>Calls of the host that wait until a message is sent. All of them have the same timeout.</summary>
internal sealed class BroadcastWaiters(NodeContext node, string timeoutError) : NodePart(node)
{
    // The first call is the oldest, and so the first to time out.
    private readonly List<Call> _calls = [];

    public override Instant Deadline => _calls.Count > 0 ? _calls[0].Deadline : Instant.Never;

    /// <returns>The call, for <see cref="End"/>.</returns>
    public Call Add(CallCompleted onCompleted, Instant now)
    {
        Call call = new(onCompleted, now + Node.Options.BroadcastTimeout);
        _calls.Add(call);
        return call;
    }

    /// <summary>Nothing happens if the call has timed out.</summary>
    /// <param name="isSent">False if the message was dropped.</param>
    public void End(Call call, bool isSent)
    {
        if (_calls.Remove(call))
        {
            Node.Complete(call.OnCompleted, isSent ? null : timeoutError);
        }
    }

    /// <summary>Ends all calls, for example because the node is shut down.</summary>
    public void EndAll(bool isSent)
    {
        while (_calls.Count > 0)
        {
            End(_calls[0], isSent);
        }
    }

    public override void Advance(Instant now)
    {
        while (Deadline <= now)
        {
            End(_calls[0], isSent: false);
        }
    }

    internal sealed record Call(CallCompleted OnCompleted, Instant Deadline);
}
