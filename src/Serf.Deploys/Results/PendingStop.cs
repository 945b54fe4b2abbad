using System;
using System.Collections.Generic;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Primitives;

namespace Serf.Deploys.Results;

/// <summary>
/// A request to stop a command that some nodes have not answered, and for which no client waits any longer
/// (<c>docs/protocol/run.md#stop</c>). Any answer will do, because a node takes the request before it answers.
/// </summary>
internal sealed class PendingStop
{
    // While a node may still start the command, the stop races with the event.
    private static readonly TimeSpan _earlyTimeMax = TimeSpan.FromMinutes(2);

    // For a command that this node does not know.
    private static readonly TimeSpan _defaultTimeout = TimeSpan.FromHours(1);

    private readonly Instant _earlyUntil;

    /// <param name="wallTime">Milliseconds since 1970.</param>
    public PendingStop(PendingResults watch, Instant now, long wallTime)
    {
        CommandWatch? known = watch.Rules as CommandWatch;
        RemoteCommand? command = known?.Command;
        long left = Math.Clamp((known?.StartsUntil ?? 0) - wallTime, 0, 365 * TimeSpan.MillisecondsPerDay);
        Instant startsUntil = now + TimeSpan.FromMilliseconds(left);
        Watch = watch;
        SendAt = now;
        _earlyUntil = Instant.Min(startsUntil, now + _earlyTimeMax);
        End = startsUntil + (command is null ? _defaultTimeout : TimeSpan.FromSeconds(command.TimeoutSeconds));
        Nodes = watch.Open().FindAll(name => watch.IsUnheard(name) && command?.Excludes(name) != true);
    }

    /// <summary>It has ended, and has the request.</summary>
    public PendingResults Watch { get; }

    /// <summary>Those that have not answered.</summary>
    public List<ByteString> Nodes { get; }

    public Instant SendAt { get; private set; }

    /// <summary>By then, each node has ended the command by itself.</summary>
    public Instant End { get; }

    /// <summary>The more nodes are silent, the less often each is asked.</summary>
    public void Postpone(TimeSpan earlyDelay, Instant now) => SendAt =
        now + (now < _earlyUntil ? earlyDelay : ResultRouter.PollInterval) + TimeSpan.FromMilliseconds(Nodes.Count);
}
