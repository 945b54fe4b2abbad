using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>What a node's absence means (<c>docs/protocol/absence.md#absent-members</c>).</summary>
internal enum NodeLifetime : byte
{
    /// <summary>As in the original: it is expected back after a failure, and not after a leave.</summary>
    Unspecified,

    /// <summary>It is expected back until it is retired.</summary>
    Lasting,

    /// <summary>It is never expected back.</summary>
    Ephemeral,
}

/// <summary>
/// The reserved tag in which a lifetime travels. Earlier releases read nothing else in a node's metadata without
/// losing sight of its release. The member list does not show the tag.
/// </summary>
internal static class LifetimeTag
{
    private static ReadOnlySpan<byte> Key => "serf.lifetime"u8;

    /// <param name="hasStopped">For the description of a lasting member that is absent after a leave.</param>
    public static Tags AddTo(Tags tags, NodeLifetime lifetime, bool hasStopped = false)
    {
        if (lifetime == NodeLifetime.Unspecified)
        {
            return tags;
        }

        ReadOnlySpan<byte> value = lifetime switch
        {
            NodeLifetime.Ephemeral => "ephemeral"u8,
            _ when hasStopped => "stopped"u8,
            _ => "lasting"u8,
        };
        List<KeyValuePair<ByteString, ByteString>> entries =
            [.. tags.Entries, new(ByteString.Copy(Key), ByteString.Copy(value))];
        return Tags.From(entries);
    }

    /// <summary>Removes the tag, unless its value is unknown.</summary>
    public static NodeLifetime TakeFrom(ref Tags tags, out bool hasStopped)
    {
        ByteString value = tags[Key];
        hasStopped = value.Equals("stopped"u8);
        bool isLasting = hasStopped || value.Equals("lasting"u8);
        if (!isLasting && !value.Equals("ephemeral"u8))
        {
            return NodeLifetime.Unspecified;
        }

        List<KeyValuePair<ByteString, ByteString>> entries = [.. tags.Entries];
        entries.RemoveAll(static entry => entry.Key.Equals(Key));
        tags = Tags.From(entries);
        return isLasting ? NodeLifetime.Lasting : NodeLifetime.Ephemeral;
    }
}
