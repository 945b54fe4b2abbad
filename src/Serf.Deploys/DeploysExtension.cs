using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Replication;
using Serf.Deploys.Alarms;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Deploys.Results;
using Serf.Deploys.Runs;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Deploys;

/// <summary>Adds deploys and kept events to a node.</summary>
internal sealed class DeploysExtension : INodeExtension, IVersionFiles
{
    private readonly ClusterNode _cluster;
    private readonly NodeContext _node;
    private readonly DeployDelivery _delivery;
    private readonly StopRepeater _stops;

    public DeploysExtension(ClusterNode cluster)
    {
        ClusterParts parts = cluster.Parts;
        _cluster = cluster;
        _node = parts.Context;
        ResultParts results = cluster.Results;
        Kept = new KeptEvents(
            _node, parts.Members, cluster.Absent, parts.Peers, cluster.Files,
            member => _node.Queues.MayHaveStore(member), SendKept, AskTurns)
        {
            OnSaved = results.Responder.OnResultsChanged,
            Requests = { IsStoreBlocked = () => parts.Events.Stored is { Writer.IsRejected: true } },
        };
        Claims = new ClientClaims(_node);
        parts.Dispatcher.Rules = _delivery = new DeployDelivery(_node, parts.Dispatcher, parts.EventState);
        Commands = new CommandShutdown(_node, parts.Members, results.Collector);
        Reports = new DeployReports(this);
        _stops = new StopRepeater(_node, parts.Members, results);
        cluster.Files.Owners.Versions = this;
        results.Rules = Reports;
        results.Answerers.Add(new RecordAnswerer(this));
        results.OnAsked = Commands.OnAsked;
        results.Collector.OnClosed = _stops.OnClosed;
        results.Collector.OnAnswered = _stops.OnAnswered;
    }

    public KeptEvents Kept { get; }

    public ClientClaims Claims { get; }

    /// <summary>The commands that a stopping agent waits for.</summary>
    public CommandShutdown Commands { get; }

    public DeployReports Reports { get; }

    public LastRollouts Rollouts { get; } = new();

    /// <summary>Null if the host runs no commands and keeps no records.</summary>
    public DeployLink? Link { get; private set; }

    NodePart[] INodeExtension.PartsBeforeStore => [_stops, _delivery.Refusals];

    NodePart[] INodeExtension.PartsAfterStore => [Commands, Kept, Kept.Exchange, Kept.Requests, Kept.Turn, Kept.Copies];

    ulong INodeExtension.StateSum => Kept.Table.Sum;

    /// <summary>A host with a <see cref="HandlerLink"/> calls this once, before the start.</summary>
    /// <param name="rules">Those of its scheduler.</param>
    public void Connect(HandlerLink handlers, DeployRules rules) =>
        handlers.Runner = Link = new DeployLink(_cluster, this, handlers, rules);

    /// <inheritdoc cref="CatchUpTurn.Asker"/>
    public string? AskTurns(TurnSurvey survey, Action<Instant> onEnded, Instant now) => _cluster.BeginRunWatch(
        RecordProbe.Turns, follows: false, retry: default, Limits.RunOutputSizeMax, TurnRound.Timeout,
        new TurnRound(_node, survey, onEnded), now);

    /// <inheritdoc cref="KeptStatus.Verdict"/>
    public string VerdictOf(KeptStatus status) =>
        status.Attempt is { } attempt ? Rollouts.Attempts.VerdictOf(attempt.Record) : "";

    public TurnAnswer AnswerTurns(Instant now)
    {
        TurnAnswer answer = Kept.Requests.AnswerTurns();
        answer.Claims.AddRange(Claims.At(now));
        return answer;
    }

    /// <summary>The kept names, with the deleted ones, and the version that each member has.</summary>
    public List<KeptStatus> KeptStatuses(Instant now) => KeptStatusesOf(_cluster.MembersOfCluster(now));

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
    public bool MayHandle(MemberInfo member, ByteString name) => _node.Queues.MayHandle(member.Name, name);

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

    bool INodeExtension.Owns(SerfMessageType type) => type == SerfMessageType.KeptTable;

    bool INodeExtension.HandleCall(SerfMessageType type, ReadOnlySpan<byte> body, IncomingCall call, Instant now)
    {
        _node.Later(_ => Kept.Exchange.Respond(call.Stream, Kept.IsOpen));
        return true;
    }

    void INodeExtension.OnStoreSeen(StoreDigest? digest, Instant now)
    {
        if (Kept.IsOpen && digest is { KeptSum: not 0 })
        {
            _node.Later(at => Kept.Exchange.OnSum(digest.Node, digest.KeptSum, at));
        }
    }

    void INodeExtension.OnMemberEvent(SerfEventKind kind, ClusterMember member, Instant now)
    {
        Kept.Exchange.OnMemberChanged(now);
        Kept.Copies.Wake(now);
        if (member.Name == _node.Name)
        {
            Kept.Requests.Wake(now);
        }
    }

    string? INodeExtension.EarlierWork => Kept.HadEntries ? "deploys or kept events" : null;

    EventRejection? INodeExtension.RejectionOf(ReadOnlySpan<byte> wireName, byte[]? payload)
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

    void INodeExtension.OnEventAccepted(UserEvent userEvent, Instant now)
    {
        if (userEvent.Keep is { } mark)
        {
            if (_cluster.Results.Responder.HasReportedUnwritable(userEvent.Id))
            {
                userEvent.NoteReportedUnwritable();
            }

            Kept.Accept(userEvent, mark, now);
        }
        else if (Kept.Table.Entries.Count > 0)
        {
            Kept.AcceptPlain(userEvent, now);
        }
    }

    bool INodeExtension.KeepsNodeUp(Instant now) => Commands.Awaited(now) is not null;

    void INodeExtension.FinishWork(TimeSpan limit, bool retires, Action<Instant> onCompleted, Instant now)
    {
        Kept.Requests.Wake(now);
        onCompleted(now);
    }

    HashSet<ByteString> IFileOwner.NeededFiles()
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

    List<ByteString> IFileOwner.SpareFiles(HashSet<ByteString> needed) => Kept.Copies.SpareFiles(needed);

    bool IVersionFiles.IsRemembered(ByteString id) =>
        Kept.Table.Entries.Exists(entry => entry.Versions.Exists(version => version.Files?.Id == id));

    List<UserEvent> IVersionFiles.Steps() => Kept.Table.Steps();

    private KeptStatus StatusOf(KeptEntry entry, List<MemberInfo> members)
    {
        List<KeptNode> nodes = KeptNode.Of(entry, members, member => MayHandle(member, entry.Name));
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

    private void SendKept(ByteString wireName, byte[]? payload, Action<string?> onCompleted, Instant now) =>
        _cluster.SendUserEvent(
            wireName.Span, payload, coalesce: false, 0, (_, rejection) => onCompleted(rejection?.Text), now);
}
