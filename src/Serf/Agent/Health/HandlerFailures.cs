using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Deploys;
using Serf.Host;
using Serf.Primitives;

namespace Serf.Agent.Health;

/// <summary>
/// The recent failures of handlers for what no store keeps: member events, queries, and the user events of a node
/// without a store. One counts for ten minutes, or until the same command has succeeded for the same name and payload.
/// Any thread.
/// </summary>
internal sealed class HandlerFailures
{
    // The oldest give way. Those that stay keep the alarm up.
    private const int CountMax = 32;

    // Long enough for any monitor to see it.
    private static readonly TimeSpan _lifetime = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private readonly List<Failure> _failures = [];
    private volatile bool _hasFailures;

    /// <summary>A handler has run for an event for the last time. Jobs have the alarms of their queues.</summary>
    /// <param name="reason">Null for a success.</param>
    public void Record(SerfEvent cause, string command, string? reason)
    {
        // Nearly all runs end here.
        if (reason is null && !_hasFailures)
        {
            return;
        }

        Record(cause, command, reason, MonotonicClock.Now);
    }

    /// <inheritdoc cref="Record(SerfEvent, string, string?)"/>
    public void Record(SerfEvent cause, string command, string? reason, Instant now)
    {
        // Something newer has made the event pointless. No program has run, and no retry could end the alarm.
        if (reason == FailureText.LaterRollout || FailureText.KindOf(reason) == FailureKind.Replaced)
        {
            return;
        }

        (string name, byte[]? payload) = cause switch
        {
            UserEvent user => ($"{user.Name}", user.Payload),
            QueryEvent query => ($"{query.Name}", query.Payload),
            _ => (cause.Kind.Label(), null),
        };
        lock (_gate)
        {
            _failures.RemoveAll(old => old.EndsAt <= now
                || (old.Command == command && old.Fault.Name == name && old.Payload.AsSpan().SequenceEqual(payload)));
            if (reason is not null && !IsOfRollout(cause))
            {
                string id = (cause as UserEvent)?.Id.ToString() ?? "";
                _failures.Insert(0, new(new(Alarm.HandlerFailed, name, reason, id), command, payload, now + _lifetime));
            }

            if (_failures.Count > CountMax)
            {
                _failures.RemoveAt(CountMax);
            }

            _hasFailures = _failures.Count > 0;
        }
    }

    /// <summary>Adds the last failure of each name, the newest first.</summary>
    public void AddTo(List<NodeFault> faults, Instant now)
    {
        lock (_gate)
        {
            foreach (Failure failure in _failures)
            {
                NodeFault fault = failure.Fault;
                if (now < failure.EndsAt && !faults.Exists(one => one.Kind == fault.Kind && one.Name == fault.Name))
                {
                    faults.Add(fault);
                }
            }
        }
    }

    // A rollout and a kept version have alarms of their own, which say what ends them.
    private static bool IsOfRollout(SerfEvent cause) =>
        cause is UserEvent user && (user.Rollout != default || user.Keep is not null);

    private sealed class Failure(NodeFault fault, string command, byte[]? payload, Instant endsAt)
    {
        public NodeFault Fault => fault;

        public string Command => command;

        public byte[]? Payload => payload;

        public Instant EndsAt => endsAt;
    }
}
