using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Order;

/// <summary>
/// Judges the order of one machine's scripts. It keeps a single list of the runs that are due, as the original does:
/// by the arrival of their events, and for each event as the handlers are configured.
/// </summary>
internal sealed class OrderChecker(Machine machine)
{
    private static readonly TimeSpan _holdMax = TimeSpan.FromSeconds(30);

    private readonly List<Run> _due = [];

    // The commands that have had a long run, and have not been idle since.
    private readonly HashSet<string> _late = [];
    private Run? _idle;

    public int DueCount => _due.Count;

    /// <summary>A restart now would interrupt no stored event, whose retry may wait while others run.</summary>
    public bool RunsNoStoredEvent => _due is [{ StartedAt: not null, IsStored: false }, ..];

    public bool HasStoredEvents => _due.Exists(static run => run.IsStored);

    private bool IsSerial => machine.Concurrency == 1;

    private bool IsByKind => machine.Concurrency is null;

    private Instant Now => machine.Cluster.World.Now;

    public void OnArrival(SerfEvent serfEvent)
    {
        List<Run> runs = [];
        foreach ((string filter, string command) in Rules())
        {
            // Overlapping filters run a command once for a stored event.
            if (Matches(filter, serfEvent) && !runs.Exists(run => run.IsStored && run.Command == command))
            {
                runs.Add(new Run(serfEvent, command));
            }
        }

        _due.AddRange(runs);
    }

    /// <returns>Null, or why the run must not start.</returns>
    public string? OnStart(string command, SerfEvent serfEvent)
    {
        if (_due.Find(one => one.Command == command && one.IsFor(serfEvent)) is not { StartedAt: null } run)
        {
            return $"{command} runs for {serfEvent}, which is not due";
        }

        run.StartedAt = Now;
        machine.Cluster.See("late script passed", !IsSerial && MemberRunsAhead(run).Any());
        return FindHolder(run) is { } holder ? $"{run} overtakes {holder}" : null;
    }

    public void OnEnd(string command)
    {
        NoteLateRuns();
        _due.RemoveAll(run => run.Command == command && run.StartedAt is not null);
        if (!_due.Exists(run => run.Command == command && run.Event is MemberEvent))
        {
            _late.Remove(command);
        }
    }

    /// <summary>The agent has ended. The next one runs only what the store has.</summary>
    public void OnStop()
    {
        _due.RemoveAll(static run => !run.IsStored);
        _late.Clear();
        _idle = null;
    }

    /// <returns>Null, or a run that has had no reason to wait, both now and at the last call.</returns>
    public string? FindNeedlessWait()
    {
        Run? before = _idle;
        HashSet<string> busy = [.. _due.Where(static run => run.StartedAt is not null).Select(static run => run.Command)];
        List<Run> free =
            [.. _due.DistinctBy(static run => (run.Command, run.Event.GetType())).Where(run => !busy.Contains(run.Command))];
        List<Run> held = IsSerial ? [] : free.FindAll(run => FindHolder(run) is not null);
        machine.Cluster.See("member script held", held.Exists(static run => run.Event is MemberEvent));
        machine.Cluster.See("user script held", held.Exists(static run => run.Event is UserEvent));
        _idle = busy.Count < machine.ProcessCountMax ? free.Find(run => FindHolder(run) is null) : null;
        return _idle is not null && _idle == before ? $"on {machine}, {_idle} waits for nothing" : null;
    }

    private static bool Matches(string filter, SerfEvent serfEvent) => filter == "*" || serfEvent switch
    {
        UserEvent user => filter == "user" || filter == $"user:{user.Name}",
        _ => filter == serfEvent.Kind.Label(),
    };

    private Run? FindHolder(Run run)
    {
        if (IsSerial)
        {
            return _due[0] == run ? null : _due[0];
        }

        if (IsByKind && run.Event is UserEvent)
        {
            return _due.TakeWhile(earlier => earlier != run).FirstOrDefault(static earlier => earlier.Event is UserEvent);
        }

        NoteLateRuns();
        return MemberRunsAhead(run).FirstOrDefault(earlier => !_late.Contains(earlier.Command));
    }

    private IEnumerable<Run> MemberRunsAhead(Run run)
    {
        if (!IsByKind)
        {
            return HandlesOnlyMembers(run.Command)
                ? _due.TakeWhile(earlier => !earlier.IsFor(run.Event)).Where(earlier => HandlesOnlyMembers(earlier.Command))
                : [];
        }

        // Only a later event about the same member waits for a script that is busy with another kind of event.
        List<Run> running = _due.FindAll(static other => other.StartedAt is not null);
        IEnumerable<Run> earlier = _due.TakeWhile(other => other != run)
            .Where(other => !running.Exists(busy => busy.Command == other.Command) || run.FollowsUp(other));
        return run.Event is MemberEvent
            ? running.Concat(earlier).Where(other => other.Event is MemberEvent && other.Command != run.Command)
            : [];
    }

    private void NoteLateRuns() => _late.UnionWith(
        _due.Where(run => run.Event is MemberEvent && Now - run.StartedAt > _holdMax).Select(static run => run.Command));

    private bool HandlesOnlyMembers(string command) => Rules().All(
        rule => rule.Command != command || rule.Filter.StartsWith("member-", StringComparison.Ordinal));

    private IEnumerable<(string Filter, string Command)> Rules() => machine.Handlers
        .Select(static text => text.Split('='))
        .SelectMany(static parts => parts[0].Split(',').Select(filter => (filter, parts[1])));

    private sealed class Run(SerfEvent serfEvent, string command)
    {
        public SerfEvent Event => serfEvent;

        public string Command => command;

        public bool IsStored => serfEvent is UserEvent { IsStored: true };

        public Instant? StartedAt { get; set; }

        // An event that is read from the store is another object.
        public bool IsFor(SerfEvent other) =>
            ReferenceEquals(serfEvent, other) || (serfEvent is UserEvent own && other is UserEvent user && own.Id == user.Id);

        public bool FollowsUp(Run earlier) =>
            serfEvent is MemberEvent own && earlier.Event is MemberEvent other && own != other
            && own.Members.Any(one => other.Members.Any(two => one.Name == two.Name || one.Address == two.Address));

        public override string ToString() => $"{command} for {serfEvent} {(serfEvent as UserEvent)?.Id}";
    }
}
