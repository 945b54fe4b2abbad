using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The handlers of a <see cref="NodeFixture"/>, with their results. One handles the events named <c>h</c>. It fails at
/// first, and succeeds when it is repeated.
/// </summary>
internal sealed class NodeHandlers : ILocalHandlers
{
    private const string Command = "handle";

    private readonly IHostClock _clock;
    private readonly Action<Action> _later;

    /// <param name="later">Does work after the current call into the node.</param>
    public NodeHandlers(SerfNode node, IHostClock clock, Action<Action> later)
    {
        _clock = clock;
        _later = later;
        Results = new HandlerResultStore(node, clock, this, stored: null, gate: null);
    }

    public HandlerResultStore Results { get; }

    public bool IsEmpty => false;

    public void Deliver(UserEvent userEvent)
    {
        int count = CountOf(userEvent);
        Results.Delivered(userEvent, count);
        if (count > 0)
        {
            _later(() => Results.Ended(userEvent, ResultOf("exit status 1"), isRepeat: false));
        }
    }

    public void Describe(UserEvent userEvent, Action<EventHandling> found) =>
        _later(() => found(new EventHandling(CountOf(userEvent), userEvent.Name.Equals("q"u8) ? 1 : 0, IsPending: false)));

    public void HasHandler(EventId probe, Action<bool> found) => _later(() => found(true));

    public void Repeat(UserEvent userEvent, List<HandlerResult> failures, Admission? admission, Action missing) =>
        failures.ForEach(_ => _later(() => Results.Ended(userEvent, ResultOf(""), isRepeat: true)));

    public OutputHolder? HolderOf(EventId id) => null;

    private static int CountOf(UserEvent userEvent) => userEvent.Name.Equals("h"u8) ? 1 : 0;

    private HandlerResult ResultOf(string failure) =>
        new(Command, 1, failure, default, _clock.WallTime, [(byte)'x'], IsOver: true);
}
