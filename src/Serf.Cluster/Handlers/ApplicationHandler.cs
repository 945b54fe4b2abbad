namespace Serf.Cluster.Handlers;

/// <summary>
/// The event handler of an application, which runs in a client in place of a persistent handler's process
/// (<c>docs/protocol/rpc.md#event-handlers-of-applications</c>). It outlives the connections of its clients. Only the
/// handler thread uses its state.
/// </summary>
internal sealed class ApplicationHandler
{
    /// <summary>Begins its command, and the filters in its <see cref="HandlerKey"/>.</summary>
    public const string Prefix = "app ";

    /// <summary>The client that gets the next event; null while the events wait for one.</summary>
    public JobClient? Client { get; set; }

    /// <summary>Stands for the options that its last client has not set. What is null here is the agent's.</summary>
    public HandlerOptions Defaults { get; set; }

    public BatchSize BatchSize { get; } = new();

    /// <summary>The results of a batch are being recorded. One write of the progress follows them all.</summary>
    public bool DefersSave { get; set; }

    /// <summary>The client has asked to stop, and still gets the events before this position.</summary>
    public ulong? StopAt { get; set; }

    /// <summary>The client that is handling a gap; null for none.</summary>
    public JobClient? GapClient { get; set; }
}
