using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Kept;

/// <summary>
/// Owns this node's table of kept events (<c>docs/protocol/kept.md</c>): it decides which records enter it, and saves
/// it. <see cref="KeptRequests"/> brings the handlers up to date with it.
/// </summary>
internal sealed class KeptEvents : NodePart
{
    private static readonly TimeSpan _saveInterval = TimeSpan.FromSeconds(5);

    private IKeptHost? _host;
    private bool _isSaving;
    private string? _saveError;

    // The events whose senders wait for the disk: those of the write in progress, and those of the next one.
    private List<EventId> _saving = [];
    private List<EventId> _unsaved = [];

    /// <param name="send">Sends an event with this name and payload, and calls back with null or the error.</param>
    public KeptEvents(
        NodeContext node, IMemberView members, AbsentMembers absent, PeerClient peers,
        Predicate<ClusterMember> mayHaveStore, KeptRequests.Sender send)
        : base(node)
    {
        Exchange = new KeptExchange(
            node, members, absent, peers, Table, mayHaveStore, (record, now) => _ = Take(record, now),
            _ => Requests!.Update());
        Requests = new KeptRequests(node, Table, Exchange, send, (tags, now) => _host!.SetTags(tags, now), Save);
    }

    public KeptTable Table { get; } = new();

    /// <summary>The records that the signers have refused since the start. They are only shown.</summary>
    public KeptTable Refused { get; } = new();

    public KeptExchange Exchange { get; }

    public KeptRequests Requests { get; }

    /// <summary>False without an event store.</summary>
    public bool IsOpen => _host is not null;

    /// <summary>Runs when <see cref="IsSaved"/> or <see cref="RefusalOf"/> may have changed for an event.</summary>
    public Action<EventId, Instant>? OnSaved { get; set; }

    public override Instant Deadline => _isSaving ? Instant.Never : DueAt;

    /// <summary>Call this once, before the start, and before any handler can run.</summary>
    /// <param name="content">The file; empty if there is none.</param>
    /// <exception cref="SerfException">A later release has written the file.</exception>
    public void Open(ReadOnlySpan<byte> content, IKeptHost host, Instant now)
    {
        _host = host;
        if (!content.IsEmpty && !Table.TryLoad(content))
        {
            Node.Log.Write(LogLevel.Err, "serf: Event store: the file 'kept' is damaged; members will replace it");
        }

        if (!content.IsEmpty)
        {
            Exchange.Compare(now);
            Requests.Update();
        }
    }

    /// <summary>The IDs of the files that never age out.</summary>
    public void AddFiles(HashSet<ByteString> ids) =>
        Table.Records().ForEach(record => _ = record.Files is { } files && ids.Add(files.Id));

    /// <summary>The node has accepted a marked event. Handlers have not received it yet.</summary>
    public void Accept(UserEvent userEvent, KeepMark mark, Instant now)
    {
        if (!IsOpen || userEvent.Admission is { Rejection: not null })
        {
            return;
        }

        if (userEvent.IsKeptRecord)
        {
            if (Take(new UserEvent(0, userEvent.WireName, userEvent.Payload ?? [], coalesce: false), now)
                || _isSaving || DueAt != Instant.Never)
            {
                _unsaved.Add(userEvent.Id);
                Save(now);
            }

            return;
        }

        if (mark.Step == KeepStep.Batch && userEvent.Files is not { IsFetchOnly: true }
            && FlawOf(userEvent) is null && Table.Use(userEvent.Name) is { } entry && mark.Serial > entry.BegunSerial
            && (entry.Record is not { } record || entry.IsUnfinished
                || KeptVersion.ContentOf(record) != KeptVersion.ContentOf(userEvent)))
        {
            (entry.BegunSerial, entry.BegunContent) = (mark.Serial, KeptVersion.ContentOf(userEvent));
            Save(now);
        }

        // The event may have waited for long, on this node or on another. This node's own are new.
        if (userEvent.IsForThisNode && !(userEvent.IsOwn && mark.Step == KeepStep.Batch))
        {
            Exchange.Compare(now);
        }

        Requests.Update();
    }

    /// <summary>The node has accepted an event without a mark. For a kept name, that is a canary.</summary>
    public void AcceptPlain(UserEvent userEvent, Instant now)
    {
        if (Table.Find(userEvent.Name) is { Record: { } record, IsUnfinished: false, BegunContent: 0 } entry
            && userEvent is { Command: null, Files: not { IsFetchOnly: true }, Admission: not { Rejection: not null } }
            && (userEvent.SentAt == 0 || (ulong)userEvent.SentAt > entry.Serial)
            && KeptVersion.ContentOf(userEvent) != KeptVersion.ContentOf(record))
        {
            entry.BegunContent = KeptVersion.ContentOf(userEvent);
            Save(now);
        }
    }

    /// <summary>The disk has all that this record has changed.</summary>
    public bool IsSaved(EventId id) => !_unsaved.Contains(id) && !_saving.Contains(id);

    /// <returns>Why a received record is not the latest on the disk; null if it is, or will be.</returns>
    public string? RefusalOf(UserEvent record) => Check(record)
        ?? (Table.Find(record.Name) is not { } entry || entry.Serial < record.Keep!.Serial ? "the record was not stored"
            : entry.Latest!.WireName != record.WireName ? "a later rollout is kept"
            : IsSaved(record.Id) ? null
            : _saveError);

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
        KeptEntry? entry = Table.Find(sent.Name);
        return !IsOpen ? "kept events need an agent with an event store"
            : (sent.IsKeptRecord ? Check(sent) : FlawOf(sent)) is { } flaw ? flaw
            : mark.Serial < entry?.Serial ? $"a later rollout of '{sent.Name}' is kept, or was deleted"
            : entry?.Record?.Signature is not null && sent.Signature is null
                ? $"'{sent.Name}' is kept with a signature, and this is not signed. Use -sign"
            : mark.Step == KeepStep.Deletion ? null
            : Node.Observer.IsQueue(sent.Name) ? $"'{sent.Name}' is a work queue, and jobs cannot be kept"
            : entry?.Record is { } record && !HasFiltersOf(record, sent)
                ? $"'{sent.Name}' is kept for other nodes ({record.Target?.ToString() ?? "all"}). Use the same -tag, "
                    + $"or first run: serf kept -delete {sent.Name}"
            : entry is not { IsDeleted: false }
                && Table.Entries.FindAll(static one => !one.IsDeleted).Count >= KeepMark.NameCountMax
                ? $"at most {KeepMark.NameCountMax} names can be kept. Remove one with: serf kept -delete NAME"
            : null;
    }

    public override void Advance(Instant now)
    {
        (DueAt, _isSaving, _saving, _unsaved) = (Instant.Never, true, _unsaved, []);
        _host!.Save(Table.ToFile(), (error, end) =>
        {
            List<EventId> ended = _saving;
            if (error is not null)
            {
                Node.ThrottledLog.Write(end, LogLevel.Err, $"serf: Cannot save the kept events: {error}");
                _unsaved.AddRange(ended[^Math.Min(ended.Count, KeptTable.EntryCountMax)..]);
                DueAt = end + _saveInterval;
            }

            (_isSaving, _saving, _saveError) = (false, [], error);
            ended.ForEach(id => OnSaved?.Invoke(id, end));
        });
    }

    // A batch may lack one filter, to make room for its mark.
    private static bool HasFiltersOf(UserEvent record, UserEvent sent)
    {
        List<KeyValuePair<ByteString, ByteString>> kept = [.. record.Target?.Filters ?? []];
        List<KeyValuePair<ByteString, ByteString>> given = [.. sent.Target?.Filters ?? []];
        return (given.Count == kept.Count || (kept.Count == EventTarget.TagCountMax && sent.Rollout != default))
            && given.TrueForAll(one => kept.Exists(other => other.Key == one.Key && other.Value == one.Value));
    }

    private void Save(Instant now) => DueAt = Instant.Min(DueAt, now);

    private string? FlawOf(UserEvent marked) =>
        marked.Name.Length is 0 or > KeptEntry.NameSizeMax || marked.Name.Span.ContainsAny("\0,="u8)
            ? $"a kept name has 1 to {KeptEntry.NameSizeMax} bytes, and no comma or equals sign"
        : marked.Keep!.Serial > (ulong)(Node.WallTime + SignatureGate.LeadMillisecondsMax)
            ? "the client's clock is more than 10 minutes ahead of this node's"
        : null;

    private string? SignerErrorOf(UserEvent record) => Node.Effects.Gate?.Admit(record, Node.WallTime)?.Rejection;

    private string? Check(UserEvent record) => FlawOf(record) ?? SignerErrorOf(record);

    /// <returns>Whether the table has changed.</returns>
    private bool Take(UserEvent record, Instant now)
    {
        KeptEntry? entry = Table.Find(record.Name);
        if (entry?.Latest?.Id == record.Id || entry?.Previous?.Id == record.Id)
        {
            return false;
        }

        string? error = Check(record);
        if (error is not null || (entry = Table.Use(record.Name)) is null)
        {
            error ??= "too many names are kept";
            Node.ThrottledLog.Write(now, LogLevel.Warn, $"serf: Refusing the kept event '{record.Name}': {error}");
            _ = SignerErrorOf(record) is not null && Refused.Use(record.Name)?.Add(record) == true;
            return false;
        }

        if (!entry.Add(record))
        {
            return false;
        }

        Save(now);
        Requests.Update();
        return true;
    }
}
