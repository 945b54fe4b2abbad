using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Threading;
using System.Threading.Tasks;

namespace Serf.Native;

/// <summary>A node of a Serf cluster: one inside this process, or a running agent. Any thread may call it.</summary>
/// <remarks>
/// Cancellation ends the wait for a call, and does not undo the call. Disposing an embedded node leaves the cluster.
/// Disposing a client only closes its connection.
/// </remarks>
public interface ISerfCluster : IAsyncDisposable, IDisposable
{
    /// <summary>The name of the node. A client has the name of its agent.</summary>
    string Name { get; }

    /// <summary>Whether the node is in contact with its cluster.</summary>
    ClusterState State { get; }

    /// <summary>
    /// Completes after disposal. Fails with a <see cref="ClusterException"/> if the node stops by itself.
    /// </summary>
    Task Completion { get; }

    /// <summary>The current members, including this node and members that have failed or left.</summary>
    MemberList Members { get; }

    /// <summary>Returns the current list, and then always the latest one. A slow reader skips lists.</summary>
    IAsyncEnumerable<MemberList> WatchMembersAsync(CancellationToken cancel = default);

    /// <summary>Joins a cluster through any of its members.</summary>
    /// <param name="addresses">Each is <c>host</c> or <c>host:port</c>.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <returns>The number of addresses that answered.</returns>
    /// <exception cref="ClusterException"><see cref="ClusterError.JoinFailed"/>: no address answered.</exception>
    ValueTask<int> JoinAsync(IEnumerable<string> addresses, CancellationToken cancel = default);

    /// <summary>Marks a failed member as left.</summary>
    /// <param name="member">The name of the member.</param>
    /// <param name="prune">Also removes it from the list.</param>
    /// <param name="cancel">Ends the wait.</param>
    ValueTask ForceLeaveAsync(string member, bool prune = false, CancellationToken cancel = default);

    /// <summary>Changes the tags of this node. A null value deletes a tag, and other tags stay.</summary>
    /// <exception cref="ArgumentException">The tags would be too large.</exception>
    ValueTask UpdateTagsAsync(IReadOnlyDictionary<string, string?> changes, CancellationToken cancel = default);

    /// <summary>
    /// Sends an event to all members, including this node. Waits while too many events are unsent. Success means that
    /// the node has accepted the event, not that it was delivered.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// The event is too large, its options select no member, or a filter is one item of a list in a member's tag.
    /// </exception>
    /// <exception cref="ClusterException"><see cref="ClusterError.SignatureNeeded"/>.</exception>
    ValueTask PublishAsync(
        string name, ReadOnlyMemory<byte> payload, PublishOptions? options = null, CancellationToken cancel = default);

    /// <summary>Subscribes to events. The subscription is active when the call returns.</summary>
    /// <param name="name">The name of the events; null for all.</param>
    /// <param name="cancel">Ends the wait for this call, not the subscription.</param>
    ValueTask<IEventSubscription> SubscribeAsync(string? name = null, CancellationToken cancel = default);

    /// <summary>
    /// Sends a query when the enumeration begins, and returns one reply for each selected member. Answers come as they
    /// arrive. The replies of members without an answer come last.
    /// </summary>
    /// <exception cref="ArgumentException">The query is too large, or a tag expression is invalid.</exception>
    /// <exception cref="ClusterException"><see cref="ClusterError.SignatureNeeded"/>.</exception>
    IAsyncEnumerable<QueryReply> QueryAsync(
        string name, ReadOnlyMemory<byte> payload = default, QueryOptions? options = null,
        CancellationToken cancel = default);

    /// <summary>Answers the queries of one name, until the result is disposed.</summary>
    /// <param name="name">The name of the queries.</param>
    /// <param name="handler">
    /// Runs on the thread pool, for several queries at once. Its token is canceled when the query has timed out. An
    /// empty result is an answer too.
    /// </param>
    /// <param name="cancel">Ends the wait for this call.</param>
    /// <exception cref="InvalidOperationException">The name has a handler already.</exception>
    ValueTask<IAsyncDisposable> AnswerAsync(
        string name, Func<ClusterQuery, CancellationToken, ValueTask<ReadOnlyMemory<byte>>> handler,
        CancellationToken cancel = default);

    /// <summary>
    /// Claims a key by majority vote, as <c>serf once</c> does. At most one call in the cluster gets true. A claim is
    /// not a lock: it cannot be released. The node needs a data directory, or the agent an event store.
    /// </summary>
    /// <param name="key">1 to 160 bytes.</param>
    /// <param name="voters">The call waits until the cluster has had a majority of this many voters, or five.</param>
    /// <param name="keep">How long the key stays taken after the last call.</param>
    /// <param name="cancel">Ends the wait. The key may be taken nevertheless.</param>
    /// <exception cref="ClusterException">
    /// <see cref="ClusterError.NoMajority"/> after 15 seconds, or <see cref="ClusterError.Unsupported"/>.
    /// </exception>
    ValueTask<bool> TryClaimAsync(string key, int voters, TimeSpan keep, CancellationToken cancel = default);

    /// <summary>
    /// Makes the live members the voters, when most voters are gone for good. A key that only those have voted for can
    /// then be claimed again, so a person should decide this.
    /// </summary>
    /// <exception cref="ClusterException">
    /// <see cref="ClusterError.Rejected"/>: a majority still answers, or a live member does not.
    /// </exception>
    ValueTask ResetVotersAsync(CancellationToken cancel = default);

    /// <summary>Blocks until <see cref="IAsyncDisposable.DisposeAsync"/> has ended.</summary>
    [SuppressMessage("Design", "CA1033", Justification = "A default, so that existing implementations compile")]
    [SuppressMessage("Usage", "CA1816", Justification = "DisposeAsync does the work")]
    void IDisposable.Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    /// <summary>
    /// Sends a job that one worker will run, and creates its queue if there is none. Waits while the queue is full, and
    /// up to 30 seconds for a lost agent.
    /// </summary>
    /// <returns>The ID of the job, once the agent has accepted it.</returns>
    /// <exception cref="ArgumentException">The payload has more than 1 MiB.</exception>
    /// <exception cref="ClusterException">
    /// <see cref="ClusterError.Unsupported"/>: jobs need a Serf.Native agent, and an event store in the cluster.
    /// <see cref="ClusterError.SignatureNeeded"/>: every node would refuse the job.
    /// </exception>
    ValueTask<string> SendJobAsync(string queue, ReadOnlyMemory<byte> payload, CancellationToken cancel = default) =>
        throw NoJobs();

    /// <summary>
    /// Sends a job with options. With a <see cref="SendJobOptions.Key"/>, the call also repeats a request whose answer
    /// was lost with the agent, and you may repeat the call after any failure.
    /// </summary>
    /// <exception cref="ArgumentException">
    /// The key is empty, the delay is negative or above 100 days, or the payload has more than 1 MiB.
    /// </exception>
    /// <exception cref="ClusterException">
    /// As without options. <see cref="ClusterError.Unsupported"/> also if the key cannot be used: it needs an agent of
    /// release 2.0 with an event store, and a client without a signing key. A delay needs such an agent too.
    /// </exception>
    [OverloadResolutionPriority(-1)]
    ValueTask<JobReceipt> SendJobAsync(
        string queue, ReadOnlyMemory<byte> payload, SendJobOptions options, CancellationToken cancel = default) =>
        throw NoJobs();

    /// <summary>
    /// Waits until a job has succeeded or is given up, also over restarts of the agent. Any instance may call this.
    /// </summary>
    /// <exception cref="ClusterException">
    /// <see cref="ClusterError.Rejected"/>: the agent has not known the job for 30 seconds.
    /// </exception>
    ValueTask<JobResult> WaitForJobAsync(string id, CancellationToken cancel = default) => throw NoJobs();

    /// <summary>
    /// Ends a delayed, waiting, running or failed job on all nodes. The token of a handler that runs it is canceled.
    /// </summary>
    /// <returns>False if the job has ended already.</returns>
    /// <exception cref="ClusterException">
    /// <see cref="ClusterError.Rejected"/>: the agent does not know the job, or a member has not confirmed the change.
    /// </exception>
    ValueTask<bool> CancelJobAsync(string id, CancellationToken cancel = default) => throw NoJobs();

    /// <summary>Lets a failed job wait again, with all its attempts.</summary>
    /// <returns>False if the job is waiting or running, or has ended.</returns>
    /// <exception cref="ClusterException">
    /// <see cref="ClusterError.Rejected"/>: the agent does not know the job, it has expired, its queue needs another
    /// signature, or a member has not confirmed the change.
    /// </exception>
    ValueTask<bool> RetryJobAsync(string id, CancellationToken cancel = default) => throw NoJobs();

    /// <summary>
    /// Runs the jobs of a queue, until the result is disposed. The disposal waits for the running jobs. While the agent
    /// is unreachable, the handler waits, and then registers by itself.
    /// </summary>
    /// <param name="queue">The name of the queue.</param>
    /// <param name="handler">
    /// Runs on the thread pool. An exception fails this attempt. Its token is canceled at the job's timeout or
    /// cancellation, if the agent is lost, and when this cluster is disposed. After that, the run is no success.
    /// </param>
    /// <param name="options">Null for one job at a time, with the agent's retries and timeout.</param>
    /// <param name="cancel">Ends the wait for this call.</param>
    /// <exception cref="ClusterException">
    /// <see cref="ClusterError.Unsupported"/>: this needs a current Serf.Native agent with an event store.
    /// </exception>
    ValueTask<IAsyncDisposable> HandleJobsAsync(
        string queue, Func<ClusterJob, CancellationToken, ValueTask> handler, JobOptions? options = null,
        CancellationToken cancel = default) => throw NoJobs();

    // For implementations that are older than these methods.
    private ClusterException NoJobs() => new(ClusterError.Unsupported, $"{GetType().Name} has no work queues.");
}

/// <summary>The state of an <see cref="ISerfCluster"/>.</summary>
public enum ClusterState
{
    /// <summary>The node is starting, or has not reached any of its join addresses yet.</summary>
    Joining,

    /// <summary>The node has joined its cluster, or is its first member.</summary>
    Joined,

    /// <summary>The client has no connection to its agent. The list of members may be out of date.</summary>
    Reconnecting,

    /// <summary>The node was disposed, or has stopped by itself.</summary>
    Stopped,
}
