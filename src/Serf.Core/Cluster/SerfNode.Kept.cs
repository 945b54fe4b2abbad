using System;
using System.Collections.Generic;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Replication;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Deploys.Turns;
using Serf.Jobs.Copies;
using Serf.Primitives;

namespace Serf.Cluster;

// Kept events.
internal sealed partial class SerfNode
{
    public KeptEvents Kept { get; }

    public JobCopies JobCopies { get; }

    public ClientClaims Claims => field ??= new(_node);

    public TurnAnswer AnswerTurns(Instant now)
    {
        TurnAnswer answer = Kept.Requests.AnswerTurns();
        answer.Claims.AddRange(Claims.At(now));
        return answer;
    }

    /// <inheritdoc cref="CatchUpTurn.Asker"/>
    public string? AskTurns(TurnSurvey survey, Action<Instant> onEnded, Instant now) => BeginRunWatch(
        RecordProbe.Turns, follows: false, retry: default, Limits.RunOutputSizeMax, TurnRound.Timeout,
        new TurnRound(_node, survey, onEnded), now);

    /// <summary>The kept names, with the deleted ones, and the version that each member has.</summary>
    public List<KeptStatus> KeptStatuses(Instant now) => KeptStatusesOf(MembersOfCluster(now));

    /// <summary>As <see cref="KeptStatuses"/>, by the tags of these members.</summary>
    public List<KeptStatus> KeptStatusesOf(List<MemberInfo> members)
    {
        List<KeptEntry> refused = Kept.Refused.Entries.FindAll(one => Kept.Table.Find(one.Name) is null);
        return
        [
            .. Kept.Table.Entries.ConvertAll(entry => StatusOf(entry, members)),
            .. refused.ConvertAll(entry => StatusOf(entry, members) with { Serial = 0, LacksFiles = false }),
        ];
    }

    /// <returns>False for a member that is known to have no handler for the name.</returns>
    public bool MayHandle(MemberInfo member, ByteString name) => _workQueue.MayHandle(member.Name, name);

    /// <summary>As <see cref="KeptStatuses"/>, and searches for the files that no node is known to have.</summary>
    public List<KeptStatus> CheckKept(Instant now)
    {
        List<KeptStatus> statuses = KeptStatuses(now);
        foreach (KeptStatus status in statuses.FindAll(static one => one.LacksFiles))
        {
            Kept.Copies.Probe(status.Record!, now);
        }

        return statuses;
    }

    private KeptStatus StatusOf(KeptEntry entry, List<MemberInfo> members)
    {
        List<KeptNode> nodes = KeptNode.Of(entry, members, member => _workQueue.MayHandle(member.Name, entry.Name));
        return new KeptStatus(
            entry.Name, entry.NewestSerial, entry.IsUnfinished, entry.Versions.ConvertAll(Remembered),
            AdmissionOf(entry.Record)?.Rejection ?? "", nodes)
        {
            Attempt = entry.NeverKept is { } attempt ? Remembered(attempt) : null,
            Undone = entry.Undone,
            Unselected = KeptNode.Unselected(entry, members, nodes),
            IsSynced = Kept.IsSynced,
            UndoSerial = KeptStatus.UndoTargetOf(entry, nodes)?.Keep!.Serial ?? 0,
            LacksFiles = Kept.Copies.LacksFiles(entry, nodes),
            Holders = Kept.Copies.SpareHoldersOf(entry),
        };
    }

    private RememberedVersion Remembered(UserEvent record) =>
        new(record, AdmissionOf(record) is { Rejection: null, Signer: { } signer } ? signer.Name : "");

    private Admission? AdmissionOf(UserEvent? record) =>
        record is null ? null : _node.Effects.Gate?.Admit(record, _node.WallTime);

    private bool IsOfKeptVersion(ByteString files) =>
        Kept.Table.Entries.Exists(entry => entry.Versions.Exists(version => version.Files?.Id == files));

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

    private FileExchange NewFileExchange(PeerClient peers)
    {
        FileExchange files = new(
            _node, _members, Absent, peers, KeptFiles, IsOfKeptVersion, SpareCopies, _workQueue.JobFiles.UseOf,
            SpareJobCopies);
        _workQueue.JobFiles.OnChanged = files.OnJobsChanged;
        return files;
    }

    private HashSet<ByteString> KeptFiles()
    {
        HashSet<ByteString> ids = new(Kept.Copies.NeededFiles(), ByteString.Comparer);
        foreach (KeptEntry entry in Kept.Table.Entries)
        {
            if (entry.OwnTrial?.Files is { } files)
            {
                ids.Add(files.Id);
            }
        }

        return ids;
    }

    private List<ByteString> SpareCopies() => Kept.Copies.SpareFiles(_workQueue.JobFiles.NeededIds());

    private List<ByteString> SpareJobCopies() => JobCopies.SpareFiles(KeptFiles());

    private void SendKept(ByteString wireName, byte[]? payload, Action<string?> onCompleted, Instant now) =>
        SendUserEvent(wireName.Span, payload, coalesce: false, 0, (_, rejection) => onCompleted(rejection?.Text), now);

    private EventRejection? RejectionOfKept(ReadOnlySpan<byte> wireName, byte[]? payload)
    {
        // Most names have no target, and are not parsed.
        if (wireName.IndexOf(KeepMark.TagName.Span) < 0 && wireName.IndexOf(BeforeFilter.Prefix) < 0)
        {
            return null;
        }

        UserEvent sent = new(0, ByteString.Copy(wireName), payload, coalesce: false);
        if (BeforeFilter.NameIn(sent) is { } deploy)
        {
            return EventRejection.Invalid(Kept.RejectionOfMigration(deploy));
        }

        return sent.Keep is { } mark ? EventRejection.Invalid(Kept.RejectionOf(sent, mark)) : null;
    }
}
