using System.Collections.Generic;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>
/// Finds a newer version that outdates a failed event (<c>docs/protocol/commands.md#counted-nodes</c>). Every node
/// receives every event, so it can tell what the others were sent. One thread at a time uses this.
/// </summary>
/// <param name="retried">The failed event.</param>
/// <param name="needsSignature">Unsigned events of the name start no handler.</param>
internal sealed class EventVersions(UserEvent retried, bool needsSignature)
{
    // The last event for each target. Their order has no effect.
    private readonly Dictionary<ByteString, UserEvent> _last = new(ByteString.Comparer);

    // The other parts of the event's series.
    private readonly List<UserEvent> _parts = [];

    public UserEvent Retried => retried;

    /// <summary>A newer version that a handler of this node has run for; null for none.</summary>
    public EventId? RunHere { get; set; }

    /// <summary>Takes any event, in any order, also twice.</summary>
    public void Add(UserEvent other)
    {
        if (!IsOtherVersion(other))
        {
            return;
        }

        if (other.Series != default && other.Series == retried.Series)
        {
            _parts.Add(other);
        }
        else if (_last.GetValueOrDefault(other.MergeName, retried).IsBefore(other))
        {
            _last[other.MergeName] = other;
        }
    }

    /// <param name="others">The other members.</param>
    /// <returns>Why the retry would leave mixed versions; null if it would not.</returns>
    public string? Refusal(List<MemberInfo> others)
    {
        // A series that has stopped in its first part has not named the nodes that it was meant for.
        EventTarget? target = retried.Series != default && _parts.Count == 0
            ? retried.Target!.WithNodes([])
            : retried.Target;
        foreach (MemberInfo member in others)
        {
            bool isMeant = Selects(target, member) || _parts.Exists(part => Selects(part.Target, member));
            if (isMeant && LastFor(member) is { } last && retried.IsOutdatedBy(last))
            {
                return $"the newer event {last.Id} was sent to {member.Name}";
            }
        }

        return null;
    }

    private static bool Selects(EventTarget? target, MemberInfo member) =>
        target is null || target.IsEverybody || target.Selects(member.Name, member.Tags);

    private bool IsOtherVersion(UserEvent other)
    {
        if (other.Name != retried.Name || other.Id == retried.Id)
        {
            return false;
        }

        // These start no handler of the name.
        if (other.Marks.Role is not (EventRole.Plain or EventRole.KeptBatch) || other.Files is { IsFetchOnly: true })
        {
            return false;
        }

        return !needsSignature || other.Signature is not null;
    }

    private UserEvent? LastFor(MemberInfo member)
    {
        UserEvent? last = null;
        foreach (UserEvent one in _last.Values)
        {
            bool isLater = last is null || last.IsBefore(one);
            if (isLater && Selects(one.Target, member))
            {
                last = one;
            }
        }

        return last;
    }
}
