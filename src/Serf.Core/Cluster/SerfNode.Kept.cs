using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.Kept;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;

namespace Serf.Cluster;

// Kept events.
internal sealed partial class SerfNode
{
    public KeptEvents Kept { get; }

    /// <summary>The kept names, with the deleted ones, and the version that each member has.</summary>
    public List<KeptStatus> KeptStatuses(Instant now)
    {
        List<KeptEntry> refused = Kept.Refused.Entries.FindAll(one => Kept.Table.Find(one.Name) is null);
        return
        [
            .. Kept.Table.Entries.ConvertAll(entry => StatusOf(entry, now)),
            .. refused.ConvertAll(entry => StatusOf(entry, now) with { Serial = 0 }),
        ];
    }

    /// <returns>False for a member that is known to have no handler for the name.</returns>
    public bool MayHandle(MemberInfo member, ByteString name) => _workQueue.MayHandle(member.Name, name);

    private KeptStatus StatusOf(KeptEntry entry, Instant now)
    {
        Admission? admission = AdmissionOf(entry.Record);
        List<KeptNode> nodes = KeptStatus.NodesOf(
            entry, MembersOfCluster(now), member => _workQueue.MayHandle(member.Name, entry.Name));

        // A rollback that has stopped halfway is resumed.
        string before = entry.Before is null ? "" : KeptEntry.LabelOf(entry.Before);
        bool goesBack = entry.BegunContent != 0
            ? entry.Before is not null && entry.BegunContent == KeptVersion.ContentOf(entry.Before)
            : !nodes.Exists(node => node.State == KeptNode.Differs && node.Version != before);
        return new KeptStatus(
            entry.Name, Math.Max(entry.Serial, entry.BegunSerial), entry.IsUnfinished, entry.Record, entry.Before,
            admission?.Signer?.Name ?? "", admission?.Rejection ?? "", nodes)
        {
            GoesBack = goesBack,
            IsBeforeVerified = AdmissionOf(entry.Before) is { Rejection: null },
        };
    }

    private Admission? AdmissionOf(UserEvent? record) =>
        record is null ? null : _node.Effects.Gate?.Admit(record, _node.WallTime);

    private void OnStoreDigest(ReadOnlySpan<byte> bytes, Instant now)
    {
        if (StoreDigest.Read(bytes) is not { } digest)
        {
            return;
        }

        _membership.Outdated.OnStoreSeen(digest.Node, now);
        if (Kept.IsOpen && digest.KeptSum != 0)
        {
            _node.Later(at => Kept.Exchange.OnSum(digest.Node, digest.KeptSum, at));
        }
    }

    private HashSet<ByteString> NeededFiles()
    {
        HashSet<ByteString> ids = _workQueue.FilesOfJobs();
        Kept.AddFiles(ids);
        return ids;
    }

    private void SendKept(ByteString wireName, byte[]? payload, Action<string?> onCompleted, Instant now) =>
        SendUserEvent(wireName.Span, payload, coalesce: false, 0, (_, rejection) => onCompleted(rejection?.Text), now);

    // Most names have no target, and are not parsed.
    private EventRejection? RejectionOfKept(ReadOnlySpan<byte> wireName, byte[]? payload) =>
        wireName.IndexOf(KeepMark.TagName.Span) >= 0
        && new UserEvent(0, ByteString.Copy(wireName), payload, coalesce: false) is { Keep: { } mark } sent
            ? EventRejection.Invalid(Kept.RejectionOf(sent, mark))
            : null;
}
