using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Deploys.Kept;

/// <summary>
/// Owns this node's table of kept events (<c>docs/protocol/kept.md</c>): it decides which records enter it, and saves
/// it. <see cref="KeptRequests"/> brings the handlers up to date with it.
/// </summary>
internal sealed class KeptEvents : NodePart
{
    // Serials only order, so a wrong clock does no harm. But one step must not use them up.
    private const ulong SerialStepMax = 100UL * 366 * 24 * 3600 * 1000;

    private static readonly TimeSpan _saveInterval = TimeSpan.FromSeconds(5);

    private IKeptHost? _host;
    private Action<byte[], Action<string?, Instant>>? _write;
    private bool _isSaving;
    private string? _saveError;

    // The events whose senders wait for the disk: those of the write in progress, and those of the next one.
    private List<EventId> _saving = [];
    private List<EventId> _unsaved = [];

    /// <param name="send">Sends an event with this name and payload, and calls back with null or the error.</param>
    public KeptEvents(
        NodeContext node, IMemberView members, AbsentMembers absent, PeerClient peers, FileExchange files,
        Predicate<ClusterMember> mayHaveStore, KeptRequests.Sender send, CatchUpTurn.Asker ask)
        : base(node)
    {
        Exchange = new KeptExchange(
            node, members, absent, peers, Table, mayHaveStore, (record, now) => _ = Take(record, now),
            _ => Requests!.Update());
        Turn = new CatchUpTurn(node, members, ask, now => Requests!.Wake(now));
        Requests = new KeptRequests(
            node, Table, Refused, Exchange, files, Turn, send, (tags, now) => _host!.SetTags(tags, now), Save);
        Copies = new KeptCopies(node, members, Table, files, mayHaveStore);
    }

    public KeptTable Table { get; } = new();

    /// <summary>The records that the signers have refused since the start. They never run.</summary>
    public KeptTable Refused { get; } = new();

    public KeptExchange Exchange { get; }

    public KeptRequests Requests { get; }

    public CatchUpTurn Turn { get; }

    public KeptCopies Copies { get; }

    /// <summary>The ID of this node's cluster; empty if it has none. Set it before the start.</summary>
    public ByteString Cluster { get; set; }

    /// <summary>False without an event store.</summary>
    public bool IsOpen => _host is not null;

    /// <summary>The disk has the whole table.</summary>
    public bool IsSynced => !_isSaving && DueAt == Instant.Never;

    /// <summary>Runs when <see cref="IsSaved"/> or <see cref="RefusalOf"/> may have changed for an event.</summary>
    public Action<EventId, Instant>? OnSaved { get; set; }

    /// <summary>Earlier agents have left deploys or kept events in the table.</summary>
    public bool HadEntries { get; private set; }

    public override Instant Deadline => _isSaving ? Instant.Never : DueAt;

    /// <summary>Call this once, before the start, and before any handler can run.</summary>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public void Open(IStateDirectory directory, DiskRunner disk, IKeptHost host, Instant now)
    {
        StateFile file = new(directory, KeptTable.FileName, KeptTable.Format);
        FileContent content = file.Open(Node.Log);
        Table.Load(content.Body);
        HadEntries = Table.Entries.Count > 0;
        _host = host;
        _write = (body, onCompleted) => disk(() => file.Replace(body), onCompleted);
        if (content.IsDamaged)
        {
            Save(now);
        }

        if (!content.IsMissing)
        {
            Exchange.Compare(now);
            Requests.Update();
            Copies.Wake(now);
        }
    }

    /// <summary>The node has accepted a marked event. Handlers have not received it yet.</summary>
    public void Accept(UserEvent userEvent, KeepMark mark, Instant now)
    {
        if (!IsOpen)
        {
            return;
        }

        if (userEvent.IsKeptRecord)
        {
            bool hasChanged = Take(new UserEvent(0, userEvent.WireName, userEvent.Payload ?? [], coalesce: false), now);
            if (hasChanged || _isSaving || DueAt != Instant.Never)
            {
                _unsaved.Add(userEvent.Id);
                Save(now);
            }

            return;
        }

        // A node that runs no commands cannot check a deploy, like an event whose name it does not protect.
        if (userEvent.Admission is { Rejection: not (null or SignatureGate.NoCommands) })
        {
            return;
        }

        if (mark.Step == KeepStep.Batch)
        {
            RecordBatch(userEvent, mark, now);
        }

        // The event may have waited for long, on this node or on another. This node's own are new, and so is a
        // deploy, which starts now or never.
        bool isOwnBatch = userEvent.IsOwn && mark.Step == KeepStep.Batch;
        if (userEvent.IsForThisNode && !isOwnBatch && !userEvent.IsDeploy)
        {
            Exchange.Compare(now);
        }

        Requests.Update();
    }

    /// <summary>The node has accepted an event without a mark. For a kept name, that is a canary.</summary>
    public void AcceptPlain(UserEvent userEvent, Instant now)
    {
        if (Table.Find(userEvent.Name) is not { Record: { } record, IsUnfinished: false, BegunContent: 0 } entry)
        {
            return;
        }

        // No handler runs for these.
        if (record.IsDeploy || userEvent is { Command: not null } or { Files.IsFetchOnly: true }
            or { Admission.Rejection: not null })
        {
            return;
        }

        // The kept rollout has replaced it.
        bool isEarlier = record.Details is { } details
            ? userEvent.LamportTime < details.LamportTime
            : userEvent.SentAt != 0 && (ulong)userEvent.SentAt <= entry.Serial;
        if (isEarlier)
        {
            return;
        }

        if (ContentHash.OfVersion(userEvent) != ContentHash.OfVersion(record))
        {
            entry.BegunContent = ContentHash.OfVersion(userEvent);
            Save(now);
        }
    }

    /// <summary>The disk has all that this record has changed.</summary>
    public bool IsSaved(EventId id) => !_unsaved.Contains(id) && !_saving.Contains(id);

    /// <returns>Why a received record is not the latest on the disk; null if it is, or will be.</returns>
    public string? RefusalOf(UserEvent record)
    {
        if (Check(record) is { } error)
        {
            return error;
        }

        if (record.Keep!.Step == KeepStep.Attempt)
        {
            return null;
        }

        if (Table.Find(record.Name) is not { } entry || entry.Serial < record.Keep!.Serial)
        {
            return "the record was not stored";
        }

        if (entry.Latest!.WireName != record.WireName)
        {
            return "a later rollout is kept";
        }

        return IsSaved(record.Id) ? null : _saveError;
    }

    /// <returns>A warning for each record that a new node with this node's signers would refuse.</returns>
    public List<string> SignerWarnings()
    {
        List<string> warnings = [];
        foreach (KeptEntry entry in Table.Entries)
        {
            if (entry.Record is { } record && SignerErrorOf(record) is { } error)
            {
                warnings.Add($"new nodes refuse the kept event '{entry.Name}': {error}. Let a signer repeat it");
            }
        }

        return warnings;
    }

    /// <returns>Why this node does not send a marked event for a client; null if it does.</returns>
    public string? RejectionOf(UserEvent sent, KeepMark mark)
    {
        if (!IsOpen)
        {
            return "deploys and kept events need an agent with an event store";
        }

        string? flaw = sent.IsKeptRecord ? Check(sent) : FlawOf(sent);
        if (flaw is not null)
        {
            return flaw;
        }

        KeptEntry? entry = Table.Find(sent.Name);
        bool signsAgain = mark.Step == KeepStep.Record && entry?.Before is { } before
            && mark.Serial == before.Keep!.Serial + 1 && entry.Find(ContentHash.OfVersion(sent)) == before;
        if (!signsAgain && entry?.ReplacementOf(mark) is { } replacement)
        {
            return replacement;
        }

        if (entry?.Record?.Signature is not null && sent.Signature is null)
        {
            return $"'{sent.Name}' is kept with a signature, and this is not signed. Use -sign";
        }

        if (mark.Step == KeepStep.Deletion)
        {
            return null;
        }

        if (!sent.IsDeploy && Node.Queues.IsQueue(sent.Name))
        {
            return $"'{sent.Name}' is a work queue, and jobs cannot be kept";
        }

        if (entry?.Record is { } record && record.IsDeploy != sent.IsDeploy)
        {
            return $"'{sent.Name}' is kept as {(record.IsDeploy ? "a deploy" : "an event")}. Use another name";
        }

        return Table.RefusalOfName(sent);
    }

    /// <returns>Null unless this node would send no batch of the deploy whose <c>-before</c> this is.</returns>
    public string? RejectionOfMigration(ByteString name)
    {
        if (Table.Find(name) is not { } entry)
        {
            return null;
        }

        // The command has no serial, but none is above that of the last deploy. A deletion removes that attempt.
        KeepMark batch = new(KeepStep.Batch, entry.LastDeploy?.Keep!.Serial ?? 0);
        return entry.ReplacementOf(batch) is { } replacement ? $"-before has not run, because {replacement}" : null;
    }

    public override void Advance(Instant now)
    {
        Invariant.Holds(!_isSaving, "the file has one write at a time");
        DueAt = Instant.Never;
        _isSaving = true;
        _saving = _unsaved;
        _unsaved = [];
        _write!(Table.Encode(), (error, end) =>
        {
            List<EventId> ended = _saving;
            if (error is not null)
            {
                Node.ThrottledLog.Write(end, LogLevel.Err, $"serf: Cannot save the kept events: {error}");
                _unsaved.AddRange(ended[^Math.Min(ended.Count, KeptTable.EntryCountMax)..]);
                DueAt = end + _saveInterval;
            }

            _isSaving = false;
            _saving = [];
            _saveError = error;
            ended.ForEach(id => OnSaved?.Invoke(id, end));
        });
    }

    public override void Verify()
    {
        Table.Verify();
        Refused.Verify();
        Invariant.Holds(IsOpen || Table.Entries.Count == 0, "a node without a store keeps nothing");
        Invariant.Holds(_isSaving || _saving.Count == 0);
        Invariant.Holds(_unsaved.Count == 0 || DueAt != Instant.Never, "a write is due while a sender waits for it");
    }

    // Records that a rollout has begun.
    private void RecordBatch(UserEvent batch, KeepMark mark, Instant now)
    {
        if (batch.Files is { IsFetchOnly: true } || FlawOf(batch) is not null)
        {
            return;
        }

        KeptEntry? entry = Table.Use(batch.Name);
        if (entry is null || mark.Serial <= entry.BegunSerial)
        {
            return;
        }

        // A rollout that repeats the kept version leaves no node with another one.
        ulong content = ContentHash.OfVersion(batch);
        if (entry is { Record: { } record, IsUnfinished: false } && ContentHash.OfVersion(record) == content)
        {
            return;
        }

        entry.BegunSerial = mark.Serial;
        entry.BegunContent = content;
        Save(now);
    }

    private void Save(Instant now) => DueAt = Instant.Min(DueAt, now);

    private string? FlawOf(UserEvent marked)
    {
        if (marked.Name.Length is 0 or > KeptEntry.NameSizeMax || marked.Name.Span.ContainsAny("\0,="u8))
        {
            return $"a kept name has 1 to {KeptEntry.NameSizeMax} bytes, and no comma or equals sign";
        }

        ulong known = Math.Max(Table.Find(marked.Name)?.Serial ?? 0, (ulong)Math.Max(Node.WallTime, 0));
        if (marked.Keep!.Serial > known + SerialStepMax)
        {
            return "the client's clock is more than a hundred years ahead of this node's";
        }

        if (marked.Details is { Cluster.IsEmpty: false } details && !Cluster.IsEmpty && details.Cluster != Cluster)
        {
            return "it was kept in another cluster";
        }

        return null;
    }

    private string? SignerErrorOf(UserEvent record) => Node.Effects.Gate?.Admit(record, Node.WallTime)?.Rejection;

    private string? Check(UserEvent record) => FlawOf(record) ?? SignerErrorOf(record) ?? DeployErrorOf(record);

    // Otherwise anybody who may send events could take a deploy, and its tag, from all nodes.
    private string? DeployErrorOf(UserEvent record)
    {
        bool replacesDeploy = !record.IsDeploy
            && Table.Find(record.Name) is { Record.IsDeploy: true } entry && record.Keep!.Serial >= entry.Serial;
        return replacesDeploy && Node.Effects.Gate?.SignersOf(record.Name, isCommand: true) is not null
            ? $"'{record.Name}' is kept as a deploy, which only a run signer can replace or delete"
            : null;
    }

    /// <returns>Whether the table has changed.</returns>
    private bool Take(UserEvent record, Instant now)
    {
        KeptEntry? entry = Table.Find(record.Name);
        if (entry?.Has(record.Id) == true)
        {
            return false;
        }

        if (Check(record) is { } error)
        {
            Refuse(record, error, now);
            return false;
        }

        entry = Table.Use(record.Name);
        if (entry is null)
        {
            Refuse(record, "too many names are kept", now);
            return false;
        }

        if (!entry.Add(record))
        {
            return false;
        }

        Save(now);
        Requests.Update();
        Copies.OnStepTaken(now);
        return true;
    }

    private void Refuse(UserEvent record, string reason, Instant now)
    {
        Node.ThrottledLog.Write(now, LogLevel.Warn, $"serf: Refusing the kept event '{record.Name}': {reason}");
        if (FlawOf(record) is null && SignerErrorOf(record) is not null && record.Keep!.Step != KeepStep.Attempt)
        {
            Refused.Use(record.Name)?.Add(record);
            Requests.Wake(now);
        }
    }
}
