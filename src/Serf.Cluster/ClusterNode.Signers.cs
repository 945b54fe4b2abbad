using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Cluster;

// What a sender can know about the signers of the members (docs/protocol/signatures.md#what-senders-know).
internal abstract partial class ClusterNode
{
    private Signers OwnSigners => _node.MemberSigners.Own;

    /// <summary>Whether this node's handlers run for the name only with a signature.</summary>
    public bool NeedsSignature(ByteString name) => OwnSigners.Of(name) is not null;

    /// <summary>Tells the members of the gate's present signers. The host may call this before the start.</summary>
    public void AnnounceSigners(Instant now)
    {
        _node.MemberSigners.RememberOwn();
        _operations.Tags.SetSigners(OwnSigners.Summary, now);
        Array.ForEach(_extensions, extension => extension.OnSignersChanged(now));
    }

    /// <summary>What the other live member at this address has announced.</summary>
    /// <returns>Null if there is none, or if this node does not know its signers.</returns>
    public Signers? SignersAt(string address)
    {
        List<ClusterMember> found = _members.FindOthers(
            member => member.Status == MemberStatus.Alive && member.Address.Canonical().ToString() == address);
        return found is [{ } only] ? _node.MemberSigners.Of(only.Signers) : null;
    }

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
    /// Finds out whether an event or a query would be refused wherever it could run. A node that does not refuse it may
    /// handle it even without a handler: it may have a stream, or get a worker later. A job cannot wait for that if it
    /// has a worker, because it fails there.
    /// </summary>
    /// <param name="wireName">The name, with its signature if it has one.</param>
    /// <param name="target">Null for all nodes.</param>
    /// <param name="countsThisNode">False if nothing here can ever read it.</param>
    /// <returns>Null unless that is certain.</returns>
    public string? RefusalByAll(
        ByteString wireName, EventTarget? target, bool countsThisNode, Instant now, bool isQuery = false)
    {
        ByteString name = EventTarget.NameIn(Signature.TakeFrom(wireName, out Signature? signature));
        if (signature is not null && RefusalForOwnClock(name, signature, target, now) is { } byClock)
        {
            return byClock;
        }

        bool isJob = !isQuery && target?.Marks.Keep is null && _node.Queues.IsQueue(name);
        bool isAcceptedWithoutHandler = false;
        string? refusal = null;
        string? ofWorker = null;
        foreach ((ByteString member, SignerSummary signers) in Recipients(target, countsThisNode, now))
        {
            // Not every member's clock is known, so any other member's may stand for it, but never this node's.
            string? reason = _node.MemberSigners.IsProtectedOn(signers, name)
                ? RefusalBy(signers, name, signature, member == Name ? [_node.WallTime] : Health.OtherClocks(now))
                : null;
            if (reason is not null)
            {
                refusal = reason;
                ofWorker ??= isJob && _node.Queues.IsWorker(member, name) ? reason : null;
            }
            else if (!isJob || MayRun(member, name))
            {
                return null;
            }
            else
            {
                isAcceptedWithoutHandler = true;
            }
        }

        return isAcceptedWithoutHandler ? ofWorker : refusal;
    }

    /// <summary>Finds the nodes that may have a handler for an event, and do not accept it now.</summary>
    /// <inheritdoc cref="RefusalByAll" path="/param"/>
    /// <param name="lifetime">The seconds until the event expires; 0 for never.</param>
    /// <returns>A warning for the sender; null if no such node is known.</returns>
    public string? RefusalBySome(ByteString wireName, EventTarget? target, Instant now, uint lifetime = 0)
    {
        ByteString name = EventTarget.NameIn(Signature.TakeFrom(wireName, out Signature? signature));
        (ByteString Member, string Reason)? first = null;
        int count = 0;
        foreach ((ByteString member, SignerSummary signers) in Recipients(target, countsThisNode: true, now))
        {
            bool isProtected = _node.MemberSigners.IsProtectedOn(signers, name);
            if (!isProtected && lifetime == 0)
            {
                continue;
            }

            long? clock = member == Name ? _node.WallTime : Health.ClockOf(member, now);
            string? reason = isProtected ? RefusalBy(signers, name, signature, clock is { } time ? [time] : []) : null;
            if (lifetime > 0 && clock > _node.WallTime + (lifetime * 1000L))
            {
                reason ??= WrongClock.OfExpiry(_node.WallTime - clock.Value);
            }

            if (reason is not null && MayRun(member, name))
            {
                first ??= (member, reason);
                count++;
            }
        }

        if (first is not { } found)
        {
            return null;
        }

        string others = count > 1 ? $" and {count - 1} more" : "";
        return $"it may not run on {VisibleText.Of(found.Member.ToString())}{others}: {found.Reason}";
    }

    private string? RefusalForOwnClock(ByteString wireName, Instant now)
    {
        UserEvent unsent = new(0, wireName, null, coalesce: false);
        return unsent.Signature is null ? null : RefusalForOwnClock(unsent.Name, unsent.Signature, unsent.Target, now);
    }

    // That this node would run the event does not count if its own clock is the wrong one.
    private string? RefusalForOwnClock(ByteString name, Signature signature, EventTarget? target, Instant now)
    {
        long own = _node.WallTime;
        if (_clocks.Judge(now, out long error) != ClockVerdict.Outvoted || WrongClock.Of(signature, [own]) is not null)
        {
            return null;
        }

        bool isCheckedByOthers = Recipients(target, countsThisNode: false, now)
            .Any(member => _node.MemberSigners.IsProtectedOn(member.Signers, name));
        return isCheckedByOthers ? WrongClock.Of(signature, [own - error]) : null;
    }

    // For a node that protects the name.
    private string? RefusalBy(SignerSummary signers, ByteString name, Signature? signature, IEnumerable<long> clocks) =>
        signature is null
            ? FailureText.Unsigned
            : _node.MemberSigners.Of(signers)?.RejectionOfKey(name, signature) ?? WrongClock.Of(signature, clocks);

    private bool MayRun(ByteString member, ByteString name) =>
        _node.Queues.IsWorker(member, name) || _node.Queues.MayHandle(member, name);

    private IEnumerable<(ByteString Name, SignerSummary Signers)> Recipients(
        EventTarget? target, bool countsThisNode, Instant now)
    {
        if (countsThisNode && IsSelected(target, Name, Tags))
        {
            yield return (Name, OwnSigners.Summary);
        }

        foreach (MemberInfo member in OtherRecipients(now))
        {
            if (IsCounted(member) && (member.HasUnknownTags || IsSelected(target, member.Name, member.Tags)))
            {
                yield return (member.Name, member.Signers);
            }
        }
    }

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
