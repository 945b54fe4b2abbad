using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Gossip;

/// <summary>A user event that no packet can carry, and the members to which this node sends it.</summary>
internal sealed class LongEvent(byte[] message, ulong time, EventOrigin origin)
{
    public byte[] Message => message;

    /// <summary>This node is the sender of the event.</summary>
    public required bool IsOwn { get; init; }

    /// <summary>Whether this node starts a state exchange with members that need one.</summary>
    public required bool SendsStates { get; init; }

    /// <summary>When it last got new targets, other than for a retry.</summary>
    public Instant AddedAt { get; set; }

    /// <summary>Null unless it goes down a tree. The targets are then children.</summary>
    public LongEventBranch? Branch { get; set; }

    /// <summary>No member has received it from this node yet.</summary>
    public bool IsUnsent { get; set; } = true;

    /// <summary>All members that were ever picked: a few dozen at most.</summary>
    public List<ClusterMember> Drawn { get; } = [];

    /// <summary>The members that have not received it yet.</summary>
    public List<ClusterMember> Targets { get; } = [];

    /// <summary>Those for which a failure is not followed by another attempt.</summary>
    public List<ClusterMember> Retried { get; } = [];

    private ulong Time => time;

    private EventOrigin Origin => origin;

    /// <summary>A store that gets the other event looks for this one.</summary>
    public bool Precedes(LongEvent other) =>
        origin.IsKnown && other.Origin.IsKnown && origin.Sender == other.Origin.Sender && time < other.Time;
}
