using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;

namespace Serf.Native;

/// <summary>A member as it was at one moment.</summary>
/// <param name="Name">Unique in the cluster.</param>
/// <param name="Address">Its gossip address.</param>
/// <param name="State">Whether it is alive.</param>
/// <param name="Tags">What it announces about itself.</param>
public sealed record Member(
    string Name, IPEndPoint Address, MemberState State, IReadOnlyDictionary<string, string> Tags)
{
    /// <summary>Compares all properties, and the tags by their content.</summary>
    public bool Equals(Member? other) => ReferenceEquals(this, other)
        || (other is not null && Name == other.Name && State == other.State && Address.Equals(other.Address)
            && Tags.Count == other.Tags.Count
            && Tags.All(tag => other.Tags.TryGetValue(tag.Key, out string? value) && value == tag.Value));

    /// <inheritdoc/>
    public override int GetHashCode() => HashCode.Combine(Name, Address, State);
}

/// <summary>The state of a <see cref="Member"/>.</summary>
public enum MemberState
{
    /// <summary>It responds.</summary>
    Alive,

    /// <summary>It has announced that it leaves.</summary>
    Leaving,

    /// <summary>It has left, or was forced to.</summary>
    Left,

    /// <summary>It has stopped responding.</summary>
    Failed,
}

/// <summary>A difference between two lists of members.</summary>
/// <param name="Kind">What has changed.</param>
/// <param name="Member">The member after the change. If it was removed, the member before the change.</param>
public sealed record MemberChange(MemberChangeKind Kind, Member Member);

/// <summary>The kind of a <see cref="MemberChange"/>.</summary>
public enum MemberChangeKind
{
    /// <summary>The member is new, or is back.</summary>
    Joined,

    /// <summary>Its tags or its address have changed, or it has begun to leave.</summary>
    Updated,

    /// <summary>It has left.</summary>
    Left,

    /// <summary>It has failed.</summary>
    Failed,

    /// <summary>It is no longer in the list.</summary>
    Removed,
}
