using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Swim.PushPull;

namespace Serf.Deploys.Results;

/// <summary>
/// Delays the end of the agent until its commands have ended, and their clients have the results and the output
/// (<c>docs/protocol/run.md#stopping-agents</c>). No message confirms a result. A member asks until it has everything,
/// so the node waits until nobody asks any more. A short-lived node does the same for its running handlers.
/// </summary>
internal sealed class CommandShutdown(NodeContext node, IMemberView members, ResultCollector results) : NodePart(node)
{
    // A member that still waits asks once in each round. Two of its requests may be lost.
    private const int QuietRoundCount = 3;

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(20);

    // The time for the results of a command that has used up its timeout.
    private static readonly TimeSpan _reportTime = TimeSpan.FromSeconds(10);

    // After a cut: SIGKILL follows SIGTERM in two seconds, and a member asks once a second.
    private static readonly TimeSpan _cutTime = TimeSpan.FromSeconds(3);

    // The commands that run here, and those whose results may still be wanted. Oldest first.
    private readonly List<Entry> _commands = [];
    private Action<Instant>? _onCompleted;
    private Instant _cutAt = Instant.Never;

    /// <summary>What <see cref="Finish"/> would wait for, in words; null for nothing.</summary>
    public string? Awaited(Instant now)
    {
        Forget(now);
        List<Entry> running = _commands.FindAll(static one => one.IsRunning);
        if (running is [{ Event: { } first }, ..])
        {
            string others = running.Count > 1 ? $" and {running.Count - 1} more" : "";
            return $"command {first.Id}{others}: {GoText.Quote(first.Payload)}";
        }

        if (_commands is not [.., { } last])
        {
            return null;
        }

        return $"the client of {(last.IsCommand ? "command" : "event")} {last.Event.Id}";
    }

    /// <summary>A command for this node is passed to the handlers' thread.</summary>
    public void OnBegun(UserEvent command, Instant now)
    {
        // Neither a command without a valid signature nor a stream of refused ones may delay the end.
        if (_onCompleted is null && command.Admission is { Rejection: null })
        {
            Forget(now);
            if (_commands.Count >= Limits.RunWatchCountMax && _commands.Find(static one => !one.IsRunning) is { } old)
            {
                _commands.Remove(old);
            }

            _commands.Add(new Entry(command, now));
        }
    }

    /// <summary>The command has a result, or has been refused.</summary>
    public void OnEnded(UserEvent command, Instant now)
    {
        // A catch-up has no client, and the wait would count against the time for the restart that it expects.
        if (command.Role.IsCatchUp)
        {
            _commands.RemoveAll(one => one.Event == command);
        }
        else if (_commands.Find(one => one.IsRunning && one.Event == command) is { } entry)
        {
            entry.IsRunning = false;
            entry.WantedAt = now;
            entry.Limit = Instant.Max(entry.BegunAt + entry.Timeout, now + _reportTime);
        }
    }

    /// <summary>A handler runs for the event while the agent stops. The node stays while members ask for it.</summary>
    public void OnHandlerRunning(UserEvent userEvent, Instant limit, Instant now) =>
        _commands.Add(new Entry(userEvent, now) { IsRunning = false, WantedAt = now, Limit = limit });

    /// <summary>A member has asked for the results or the output of an event.</summary>
    /// <param name="call">The member asks for as long as this is open. Null for a packet.</param>
    public void OnAsked(EventId id, Instant now, StreamCall? call)
    {
        foreach (Entry entry in _commands)
        {
            if (entry.Event.Id == id)
            {
                entry.WantedAt = now;
                KeepFor(entry, call);
            }
        }
    }

    /// <summary>Does not wait for a command, because that waits for the agent.</summary>
    public void Exempt(EventId id) => _commands.RemoveAll(one => one.Event.Id == id);

    /// <summary>The host starts no more commands.</summary>
    /// <param name="onCompleted">Runs at once if there is nothing to wait for.</param>
    public void Finish(Action<Instant> onCompleted, Instant now)
    {
        Forget(now);
        if (_commands.Count == 0)
        {
            onCompleted(now);
            return;
        }

        // The host enforces the timeout, but the kernel cannot end every process.
        foreach (Entry entry in _commands.FindAll(static one => one.IsCommand))
        {
            entry.Limit = Instant.Min(entry.Limit, now + entry.Timeout + _reportTime);
        }

        _onCompleted += onCompleted;
        DueAt = now;
    }

    /// <summary>The host has begun to end the commands. Only a short time is left for their results.</summary>
    public void Cut(Instant now)
    {
        _cutAt = Instant.Min(_cutAt, now + _cutTime);

        // Handlers are not ended, so that time would bring no result of theirs.
        _commands.RemoveAll(static one => !one.IsCommand);
    }

    public override void Advance(Instant now)
    {
        Invariant.Holds(_onCompleted is not null, "the timer runs only while the agent waits");

        // A rollout through this agent goes on with other commands, and would end with the agent.
        if (results.IsWatching(static watch => watch.Rules is CommandWatch))
        {
            _commands.ForEach(one => one.WantedAt = now);
        }

        Forget(now);
        DueAt = now + _interval;
        if (_commands.Count == 0)
        {
            Node.Later(_onCompleted);
            _onCompleted = null;
            DueAt = Instant.Never;
        }
    }

    public override void Verify()
    {
        bool isFinishing = _onCompleted is not null;
        Invariant.Holds(isFinishing == (DueAt != Instant.Never), "the timer runs while the agent waits");
        foreach (Entry entry in _commands)
        {
            Invariant.Holds(
                !entry.IsCommand || entry.Event.Admission is { Rejection: null }, "a refused command delays no agent");
            Invariant.Holds(entry.CallCount >= 0, "a call closes once");
            if (isFinishing || !entry.IsRunning)
            {
                Invariant.Holds(entry.Limit != Instant.Never, "each wait for a command has a time limit");
            }
        }
    }

    private void KeepFor(Entry entry, StreamCall? call)
    {
        if (call is { IsClosed: false })
        {
            entry.CallCount++;
            call.OnClosed += () =>
            {
                entry.CallCount--;
                entry.WantedAt = Node.Swim.Now;
            };
        }
    }

    private void Forget(Instant now) => _commands.RemoveAll(one => !IsWaitedFor(one, now));

    private bool IsWaitedFor(Entry entry, Instant now)
    {
        if (now >= Instant.Min(entry.Limit, _cutAt))
        {
            return false;
        }

        if (entry.IsRunning || entry.CallCount > 0)
        {
            return true;
        }

        // In a large cluster, a round takes a millisecond for each member.
        TimeSpan round = TimeSpan.FromMilliseconds(members.Count);
        TimeSpan quiet = QuietRoundCount * (round > ResultRouter.PollInterval ? round : ResultRouter.PollInterval);
        if (now < entry.WantedAt + quiet)
        {
            return true;
        }

        // A client of this agent sends no requests.
        return results.IsWatching(watch => watch.Id == entry.Event.Id);
    }

    private sealed class Entry(UserEvent command, Instant begunAt)
    {
        public UserEvent Event => command;

        public bool IsCommand => command.Command is not null;

        public Instant BegunAt => begunAt;

        public TimeSpan Timeout => TimeSpan.FromSeconds(command.Command!.TimeoutSeconds);

        /// <summary>A command that runs is waited for even if nobody asks.</summary>
        public bool IsRunning { get; set; } = true;

        /// <summary>The last sign that a client waits.</summary>
        public Instant WantedAt { get; set; }

        /// <summary>Responses that are on their way over TCP.</summary>
        public int CallCount { get; set; }

        /// <summary>No client delays the agent beyond this.</summary>
        public Instant Limit { get; set; } = Instant.Never;
    }
}
