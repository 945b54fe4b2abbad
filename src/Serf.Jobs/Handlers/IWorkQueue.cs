using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Primitives;

namespace Serf.Jobs.Handlers;

/// <summary>
/// The work queue as <c>one:</c> handlers use it. Calls come on the node's thread, and take effect in their
/// order.
/// </summary>
internal interface IWorkQueue
{
    /// <summary>
    /// The handler is free. The request lasts until the next <see cref="IJobHandler.Give"/>.
    /// </summary>
    /// <param name="names">Its queues.</param>
    /// <param name="count">How many jobs it wants; 0 cancels the request.</param>
    void Want(IJobHandler handler, List<ByteString> names, int count, Instant now);

    /// <summary>A run has ended.</summary>
    /// <param name="isOver">If the run has failed, the job is given up.</param>
    void Finish(JobLease lease, RunOutcome outcome, bool isOver, Instant now);

    /// <summary>Calls back on the node's thread when the completions so far have left the agent.</summary>
    void Flush(Action onSent);

    /// <summary>The job goes back to all workers. That does not count as an attempt.</summary>
    /// <param name="reason">Why the handler could not start; null to keep the job's reason.</param>
    void Release(JobLease lease, Instant now, string? reason = null);

    /// <summary>Tells the cluster why the handler finishes no jobs, or that this has ended.</summary>
    /// <param name="failure">Why it is <see cref="HandlerTrouble.Restarting"/>; otherwise empty.</param>
    void SetTrouble(IJobHandler handler, HandlerTrouble trouble, string failure, Instant now);

    /// <summary>The handler is gone. It still releases the jobs that it is given.</summary>
    void Remove(IJobHandler handler, Instant now);

    /// <summary>Takes over the jobs that a handler has left open under a release before 1.18.</summary>
    /// <param name="first">The position of its first open event in the event store.</param>
    /// <param name="isOpen">Tests a position. May be called from any thread.</param>
    void Inherit(List<ByteString> names, ulong first, Predicate<ulong> isOpen, Instant now);

    /// <summary>Another handler catches up on stored events, which therefore are not jobs.</summary>
    /// <param name="first">The position of the first one.</param>
    void OnHandlerResumed(List<EventFilter> filters, ulong first, Instant now);
}

/// <summary>
/// A <c>one:</c> handler as the work queue uses it. Calls come on the node's thread, and must not call the
/// node.
/// </summary>
internal interface IJobHandler
{
    /// <summary>Its runs count towards the limit of processes that run at the same time.</summary>
    bool StartsProcesses { get; }

    /// <summary>Assigns jobs to this handler exclusively. It finishes or releases each of them.</summary>
    void Give(List<HandlerInvocation> runs);

    /// <summary>Asks for all jobs back that have not begun. It also follows <see cref="RunGrant.HasEnded"/>.</summary>
    void Recall();
}

/// <summary>The right to run a job once. Any thread may pass it on.</summary>
internal abstract class JobLease(int failureCount) : RunGrant
{
    /// <summary>Runs that have failed since the job was sent, or since the last requested retry.</summary>
    public int FailureCount { get; } = failureCount;

    /// <summary>Those that the handler allows. It sets them before it finishes a failed run.</summary>
    public int Retries { get; set; }

    /// <summary>That of the handler, which sets it like <see cref="Retries"/>.</summary>
    public RetryBackoff? Backoff { get; set; }

    /// <summary>The run has asked its agent to leave. For the handler's thread.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>An earlier run has asked for a leave and has failed, so no retry follows this one.</summary>
    public virtual bool IsLastAttempt => false;

    /// <summary>The job's age by the monotonic clock; the highest value if only the wall clock can tell.</summary>
    public TimeSpan Age { get; init; } = TimeSpan.MaxValue;
}
