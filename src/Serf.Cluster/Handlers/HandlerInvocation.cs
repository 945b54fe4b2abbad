using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Handlers;

/// <summary>An event for handlers, with this node's name and tags at that time.</summary>
internal sealed record HandlerInvocation(SerfEvent Event, ByteString SelfName, Tags SelfTags)
{
    /// <summary>The number of this run of the event: 1 for the first.</summary>
    public int Attempt { get; init; } = 1;

    /// <summary>The scheduler sets it, unless it follows from the event's position in the store.</summary>
    public Arrival Arrival
    {
        get => field == default && IsStored ? Arrival.OfStored(((UserEvent)Event).Position) : field;
        init;
    }

    /// <summary>When the scheduler set <see cref="Arrival"/>, by <see cref="IHandlerHost.Now"/>.</summary>
    public long ArrivedAt { get; init; }

    /// <summary>This run began before the agent's start. Its end is to be reported.</summary>
    public bool IsInterrupted { get; init; }

    /// <summary>A user has requested the run. It does not move the position of a handler.</summary>
    public bool IsRepeat { get; init; }

    /// <summary>The run is a try of the event's check. What it prints is not part of the event's output.</summary>
    public bool IsCheck { get; init; }

    /// <summary>The deploy whose check runs at a client's request; null for any other run.</summary>
    public UserEvent? CheckedVersion { get; init; }

    /// <summary>The decision about that request; null if the name needs no signature.</summary>
    public Admission? Retry { get; init; }

    /// <summary>Where the event came from, if it outlives the agent; otherwise null.</summary>
    public HandlerSource? Source { get; init; }

    /// <summary>Those of the handler when the run began.</summary>
    public HandlerOptions Options { get; init; }

    /// <summary>Null unless an <see cref="IHandlerSupplier"/> has given out the event.</summary>
    public RunGrant? Grant { get; init; }

    /// <summary>The job or event has passed all checks, and the program has it already.</summary>
    public bool IsPrefetched { get; init; }

    /// <summary>The first file of the event; null for none.</summary>
    public string? FilePath { get; init; }

    /// <summary>The payload of a job whose payload is a file; otherwise null.</summary>
    public byte[]? LargePayload { get; init; }

    /// <summary>The working directory of a command; null for that of the agent.</summary>
    public string? Directory { get; init; }

    /// <summary>The run may be repeated, so the handler is told the ID of the event and the attempt.</summary>
    public bool HasAttempts => IsStored || IsRepeat || Grant is not null;

    /// <summary>The event is in the event store.</summary>
    public bool IsStored => Event is UserEvent { Position: not EventStore.NoPosition };

    /// <summary>The same run, with the copies of its files that this directory has.</summary>
    public HandlerInvocation WithFilesIn(string directory) =>
        FilePath is { } path ? this with { FilePath = directory + path[path.LastIndexOf('/')..] } : this;
}
