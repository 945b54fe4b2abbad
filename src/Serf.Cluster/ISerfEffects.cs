using System;
using Serf.Cluster.Files;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Wire.Crypto;

namespace Serf.Cluster;

/// <summary>
/// The effects of a <see cref="ClusterNode"/> on its host, in addition to those of its
/// <see cref="Swim.SwimNode"/>. Calls come on the node's thread. They must not call the node, except where a
/// method allows it.
/// </summary>
internal interface ISerfEffects
{
    /// <summary>Cryptographically secure random bytes.</summary>
    IEntropy Entropy { get; }

    /// <summary>Milliseconds since 1970, by the machine's clock; 0 if it has none.</summary>
    long WallTime => 0;

    /// <summary>Null if the host checks no signatures.</summary>
    SignatureGate? Gate => null;

    /// <summary>Null if the host has no disk.</summary>
    IDataIdentity? Identity => null;

    /// <summary>Null if the host has no disk for the files of events. Read once.</summary>
    IFileHost? FileHost => null;

    /// <summary>Null if the host does not report on its handlers.</summary>
    IHandlerResultStore? Runs => null;

    /// <summary>Null if the host keeps no output.</summary>
    IOutputStore? Outputs => null;

    /// <summary>A user event may be merged with later ones of its name before it is delivered.</summary>
    void Merging(UserEvent userEvent)
    {
    }

    /// <summary>A command will not run, as its admission says. It is delivered later, or never.</summary>
    void Refused(UserEvent command)
    {
    }

    /// <summary>
    /// Delivers one event, in order and after coalescing. The node never waits for a consumer. The host
    /// therefore keeps a bounded queue for each one. It drops, counts and logs the events that do not fit,
    /// but keeps the latest state of each member, so that a consumer never has a wrong list of members.
    /// </summary>
    void Deliver(SerfEvent serfEvent);

    /// <summary>
    /// Stores the keys after a peer has changed them, if the host keeps a keyring file. The node does not wait.
    /// </summary>
    /// <param name="keyring">Valid during the call only.</param>
    /// <param name="onSaved">Receives null or the error on the node's thread, during the call or later. The change
    /// stays in force either way.</param>
    void SaveKeyring(Keyring keyring, Action<string?, Instant> onSaved, Instant now) => onSaved(null, now);

    /// <summary>
    /// Whether the host has a keyring file. Without one, a restart reverts to the keys that the agent started
    /// with.
    /// </summary>
    bool HasKeyringFile => true;

    /// <summary>
    /// Asks for the configured join addresses. The host resolves them and passes them to
    /// <see cref="ClusterNode.JoinSeeds"/> later. Only called with <see cref="SerfOptions.HasSeeds"/>.
    /// </summary>
    void SeedsWanted()
    {
    }

    /// <summary>
    /// The node has shut itself down, because most members know another node by its name
    /// (<c>docs/protocol/cluster.md#name-conflicts</c>).
    /// </summary>
    void NameLost();

    /// <summary>An address of a join has not answered, and no other node has. The end of the call follows at
    /// once.</summary>
    /// <param name="error">The reason.</param>
    void JoinUnanswered(string error)
    {
    }

    /// <summary>The join with a peer from the snapshot has failed.</summary>
    void RejoinFailed(NodeAddress peer, string error, Instant now)
    {
    }

    /// <summary>The node has learned that a job has ended, here or elsewhere. The event store has the
    /// entry already.</summary>
    void JobEnded(JobCompletion completion, bool isAgain)
    {
    }

    /// <summary>A node has changed the keys of this one, or has forced a member to leave.</summary>
    void Audit(HistoryEntry entry)
    {
    }

    /// <summary>A member has changed. <see cref="Deliver"/> comes later, when changes are merged.</summary>
    void MemberChanged(SerfEventKind kind, MemberInfo member)
    {
    }
}

/// <summary>The number that tells a node's data from a copy of it.</summary>
internal interface IDataIdentity
{
    void ChangeId(ulong id);

    /// <summary>The data names this node as one that has had data of its own.</summary>
    bool KnowsDataOf(ByteString node);
}

/// <summary>A call of the host has ended. The host may call the node from here.</summary>
/// <param name="error">Null on success, otherwise the original's error message.</param>
/// <param name="count">For a join, the number of addresses that answered.</param>
internal delegate void CallCompleted(string? error, int count, Instant now);

/// <summary>An address to join, or the reason why there is none.</summary>
/// <param name="Text">The name of the target in errors, such as <c>10.0.0.1:7946</c>.</param>
/// <param name="Address">None if there is a <paramref name="Error"/>.</param>
/// <param name="Error">The error line for a name that could not be resolved, else null.</param>
internal readonly record struct JoinTarget(string Text, NodeAddress Address, string? Error)
{
    /// <summary>The name does not exist, perhaps not yet.</summary>
    public bool IsUnknown { get; init; }
}
