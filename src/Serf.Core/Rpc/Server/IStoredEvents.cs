using System;
using System.Collections.Generic;
using Serf.Cluster;

namespace Serf.Rpc.Server;

/// <summary>The agent's event store, as streams that can be resumed need it. Node thread only.</summary>
internal interface IStoredEvents
{
    /// <summary>The position after the last event that the node has delivered, or holds for coalescing.</summary>
    ulong End { get; }

    /// <summary>The <see cref="EventId.Mixed"/> of that event; 0 if it is not known.</summary>
    ulong LastHash { get; }

    /// <summary>Differs between stores, and changes whenever the node loses events. It survives a restart.</summary>
    ulong Epoch { get; }

    /// <summary>Reads the next events from a position on, as many as fit into a chunk.</summary>
    /// <param name="read">Called later with the events, the position after them, and how many were dropped.</param>
    void Read(ulong position, Action<IReadOnlyList<UserEvent>, ulong, ulong> read);

    /// <summary>Checks the target and the signature of an event that was read.</summary>
    void Review(UserEvent userEvent);
}
