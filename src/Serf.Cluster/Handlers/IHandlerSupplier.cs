namespace Serf.Cluster.Handlers;

/// <summary>
/// An extension that supplies the <c>one:</c> handlers with their events, in place of the event store. On the handler
/// thread.
/// </summary>
internal interface IHandlerSupplier
{
    /// <summary>The agent ends the runs of these handlers. They have not failed: other nodes repeat them.</summary>
    bool IsEnding { get; }

    /// <param name="end">The position of the next stored event.</param>
    HandlerSource NewSource(HandlerCheckpoint checkpoint, ulong end);

    /// <summary>Another handler resumes with the stored events from this position on.</summary>
    void OnHandlerResumed(HandlerQueue queue, ulong first);

    /// <summary>Lets idle handlers ask for work, after each turn of the thread.</summary>
    /// <returns>When to call this again; <see cref="long.MaxValue"/> for never.</returns>
    long Advance();
}

/// <summary>The right to run an event that an <see cref="IHandlerSupplier"/> has given out.</summary>
internal abstract class RunGrant
{
    /// <summary>The event was canceled, or another node has ended it.</summary>
    public virtual bool HasEnded => false;

    /// <summary>
    /// Its program has asked for the leave, in this run or before it. The stop of the node must not wait for the run,
    /// because the program waits for that stop. For the handler's thread.
    /// </summary>
    public bool OutlivesNode { get; set; }
}
