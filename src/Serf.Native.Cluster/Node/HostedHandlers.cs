using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Hosts;
using Serf.Jobs;
using Serf.Native.Front;
using Serf.Primitives;

namespace Serf.Native.Node;

/// <summary>
/// Delivers events to the feed, and passes the ends of its handlers to the result store. A subscription is no
/// handler, because the node does not learn what its reader does. Node thread only.
/// </summary>
internal sealed class HostedHandlers : ILocalHandlers
{
    private readonly ClusterFeed _feed;
    private readonly INodePlatform _host;

    // Events in a burst usually share their name and sender.
    private (ByteString Bytes, string Text) _lastName = (default, "");
    private (ByteString Bytes, string Text) _lastSender = (default, "");

    public HostedHandlers(SerfNode node, ClusterFeed feed, INodePlatform host)
    {
        (_feed, _host) = (feed, host);
        Results = new HandlerResultStore(node, host, this, stored: null, gate: null);
    }

    public HandlerResultStore Results { get; }

    public bool IsEmpty
    {
        get
        {
            foreach (EventQueue queue in _feed.Queues)
            {
                if (queue.Label is not null)
                {
                    return false;
                }
            }

            return true;
        }
    }

    /// <summary>The events that the handlers receive.</summary>
    public List<EventFilter> Filters() =>
    [
        .. _feed.Interests.HandledNames.Select(static name => new EventFilter("user", ByteString.FromText(name))),
    ];

    /// <inheritdoc cref="NodeHost.PassToHandlers" path="/returns"/>
    public (int RunCount, bool WasMerging) Deliver(UserEvent userEvent)
    {
        if (!Reaches(userEvent))
        {
            return Record(userEvent, runCount: 0);
        }

        return userEvent.Files is null
            ? Record(userEvent, _feed.Deliver(EventOf(userEvent), Recorder(userEvent, attempt: 1)))
            : FailForFiles(userEvent);
    }

    void ILocalHandlers.Describe(UserEvent userEvent, Action<EventHandling> found)
    {
        List<string> names = HandlersOf(userEvent).ConvertAll(static handler => handler.ResultName);
        found(new EventHandling(names.Count, JobCount: 0, IsPending: false) { Applications = names });
    }

    void ILocalHandlers.HasHandler(EventId probe, Action<bool> found) => found(
        Filters().Exists(filter => HandlerProbe.Matches(filter, probe))
        || _feed.Interests.QueryNames.Any(name => HandlerProbe.For(ByteString.FromText(name), isQuery: true) == probe));

    void ILocalHandlers.Repeat(UserEvent userEvent, List<HandlerResult> failures, Admission? admission, Action missing)
    {
        List<EventQueue> handlers = userEvent.Files is null ? HandlersOf(userEvent) : [];
        foreach (HandlerResult failure in failures)
        {
            if (handlers.Find(one => RunResults.NameOf(one.ResultName) == failure.Command) is { } handler)
            {
                handler.Add(EventOf(userEvent), Recorder(userEvent, failure.Attempt + 1));
            }
            else
            {
                missing();
            }
        }
    }

    OutputHolder? ILocalHandlers.HolderOf(EventId id) => null;

    // A delayed job is only for workers, and an embedded node has none.
    private static bool Reaches(UserEvent userEvent) => !userEvent.IsDelayed
        && userEvent is { Delivery: DeliveryKind.Handlers or DeliveryKind.Prefetch, IsKeptRecord: false };

    private static string TextOf(ByteString bytes, ref (ByteString Bytes, string Text) last) =>
        (last = last.Bytes == bytes ? last : (bytes, bytes.ToString())).Text;

    private ClusterEvent EventOf(UserEvent userEvent) => new(
        TextOf(userEvent.Name, ref _lastName),
        userEvent.Payload,
        userEvent.Sender.IsEmpty ? null : TextOf(userEvent.Sender, ref _lastSender),
        IsGap: false);

    private List<EventQueue> HandlersOf(UserEvent userEvent)
    {
        string name = userEvent.Name.ToString();
        return Reaches(userEvent)
            ? [.. _feed.Queues.ToArray().Where(queue => queue.Label is not null && queue.Takes(name))]
            : [];
    }

    private (int RunCount, bool WasMerging) Record(UserEvent userEvent, int runCount) =>
        (runCount, !Results.Delivered(userEvent, runCount));

    // A handler must not run without the files of its event.
    private (int RunCount, bool WasMerging) FailForFiles(UserEvent userEvent)
    {
        bool hasHandler = HandlersOf(userEvent).Count > 0;
        (int, bool) delivery = Record(userEvent, hasHandler ? 1 : 0);
        if (hasHandler)
        {
            HandlerResult failure = new(
                "embedded node", 1, "an embedded node cannot receive files", default, _host.WallTime, [], IsOver: true);
            Results.Ended(userEvent, failure, isRepeat: false);
        }

        return delivery;
    }

    private Action<HandlerRun> Recorder(UserEvent userEvent, int attempt) => run => _host.Post(_ =>
    {
        HandlerResult result = new(
            RunResults.NameOf(run.Handler.ResultName), attempt, RunResults.NameOf(run.Failure ?? ""), run.Duration,
            _host.WallTime, [], IsOver: true)
        {
            IsOwnFailure = run.Failure is not null,
        };
        Results.Ended(userEvent, result, isRepeat: attempt > 1);
    });
}
