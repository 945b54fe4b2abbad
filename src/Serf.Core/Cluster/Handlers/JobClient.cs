namespace Serf.Cluster.Handlers;

/// <summary>
/// A connected client that runs the jobs of one queue, in place of a persistent handler's process
/// (<c>docs/protocol/rpc.md#work</c>). Its methods run on the node's thread.
/// </summary>
internal abstract class JobClient
{
    /// <summary>It gets no further run. Only the handler thread uses this.</summary>
    public bool IsStopped { get; set; }

    /// <summary>Passes a job to the client.</summary>
    /// <param name="run">Differs from the numbers of all open runs.</param>
    public abstract void Begin(int run, HandlerInvocation invocation);

    /// <summary>Asks the client to end a run.</summary>
    public abstract void Cancel(int run);

    /// <summary>The client has stopped, and has finished its last run.</summary>
    public abstract void End();
}

/// <summary>The checkpoint of a <see cref="JobClient"/>, which has nothing that a later agent could resume.</summary>
internal sealed class UnsavedCheckpoint(HandlerKey key) : HandlerCheckpoint(key)
{
    public override string? Save() => null;

    public override string? Sync() => null;

    public override void Restore()
    {
    }

    public override void Dispose()
    {
    }
}
