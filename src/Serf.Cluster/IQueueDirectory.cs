using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Cluster.Store;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>
/// Which names are queues, whose events only one member handles, and what the members have announced of their
/// handlers. An extension answers. The store asks, because it records the class of each event and compacts finished
/// ones. The defaults are those of a node without queues.
/// </summary>
internal interface IQueueDirectory
{
    /// <summary>The host has handlers for queues.</summary>
    bool HasOwnWorkers => false;

    /// <summary>Some stored events have ended, so the store can compact them.</summary>
    bool HasFinishedJobs => false;

    /// <returns>Whether the name is a declared queue.</returns>
    bool IsQueue(ByteString name) => false;

    /// <returns>Whether an event that this node sends now enters a queue.</returns>
    bool IsJob(UserEvent unsent) => false;

    /// <summary>Whether the configured limit of the size does not apply to an event that this node sends now.</summary>
    /// <param name="size">That of its longest encoding.</param>
    /// <param name="error">Null, or the reason why it is too large all the same.</param>
    bool HasOwnSizeLimit(UserEvent unsent, int size, out string? error)
    {
        error = null;
        return false;
    }

    /// <returns>The name with a <see cref="SenderMark"/>; empty if this node sends the event without one.</returns>
    ByteString MarkedName(ReadOnlySpan<byte> wireName) => default;

    /// <summary>Decides for an event that this node is the first to store.</summary>
    EventClass ClassOf(UserEvent userEvent) => EventClass.Unknown;

    /// <summary>The event store is full, and wants to compact these files.</summary>
    FinishedJobs FindFinishedJobs(List<OldFile> files) => throw new InvalidOperationException("Nothing has finished.");

    /// <returns>The hashes of the names that are queues, or have been.</returns>
    IEnumerable<uint> QueueHashes() => [];

    /// <returns>Whether this node has a handler for all user events, or a <c>user:NAME</c> for such a hash.</returns>
    bool HasEventHandlerForAny(HashSet<uint> hashes) => true;

    /// <returns>False if the member has said that it has no event store.</returns>
    bool MayHaveStore(ClusterMember member) => true;

    /// <returns>False for a member that is known to have no handler for the name.</returns>
    bool MayHandle(ByteString member, ByteString name) => true;

    /// <returns>Whether the member has announced a handler for the queue.</returns>
    bool IsWorker(ByteString member, ByteString name) => false;
}

/// <summary>The directory of a node without the extension.</summary>
internal sealed class NoQueues : IQueueDirectory;
