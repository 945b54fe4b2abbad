using System;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Events;

/// <summary>
/// How large an event of this node may be (<c>docs/protocol/cluster.md#user-events</c>). The errors begin as the
/// original's do.
/// </summary>
internal sealed class EventSizeLimit(NodeContext node, IMemberView members)
{
    public const string FileAdvice = "Send larger data as a file, with 'serf event -file=PATH'";

    /// <summary>The event fits whatever its marks say, so they need not be read.</summary>
    public bool SurelyAllows(ReadOnlySpan<byte> wireName, int encodedSize) =>
        Allows(encodedSize, hasSmallLimit: wireName.Contains((byte)0));

    /// <param name="size">That of the name and the payload.</param>
    /// <param name="longestSize">The encoded size with all that a store may add.</param>
    /// <returns>Null if the event fits.</returns>
    public string? ErrorOf(UserEvent unsent, int size, int encodedSize, int longestSize)
    {
        // The configured limit is for what users write. A list of nodes has only the limit of the protocol.
        EventMarks marks = unsent.Marks;
        int exemptSize = marks.IgnoresSizeLimit ? encodedSize : (unsent.Target?.NodesSize ?? 0) + marks.ExemptSize;
        return ErrorOf("user event", size, exemptSize, marks.HasSmallLimit, "before")
            ?? ErrorOf("encoded user event", encodedSize, exemptSize, marks.HasSmallLimit, "after")
            ?? ProtocolErrorOf("encoded user event", longestSize, "after");
    }

    private bool Allows(int size, bool hasSmallLimit) => node.Options.UserEventSizeMax is { } configured
        ? size <= configured
        : size <= Limits.OriginalEventSizeMax || (!hasSmallLimit && FindOriginal() is null);

    private string? ErrorOf(string subject, int size, int exemptSize, bool hasSmallLimit, string when)
    {
        if (Allows(size - exemptSize, hasSmallLimit))
        {
            return ProtocolErrorOf(subject, size, when);
        }

        int limit = node.Options.UserEventSizeMax ?? Limits.OriginalEventSizeMax;
        string error = $"{subject} exceeds configured limit of {limit} bytes {when} encoding";
        return node.Options.UserEventSizeMax is null && !hasSmallLimit
            ? $"{error}. That is the default while HashiCorp Serf is a member, as on {FindOriginal()!.Name}. To raise "
                + $"it, set user_event_size_limit (up to {Limits.UserEventSizeMax}) on the agent that sends the event"
            : error;
    }

    private string? ProtocolErrorOf(string subject, int size, string when)
    {
        if (size <= Limits.UserEventSizeMax)
        {
            return null;
        }

        string error = $"{subject} exceeds sane limit of {Limits.UserEventSizeMax} bytes {when} encoding";
        return node.Options.UserEventSizeMax is null ? $"{error}. {FileAdvice}" : error;
    }

    // The original cannot gossip a long event. A member that has failed may return, and would then need the event.
    private ClusterMember? FindOriginal()
    {
        for (int index = 0; index < members.All.Count; index++)
        {
            ClusterMember member = members.All[index];
            if (!member.MayKeepEvents && member.Name != node.Name
                && (member.Status != MemberStatus.Left || member.IsExpected))
            {
                return member;
            }
        }

        return null;
    }
}
