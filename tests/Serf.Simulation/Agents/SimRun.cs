using System;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Handlers;

namespace Serf.Simulation.Agents;

/// <summary>One process of a handler or a command: the simulator's own record of what has run.</summary>
internal sealed class SimRun(SimAgent agent, Script script, HandlerInvocation invocation, Instant startedAt)
{
    public const string ExitFailure = "exit status 1";

    public SimAgent Agent => agent;

    public Machine Machine => agent.Machine;

    public Script Script => script;

    public string Handler => script.Command;

    public HandlerInvocation Invocation => invocation;

    public UserEvent Event => (UserEvent)invocation.Event;

    /// <summary>What it installs or checks. Only for a <see cref="CheckRequest"/> is that not its event.</summary>
    public UserEvent Version => invocation.CheckedVersion ?? Event;

    public bool IsCommand => Event.Command is not null;

    public Instant StartedAt => startedAt;

    /// <summary>How long it takes unless it is stopped.</summary>
    public TimeSpan Duration { get; set; }

    /// <summary>The bytes of random lines that it prints.</summary>
    public int OutputSize { get; set; }

    /// <summary>Null for success.</summary>
    public string? Failure { get; set; }

    /// <summary>It ends without a verdict on its job.</summary>
    public bool GivesBack { get; set; }

    /// <summary>A persistent handler ends with its <see cref="Failure"/> before it has read the job.</summary>
    public bool HasNotStarted { get; set; }

    /// <summary>Runs at the process's exit.</summary>
    public Action? OnExit { get; set; }

    public SimProcess? Process { get; set; }

    /// <summary>The end of what the agent has read of its output.</summary>
    public byte[] Tail { get; set; } = [];

    /// <summary>The agent has told it to stop.</summary>
    public bool IsStopped { get; set; }

    /// <summary>It has exited, and was not killed with its agent or its machine.</summary>
    public bool HasExited { get; set; }

    /// <summary>When its agent has seen the exit.</summary>
    public Instant SeenAt { get; set; } = Instant.Never;

    public bool HasSucceeded => HasExited && Failure is null;

    /// <summary>It has succeeded, and a sync has followed. Until then a power failure may undo what it has written.</summary>
    public bool IsSynced { get; set; }

    public bool IsAlive => Process is not null && Machine.Processes.IsThere(Process);

    public bool IsOf(ISentEvent sent) =>
        Event.Payload.AsSpan().SequenceEqual(sent.Payload) && Event.Name.ToString() == sent.Name;
}
