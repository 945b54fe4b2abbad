using System;
using Serf.Cluster.Handlers;
using Serf.Primitives;

namespace Serf.Jobs.Rpc;

/// <summary>
/// The form of <c>work</c> with which a client handles events
/// (<c>docs/protocol/rpc.md#event-handlers-of-applications</c>).
/// </summary>
internal sealed partial class WorkSession
{
    private string? AddApplication(WorkStream work, WorkRequest request, HandlerOptions options)
    {
        string events = request.Events;
        if (events != "user" && !events.StartsWith("user:", StringComparison.Ordinal))
        {
            return "the events must be user or user:NAME";
        }

        // A client without it would rely on the agent's retries and timeout, which no longer apply.
        if (request.Version < WorkRequest.Version2)
        {
            return "a handler of events needs Version 2: upgrade the client";
        }

        ByteString name = ByteString.FromText(events[Math.Min(events.Length, "user:".Length)..]);
        if (name.Length > byte.MaxValue || Array.Exists(events.ToCharArray(), char.IsControl))
        {
            return "the name of the events must have at most 255 bytes, and no control characters";
        }

        if (!request.Name.IsEmpty || request.Concurrency > 1 || request.Confirms)
        {
            return "a handler of events has no queue, concurrency or confirmations";
        }

        if (string.IsNullOrEmpty(request.Handler) || request.Instance == 0)
        {
            return "a handler of events needs a name and an instance";
        }

        return agent.Applications is { } applications
            ? RefusalOfOptions(request) ?? applications.Add(work, new("user", name), options, request)
            : "the agent has no event store";
    }
}
