using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster;

// What a sender can know about the signers of the members (docs/protocol/signatures.md#what-senders-know).
internal sealed partial class SerfNode
{
    private Signers OwnSigners => _node.Effects.Gate?.Signers ?? Signers.None;

    /// <summary>Tells the members of the gate's present signers. The host may call this before the start.</summary>
    public void AnnounceSigners(Instant now) => _operations.Tags.SetSigners(OwnSigners.Summary, now);

    /// <summary>The entries of the members whose signers may cover more names than this node's.</summary>
    public SortedSet<string> SignedNamesOfMembers(Instant now)
    {
        SortedSet<string> names = new(StringComparer.Ordinal);
        if (OwnSigners.CoversAll)
        {
            return names;
        }

        uint own = OwnSigners.Summary.Digest;
        foreach (MemberInfo member in OtherRecipients(now))
        {
            if (member.Signers.Digest != own && IsCounted(member))
            {
                names.UnionWith(member.Signers.Names());
            }
        }

        return names;
    }

    /// <summary>
    /// Finds out whether an event or a query would be refused wherever it arrives. A node that does not refuse it may
    /// handle it even without a handler: it may have a stream, or get a worker later.
    /// </summary>
    /// <param name="wireName">The name, with its signature if it has one.</param>
    /// <param name="target">Null for all nodes.</param>
    /// <param name="countsThisNode">False if nothing here can ever read it.</param>
    /// <returns>Null unless that is certain.</returns>
    public string? RefusalByAll(ByteString wireName, EventTarget? target, bool countsThisNode, Instant now)
    {
        ByteString name = EventTarget.NameIn(Signature.TakeFrom(wireName, out Signature? signature));
        string? refusal = null;
        if (countsThisNode && IsSelected(target, Name, Tags))
        {
            if (OwnSigners.Of(name) is null)
            {
                return null;
            }

            refusal = OwnSigners.RejectionOfKey(name, signature) ?? WrongClock.Of(signature!, [_node.WallTime]);
            if (refusal is null)
            {
                return null;
            }
        }

        string? wrongClock = null;
        foreach (MemberInfo member in OtherRecipients(now))
        {
            if (!IsCounted(member) || !(member.HasUnknownTags || IsSelected(target, member.Name, member.Tags)))
            {
                continue;
            }

            Signers? signers = SignersOf(member);
            bool needsSignature = signers is null ? member.Signers.CoversAll : signers.Of(name) is not null;
            if (!needsSignature)
            {
                return null;
            }

            refusal = signature is null ? FailureText.Unsigned : signers?.RejectionOfKey(name, signature);

            // Not every member's clock is known, so any other member's may stand for it, but never this node's.
            refusal ??= wrongClock ??= WrongClock.Of(signature!, Health.OtherClocks(now));
            if (refusal is null)
            {
                return null;
            }
        }

        return refusal;
    }

    /// <returns>Null if the member's tag does not tell.</returns>
    private Signers? SignersOf(MemberInfo member) =>
        member.Signers.Digest == OwnSigners.Summary.Digest ? OwnSigners : KeyHints.Read(member.Signers.Hints);

    private static bool IsSelected(EventTarget? target, ByteString name, Tags tags) =>
        target is null || target.IsEverybody || target.Selects(name, tags);

    // A member that is down gets an event when it returns.
    private static bool IsCounted(MemberInfo member) =>
        member.Status is MemberStatus.Alive or MemberStatus.Leaving || member.IsExpected;

    // One at a time, because on most clusters the first one decides.
    private IEnumerable<MemberInfo> OtherRecipients(Instant now)
    {
        for (int index = 0; index < _members.Count; index++)
        {
            if (_members.At(index) is { } member && member.Name != Name)
            {
                yield return member.Status == MemberStatus.Alive ? member.Info : InfoForEvents(member);
            }
        }

        foreach (ByteString name in Absent.Unseen(now))
        {
            yield return Absent.InfoOf(name, now);
        }
    }
}
