using System;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.History;
using Serf.Cluster.Once;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;

namespace Serf.Simulation;

/// <summary>The program around a <see cref="SimHost"/> in a world that has its own stores or handlers.</summary>
internal interface ISimAgent
{
    /// <inheritdoc cref="ISerfEffects.Votes"/>
    VoteStore? Votes { get; }

    /// <inheritdoc cref="ISerfEffects.WallTime"/>
    long WallTime { get; }

    /// <inheritdoc cref="ISerfEffects.FileHost"/>
    IFileHost? FileHost => null;

    /// <inheritdoc cref="ISerfEffects.Gate"/>
    SignatureGate? Gate => null;

    /// <inheritdoc cref="ISerfEffects.Runs"/>
    IHandlerResultStore? Runs => null;

    /// <inheritdoc cref="ISerfEffects.Outputs"/>
    IOutputStore? Outputs => null;

    SerfOptions Adjust(SerfOptions options);

    /// <returns>Null for a node without an event store.</returns>
    (EventStore Store, IStoreRunner Runner)? OpenStore(SimHost host);

    /// <summary>The node delivers a user event, or holds it back to merge it with others.</summary>
    void Take(UserEvent userEvent, bool isMerging);

    /// <inheritdoc cref="ISerfEffects.Refused"/>
    void NoteRefusal(UserEvent command)
    {
    }

    /// <inheritdoc cref="ISerfEffects.JobEnded"/>
    void NoteMark(HistoryEntry done);

    /// <summary>The node sends a packet.</summary>
    void NotePacket(ReadOnlySpan<byte> packet);
}
