using System;
using System.Collections.Generic;
using Serf.Cluster.Gossip;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Store;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>Gets the files that the runs of this node claim, and serves those that it has.</summary>
internal sealed class FileExchange : NodePart
{
    // Each has up to sixteen pieces in memory. Further claims wait.
    private const int FetchCountMax = 2;
    private const int NameCountMax = 1024;

    private readonly IMemberView _members;
    private readonly AbsentMembers _absent;
    private readonly PeerClient _peers;
    private readonly FileStore? _store;
    private readonly List<FileFetch> _fetches = [];
    private readonly PartSizes _payloadParts = new();

    // The sets that have claims, in the order of their first one.
    private readonly List<FileSet> _claimed = [];

    // The newest event with files that replaces earlier ones, by name and target.
    private readonly Dictionary<ByteString, EventId> _newest = new(ByteString.Comparer);

    public FileExchange(NodeContext node, IMemberView members, AbsentMembers absent, PeerClient peers)
        : base(node)
    {
        (_members, _absent, _peers) = (members, absent, peers);
        _store = node.Effects.FileHost is { } host ? new FileStore(node, host, Owners) : null;
        Server = new PieceServer(node, _store);
        Uploads = new FileUploads(_store);
    }

    public FileOwners Owners { get; } = new();

    public PieceServer Server { get; }

    public FileUploads Uploads { get; }

    /// <summary>Null if the node keeps no files.</summary>
    public FileStore? Store => _store;

    /// <inheritdoc cref="FileStore.SpareDroppedAt"/>
    public Instant SpareDroppedAt => _store?.SpareDroppedAt ?? Instant.LongAgo;

    public override Instant Deadline =>
        Instant.Min(_store?.Deadline ?? Instant.Never, Earliest(_fetches, static fetch => fetch.Deadline));

    /// <inheritdoc cref="FileStore.Start"/>
    public void Start(ulong storeEnd, Instant now) => _store?.Start(storeEnd, Owners.Versions?.Steps() ?? [], now);

    /// <returns>Null unless this node has, or is fetching, these files.</returns>
    public FileManifest? ManifestOf(ByteString id) => _store?.Find(id)?.OfferedManifest;

    /// <summary>This node has all of these files, and has verified them since its start.</summary>
    public bool Has(ByteString id) => _store?.Find(id) is { IsComplete: true };

    /// <summary>They are also synced, and no handler has had them since they were verified.</summary>
    public bool HasSynced(ByteString id) => _store?.Find(id) is { IsComplete: true, IsSealed: true, IsChecked: true };

    /// <summary>This node has had all of these files, so it may have their only copy.</summary>
    public bool MayHave(ByteString id) => _store?.Find(id) is { MayBeIntact: true, IsUnreadable: false };

    /// <summary>The sender of a large job is not alive, and its payload may be only on members that are down.</summary>
    /// <param name="sender">See <see cref="EventOrigin.Sender"/>.</param>
    public bool MayBeOutOfReach(uint sender, Instant now)
    {
        for (int index = 0; index < _members.All.Count; index++)
        {
            ClusterMember member = _members.All[index];
            if (member.Status == MemberStatus.Alive && EventOrigin.HashOf(member.Name.Span) == sender)
            {
                return false;
            }
        }

        return IsAnyMemberDown(now);
    }

    /// <inheritdoc cref="FileStore.Discard"/>
    public void Discard(ByteString id, Instant now) => _store?.Discard(id, now);

    /// <inheritdoc cref="FileStore.DiscardJobCopy"/>
    public void DiscardJobCopy(ByteString id, Instant now) => _store?.DiscardJobCopy(id, now);

    /// <inheritdoc cref="FileStore.OnJobsChanged"/>
    public void OnJobsChanged(ByteString id) => _store?.OnJobsChanged(id);

    /// <inheritdoc cref="FileStore.RecordSteps"/>
    public void RecordSteps(List<UserEvent> steps, Instant now) => _store?.RecordSteps(steps, now);

    /// <summary>The node has accepted an event with files. Handlers have not received it yet.</summary>
    public void OnEventAccepted(UserEvent userEvent, EventFiles files, Instant now)
    {
        // A copy stays one when another delayed job has the same files.
        if (_store?.Find(files.Id) is { } set && (set.IsOrigin || !userEvent.Marks.IsDelayed))
        {
            _store.RecordArrival(set, userEvent, EndOf(userEvent), now);
            if (set.IsComplete && userEvent.Sender == Node.Name)
            {
                set.UploadEnd = now;
                if (!userEvent.HasLargePayload && SelectsOthers(userEvent))
                {
                    set.OfferedAt = now;
                }
            }
        }

        RecordNewest(userEvent);
    }

    public void Claim(FileClaim claim, Instant now)
    {
        if (_store is null)
        {
            claim.Fail("this node has no event store, so it cannot receive files", isFinal: true);
            return;
        }

        RecordNewest(claim.Replacement);
        FileSet set = _store.Use(claim.Event.Files!.Id, now);
        if (!claim.IsForJobCopy)
        {
            set.EventEnd = set.EventEnd == EndOf(claim.Event) ? 0 : set.EventEnd;
            set.LikelyEnd = Math.Max(set.LikelyEnd, claim.IsForCopy ? 0 : EndOf(claim.Event));
        }

        _store.RecordClaim(set, claim, now);
        if (claim.IsForProgram && set.IsInherited)
        {
            (set.IsInherited, set.IsChecked) = (false, false);
        }

        _store.CheckIfDue(set, now);
        set.Claims.Add(claim);
        _claimed.AddRange(set.Claims.Count == 1 ? [set] : []);
        Continue(set, now);
    }

    /// <summary>The run has ended, or will not take place.</summary>
    public void Release(FileClaim claim, Instant now)
    {
        if (_store?.Find(claim.Event.Files!.Id) is not { } set || !set.Claims.Remove(claim))
        {
            return;
        }

        _store.RecordClaim(set, claim, now);

        // The handler may have changed or moved the files.
        set.IsChecked &= claim.Path is null || !claim.IsForProgram || claim.Payload is not null;
        _ = set.Claims.Count == 0 && _claimed.Remove(set);
        StopIfUnwanted(set, now);
        if (set.PresentSize > 0 || set.IsComplete)
        {
            return;
        }

        if (set.MayBeIntact)
        {
            set.IsUnreadable = true;
        }
        else
        {
            _store.DropIfSpare(set, now);
        }
    }

    /// <summary>A run uses the files, or waits for them.</summary>
    public bool IsClaimed(ByteString id) => _claimed.Exists(set => set.Id == id);

    /// <returns>The files that a run of the event waits for; null for none.</returns>
    public FileSet? AwaitedBy(EventId id) =>
        _claimed.Find(set => set.Claims.Exists(claim => claim.IsWaiting && claim.Event.Id == id));

    /// <returns>The thousandths of those files that are here, also in unfinished pieces.</returns>
    public int? FetchedOf(EventId id)
    {
        if (AwaitedBy(id) is not { } set)
        {
            return null;
        }

        long size = set.PresentSize + (_fetches.Find(fetch => fetch.Set == set)?.UnfinishedSize ?? 0);
        return (int)(Math.Min(size, set.Size) * 1000 / Math.Max(set.Size, 1));
    }

    public override void Advance(Instant now)
    {
        if (_store?.Deadline <= now)
        {
            _store.Advance(now);
        }

        _fetches.FindAll(fetch => fetch.Deadline <= now).ForEach(fetch => fetch.Advance(now));
    }

    public override void Verify() => _store?.Verify();

    private static List<FileClaim> Waiting(FileSet set) => set.Claims.FindAll(static claim => claim.IsWaiting);

    private static ulong EndOf(UserEvent userEvent) =>
        userEvent.Position == EventStore.NoPosition ? 0 : userEvent.Position + 1;

    private bool IsAnyMemberDown(Instant now) => _members.Failed.Count > 0 || _absent.ExpectsAny(now);

    private bool SelectsOthers(UserEvent userEvent) => _members.FindOthers(member =>
        member.Status == MemberStatus.Alive && userEvent.Target?.Selects(member.Name, member.Tags) != false).Count > 0;

    private void RecordNewest(UserEvent? userEvent)
    {
        if (userEvent is { ReplacesFiles: true }
            && userEvent.LamportTime > _newest.GetValueOrDefault(userEvent.MergeName).Time)
        {
            if (_newest.Count >= NameCountMax)
            {
                _newest.Clear();
            }

            _newest[userEvent.MergeName] = userEvent.Id;
            Node.Later(ContinueAll);
        }
    }

    private void ContinueAll(Instant now) =>
        _claimed.FindAll(static set => set.Checking is null).ForEach(set => Continue(set, now));

    private void Continue(FileSet set, Instant now)
    {
        if (Waiting(set).Count > 0)
        {
            _store!.Check(set, at => Checked(set, at), now);
        }
    }

    private void Checked(FileSet set, Instant now)
    {
        if (set is { IsComplete: true, CopyCount: > 0 })
        {
            _store!.Create(set, set.Manifest!, (error, at) => MadeRoomForCopies(set, error, at));
            return;
        }

        if (set is { IsComplete: true, Manifest.IsOfPayload: true }
            && !Waiting(set).Exists(static claim => claim.IsForHandover))
        {
            // No program gets the file, and its sender has synced it.
            _store!.SealSoon(set, now);
            Waiting(set).ForEach(claim => Grant(set, claim));
            return;
        }

        if (set.IsComplete)
        {
            _store!.Seal(set, (error, at) => Sealed(set, error, at), now);
            return;
        }

        foreach (FileClaim claim in Waiting(set))
        {
            if (claim.IsReplaceable && _newest.TryGetValue(claim.Event.MergeName, out EventId newer)
                && newer.Time > claim.Event.LamportTime)
            {
                claim.Fail(FailureText.ReplacedBy(newer), isFinal: true);
            }
        }

        StopIfUnwanted(set, now);
        if (Waiting(set) is [{ } first, ..] && _fetches.Count < FetchCountMax
            && !_fetches.Exists(fetch => fetch.Set == set))
        {
            PieceSources sources = new(Node, _members, _absent, first.Event, set.IsPayload ? _payloadParts : null);
            _fetches.Add(new FileFetch(Node, sources, _members.Count, _peers, _store!, set, Fetched, now));
        }
    }

    private void MadeRoomForCopies(FileSet set, string? error, Instant now)
    {
        if (error is not null)
        {
            Waiting(set).FindAll(static claim => claim.IsForCopy).ForEach(claim => claim.Fail(error));
        }

        if (error is null && set.IsComplete && Waiting(set).Count > 0)
        {
            _store!.Seal(set, (failure, at) => Sealed(set, failure, at), now);
        }
        else
        {
            Continue(set, now);
        }
    }

    private void Sealed(FileSet set, string? error, Instant now)
    {
        if (error is not null)
        {
            Waiting(set).ForEach(claim => claim.Fail(error));
        }
        else if (set is { IsSealed: true, IsChecked: true, Checking: null })
        {
            Waiting(set).ForEach(claim => Grant(set, claim));
        }
        else
        {
            Continue(set, now);
        }
    }

    private void Grant(FileSet set, FileClaim claim)
    {
        if (claim.Event.HasLargePayload != set.Manifest!.IsOfPayload)
        {
            claim.Fail("the event takes a payload for files, or files for a payload");
        }
        else if (claim is not { IsForProgram: true, Event.HasLargePayload: true })
        {
            claim.Grant(_store!.FilesOf(set));
        }
        else
        {
            _store!.ReadPayload(set, (payload, now) => GrantPayload(set, claim, payload, now));
        }
    }

    private void GrantPayload(FileSet set, FileClaim claim, byte[]? payload, Instant now)
    {
        if (!claim.IsWaiting || !set.Claims.Contains(claim))
        {
            return;
        }

        if (payload is null)
        {
            // The check finds the damage, and the pieces are fetched again.
            set.IsChecked = false;
            Continue(set, now);
            return;
        }

        claim.Grant(_store!.FilesOf(set), payload);
    }

    private void Fetched(FileFetch fetch, string? error, Instant now)
    {
        _fetches.Remove(fetch);
        foreach (FileClaim claim in error is null ? [] : Waiting(fetch.Set))
        {
            if (claim.Event.HasLargePayload)
            {
                claim.IsPostponed = MayBeOutOfReach(claim.Event.Origin.Sender, now);
                claim.IsLost = fetch.DoAllLack && !IsAnyMemberDown(now);
            }

            claim.Fail(error!);
        }

        if (fetch.HasDiskError)
        {
            // The event store needs the room more than a part of a file does.
            fetch.Set.Claims.RemoveAll(static claim => claim.Path is null);
            _claimed.RemoveAll(static set => set.Claims.Count == 0);
            _store!.DropIfSpare(fetch.Set, now);
        }

        ContinueAll(now);
    }

    private void StopIfUnwanted(FileSet set, Instant now)
    {
        if (Waiting(set).Count == 0 && _fetches.Find(fetch => fetch.Set == set) is { } unwanted)
        {
            unwanted.Stop();
            _fetches.Remove(unwanted);
            ContinueAll(now);
        }
    }
}
