using System.Collections.Generic;

namespace Serf.Cluster.Handlers;

/// <summary>
/// A connected client that runs the jobs of one queue, or the events of an <see cref="ApplicationHandler"/>, in place
/// of a persistent handler's process (<c>docs/protocol/rpc.md#work</c>). Its methods run on the node's thread.
/// </summary>
internal abstract class JobClient
{
    /// <summary>It gets no further run. Only the handler thread uses this.</summary>
    public bool IsStopped { get; set; }

    /// <summary>It gets no run until it answers again. Only the handler thread uses this.</summary>
    public bool IsSilent { get; set; }

    /// <summary>It asks before it begins a run, and answers pings. Only such a client can be found silent.</summary>
    public bool Confirms { get; init; }

    /// <summary>Passes a job to the client.</summary>
    /// <param name="run">Differs from the numbers of all open runs.</param>
    /// <param name="next">The events with which the client may continue the run.</param>
    public abstract void Begin(int run, HandlerInvocation invocation, IReadOnlyList<HandlerInvocation> next);

    /// <summary>Asks the client to end a run.</summary>
    /// <param name="reason">One of the words of <see cref="CancelReason"/>.</param>
    public abstract void Cancel(int run, string reason);

    /// <summary>Pings the client about a run. If the last record of that run has no answer, it is silent.</summary>
    public virtual void Check(int run)
    {
    }

    /// <summary>Tells the client of an <see cref="ApplicationHandler"/> that events are missing.</summary>
    public abstract void BeginGap();

    /// <summary>The client has stopped, and has finished its last run.</summary>
    public abstract void End();
}

/// <summary>Why a <see cref="JobClient"/> is asked to end a run.</summary>
internal static class CancelReason
{
    public const string Timeout = "timeout";

    /// <summary>The agent stops, and has no more time.</summary>
    public const string Shutdown = "shutdown";

    /// <summary>The job was canceled, or another node has ended it.</summary>
    public const string Ended = "ended";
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
