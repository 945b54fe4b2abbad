using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Marks;
using Serf.Deploys.Runs;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Deploys.Kept;

/// <summary>
/// Compares this node's handlers with the table (<c>docs/protocol/kept.md#runs</c>). If one is behind, the node fetches
/// the files, and then sends the record to itself. The run has the results of any stored event or command.
/// </summary>
/// <param name="refused">The records that this node's signers have refused.</param>
/// <param name="save">Runs when the table has changed.</param>
internal sealed class KeptRequests(
    NodeContext node, KeptTable table, KeptTable refused, KeptExchange exchange, FileExchange files,
    CatchUpTurn turn, KeptRequests.Sender send, Action<KeptTagList, Instant> setTags, Action<Instant> save)
    : NodePart(node)
{
    // No end is reported for an event that an operator has skipped.
    private static readonly TimeSpan _timeout = TimeSpan.FromHours(1);

    // How often a retry looks whether the event store works again.
    private static readonly TimeSpan _storeInterval = TimeSpan.FromSeconds(1);

    private readonly List<CatchUpRequest> _requests = [];
    private readonly Installations _installations = new();
    private List<KeptState> _states = [];
    private ulong _firstUntried;
    private KeptTagList _tags = new();

    /// <summary>Sends an event, and calls back with null or the reason why it was not sent.</summary>
    public delegate void Sender(ByteString wireName, byte[]? payload, Action<string?> onCompleted, Instant now);

    /// <summary>Passes the names, and whether the table is current, to <see cref="KeptRuns.Update"/>.</summary>
    public Action<List<KeptName>, bool>? Tell { get; set; }

    /// <summary>Whether earlier events wait for a failing disk, so that the node cannot send itself one.</summary>
    public Func<bool> IsStoreBlocked { get; set; } = static () => false;

    /// <summary>This node's own part of its answer.</summary>
    public TurnAnswer AnswerTurns()
    {
        List<TurnClaim> claims = _installations.Claims;
        if (turn.Claim is { } wanted && !claims.Exists(wanted.HasNameOf))
        {
            // A retry has no tag to give up. It counts only during its turn, because its check may never pass.
            bool hasBegun = wanted.Stage == TurnStage.Active
                && _states.Exists(one => one.Asked.Name == wanted.Name && one is { Shown: null, Installing: not null });
            claims.Add(hasBegun ? wanted with { Stage = TurnStage.Installing } : wanted);
        }

        return new(claims) { RunningDeploy = _installations.RunningDeploy, FirstUntried = _firstUntried };
    }

    /// <summary>The table has changed, or a comparison has begun or ended.</summary>
    public void Update() => Tell?.Invoke(table.Entries.ConvertAll(NameOf), exchange.IsCurrent);

    /// <summary>This node's tags have changed, or it has refused a record.</summary>
    public void Wake(Instant now)
    {
        if (_states.Count + refused.Entries.Count > 0)
        {
            DueAt = now;
        }
    }

    /// <summary>Takes the answer of the handlers.</summary>
    /// <param name="end">Null unless a run has just ended.</param>
    public void Report(List<KeptState> states, KeptEnd? end, Instant now)
    {
        _states = states;
        _installations.Take(states);
        DueAt = now;

        // A run that has restarted the agent may get its verdict before the handlers know the table.
        foreach (KeptState state in states)
        {
            if (state.Recorded is { } recorded)
            {
                RememberLabel(recorded, now);
            }

            // A full disk may have kept the label of the last run from the file, which has the attempt from before.
            if (table.Find(state.Asked.Name)?.OpenAttempt is { } attempt)
            {
                RememberLabel(attempt, now);
            }

            NoteBatchAfterDeletion(state, now);
        }

        if (end is null || table.Find(end.Event.Name) is not { } entry)
        {
            return;
        }

        RememberLabel(end.Event, now);
        if (!end.Event.Role.IsCatchUp || IsImitation(end.Event, entry))
        {
            return;
        }

        // The run may belong to a request of an earlier agent, while this one still fetches.
        if (RequestOf(entry) is not { Fetch.IsRunning: false } request || request.Serial != end.Event.Keep!.Serial)
        {
            return;
        }

        if (!end.IsOver)
        {
            request.Stage = CatchUpStage.Finishing;
            request.RepeatAt = now + _timeout;
        }
        else if (end.HasFailed && request.IsRecheck && StateOf(entry) is { Version.HasFailedCheck: false })
        {
            // The check alone was not enough, so the command follows at once.
            request.Abandon();
        }
        else if (request.Stage == CatchUpStage.Idle && !end.Event.IsDeploy)
        {
            // Each handler of the name reports its own end.
            request.EndAgain(end.HasFailed, now);
        }
        else
        {
            request.End(end.HasFailed, now);
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        foreach (CatchUpRequest outdated in _requests.FindAll(static one => one.Entry.Serial != one.Serial))
        {
            _requests.Remove(outdated);
            outdated.Fetch.Cancel();
        }

        // The handlers have not answered the latest table, or what it says has changed with this node's tags.
        bool isAnswered = table.Entries.TrueForAll(entry => StateOf(entry)?.Asked == NameOf(entry));
        if (!isAnswered)
        {
            Node.Later(_ => Update());
        }

        KeptTagList tags = new();
        List<KeptEntry> behind = [];
        foreach (KeptEntry entry in table.Entries)
        {
            if (!entry.IsDeleted && StateOf(entry) is { } state && Review(entry, state, tags))
            {
                behind.Add(entry);
            }
        }

        foreach (KeptEntry entry in refused.Entries)
        {
            bool isLatest = entry.Serial > (table.Find(entry.Name)?.Serial ?? 0);
            if (isLatest && entry.Record is { } record && Selects(record) && !tags.Refused.Contains(entry.Name))
            {
                tags.Refused.Add(entry.Name);
            }
        }

        _firstUntried = table.Entries.Where(entry => IsUntried(entry, behind.Contains(entry)))
            .Select(static entry => KeptEntry.FirstSerialOf(entry.Record!)).DefaultIfEmpty().Min();
        _requests.ForEach(request => Settle(request, behind.Contains(request.Entry), now));
        if (!_requests.Exists(static one => one.Stage is CatchUpStage.Ready or CatchUpStage.Sent))
        {
            turn.Release();
        }

        // An agent that is stopping would refuse the run, so it leaves that to the next one.
        if (isAnswered && exchange.IsCurrent && Node is { IsAlive: true, IsStopping: false })
        {
            CatchUp(behind, now);
        }

        tags.Follow(_tags);
        if (!tags.IsSameAs(_tags))
        {
            _tags = tags;
            Node.Later(at => setTags(tags, at));
        }
    }

    public override void Verify()
    {
        foreach (KeptState state in _states)
        {
            state.Version.Verify();
            Invariant.Holds(state.Shown is null || state.CanRun, "a node without a handler shows no version");
            if (state.Version.State is VersionState.None or VersionState.Unchecked)
            {
                Invariant.Holds(state.Shown is null, "a tag follows the run and its check");
            }
        }

        Invariant.Holds(_requests.Count(static one => one.HoldsNode) <= 1, "a node catches up one name at a time");
        foreach (CatchUpRequest request in _requests)
        {
            Invariant.Holds(!request.Fetch.IsRunning || request.RepeatAt == Instant.Never, "a request has one fetch");
            Invariant.Holds(!request.LacksFiles || !request.HoldsNode, "lost files hold back no other name");
            Invariant.Holds(request.Serial <= request.Entry.Serial, "the serial of a name never falls");
            Invariant.Holds(_requests.Find(one => one.Entry == request.Entry) == request, "a name has one request");
        }
    }

    // Anybody can send a node what looks like its request for a deploy. The refusal says nothing about the real one.
    private static bool IsImitation(UserEvent request, KeptEntry entry) =>
        request.IsDeploy && (!request.IsOwn || entry.Find(ContentHash.OfVersion(request)) is null);

    private bool NeedsTurn(KeptEntry entry, KeptState state)
    {
        // A record that release 1.19 has stored has no batch size.
        if (entry.Record is not { Details: not null } record)
        {
            return false;
        }

        // The node gives up its tag, unless only a new handler is behind.
        if (state.Shown is { } shown)
        {
            return shown != ContentHash.OfVersion(record);
        }

        // New servers install all their names without a wait.
        if (_installations.IsNew(entry.Name))
        {
            return false;
        }

        // A check interrupts nothing.
        if (DecisionOn(entry, state) == VersionDecision.Recheck)
        {
            return false;
        }

        // The command of a retry may restart what the server serves under another name.
        return _states.Exists(static one => one is { Shown: not null, Asked.IsDeleted: false });
    }

    private bool IsUntried(KeptEntry entry, bool isBehind)
    {
        if (entry.Record is not { IsDeploy: true } record || !Selects(record))
        {
            return false;
        }

        // The handlers have not answered yet.
        if (StateOf(entry) is not { } state)
        {
            return entry.Content == 0;
        }

        bool hasTried = !_installations.IsNew(entry.Name) || RequestOf(entry) is { HasFailed: true };
        return !hasTried && (isBehind || state.HoldsNode);
    }

    private void RememberLabel(UserEvent run, Instant now)
    {
        ulong content = ContentHash.OfVersion(run);
        if (table.Find(run.Name) is { } entry && content != entry.Content && StateOf(entry)?.Version.Content == content)
        {
            entry.Content = content;
            entry.Label = KeptEntry.LabelOf(run);
            save(now);
        }
    }

    // The table does not note the batches of the kept version. If a deletion with a lower serial arrives afterwards, as
    // from across a partition, they have begun a first rollout.
    private void NoteBatchAfterDeletion(KeptState state, Instant now)
    {
        if (table.Find(state.Asked.Name) is { IsDeleted: true, Deletion: not null } entry
            && state.Version.Serial > entry.Serial)
        {
            entry.BegunSerial = state.Version.Serial;
            save(now);
        }
    }

    private KeptState? StateOf(KeptEntry entry) => _states.Find(one => one.Asked.Name == entry.Name);

    private CatchUpRequest? RequestOf(KeptEntry entry) => _requests.Find(one => one.Entry == entry);

    private bool Selects(UserEvent record) =>
        record.Target?.Selects(Node.Name, Node.Tags) != false && record.Suits(Node.Tags);

    private KeptName NameOf(KeptEntry entry) => new(entry.Name, entry.Serial, entry.IsDeleted)
    {
        Newest = entry.NewestSerial,
        KeptContent = entry.Record is { } kept ? ContentHash.OfVersion(kept) : null,
        DeletedAt = entry.Deletion?.Keep!.Serial ?? 0,
        IsDeploy = entry.IsDeploy,
        Cutoff = entry.Record is { IsDeploy: false, Details: { } details } record && Selects(record)
            ? details.LamportTime
            : 0,
        LastContent = entry.Content,
        SerialAtStart = entry.SerialAtStart,
    };

    /// <summary>Adds the tags of a name.</summary>
    /// <returns>Whether the node must run its record.</returns>
    private bool Review(KeptEntry entry, KeptState state, KeptTagList tags)
    {
        // A rollout with a wider filter has reached this node, and was given up. No rollback will come here.
        if (entry is { Record: { } kept, OpenAttempt: null, NeverKept: { } attempt } && !Selects(kept)
            && state.Version.Serial == attempt.Keep!.Serial)
        {
            tags.Failed.Add(entry.Name);
            return false;
        }

        if (state.Shown is { } content)
        {
            tags.Show(entry, content);
        }
        else if (state.CanRun && state.Version.State != VersionState.None)
        {
            tags.Reserve(entry);
        }

        VersionDecision? decision = DecisionOn(entry, state);
        if (decision == VersionDecision.RefuseSigner)
        {
            tags.Refused.Add(entry.Name);
            return false;
        }

        // A handler that needs the version later, as after each start of an application, has no pause to wait for.
        bool isBehind = decision is VersionDecision.Run or VersionDecision.Retry or VersionDecision.Recheck;
        bool hasKeptVersion = !isBehind && entry.Record is { } record && state.Version.Has(record);
        if (hasKeptVersion && RequestOf(entry) is { HoldsNode: false } done)
        {
            done.ForgetTries();
        }

        // A failed fetch counts too, and the tag stays during the next try.
        bool hasFailedRequest =
            RequestOf(entry) is { HasFailed: true } request && (isBehind || request.Stage != CatchUpStage.Idle);
        if (state.Version.State == VersionState.Failed || hasFailedRequest)
        {
            tags.Failed.Add(entry.Name);
        }

        return isBehind;
    }

    /// <returns>Null if no version is kept yet.</returns>
    private VersionDecision? DecisionOn(KeptEntry entry, KeptState state)
    {
        if (entry.Record is not { } record)
        {
            return null;
        }

        VersionOffer offer = new(record) { IsSelected = state.CanRun && Selects(record), HasListedSigner = MayRun };
        return VersionRules.Decide(state.Version, NameOf(entry), offer);
    }

    private bool MayRun(UserEvent record)
    {
        if (Node.Effects.Gate is not { } gate)
        {
            return !record.IsDeploy;
        }

        return (record.IsDeploy ? gate.IdentifyCommand(record) : gate.Admit(record, Node.WallTime))?.Rejection is null;
    }

    private bool IsInCheck(CatchUpRequest request) =>
        StateOf(request.Entry) is { HoldsNode: false, Installing: { Role: EventRole.DeployCatchUp } run }
        && run.Keep!.Serial == request.Serial;

    // Frees the node from a request that no longer needs it.
    private void Settle(CatchUpRequest request, bool isBehind, Instant now)
    {
        if (request.Stage == CatchUpStage.Ready && (!isBehind || Node.IsStopping))
        {
            // A batch or a signal has come during the wait.
            request.Abandon();
        }
        else if (request.Stage == CatchUpStage.Sent && request.RepeatAt <= now)
        {
            request.Abandon();
        }
        else if (request.Stage == CatchUpStage.Sent && IsInCheck(request))
        {
            // The check may pass only once a later name is there.
            request.Stage = CatchUpStage.Finishing;
        }
    }

    // One name at a time, because a later name may need an earlier one. A name that has failed holds back no other.
    private void CatchUp(List<KeptEntry> behind, Instant now)
    {
        if (_requests.Find(static one => one.HoldsNode) is { } current)
        {
            DueAt = current.RepeatAt;
            if (current.Stage == CatchUpStage.Ready && MayStart(current.Entry, now))
            {
                Send(current, current.Entry.Record!, now);
            }

            return;
        }

        foreach (KeptEntry entry in behind.OrderBy(static one => KeptEntry.FirstSerialOf(one.Record!)))
        {
            CatchUpRequest request = UseRequest(entry, now);

            // Each such try would lengthen the pause, and use up a Lamport time, which other nodes count as a loss.
            if (request.RepeatAt <= now && request is { HasFailed: true, Stage: CatchUpStage.Idle } && IsStoreBlocked())
            {
                request.RepeatAt = now + _storeInterval;
            }

            if (request.RepeatAt <= now)
            {
                Ask(request, entry.Record!, now);
            }

            if (request.HoldsNode)
            {
                return;
            }

            DueAt = Instant.Min(DueAt, request.RepeatAt);
        }
    }

    private CatchUpRequest UseRequest(KeptEntry entry, Instant now)
    {
        if (RequestOf(entry) is not { } request)
        {
            request = new CatchUpRequest(entry, new KeptFetch(Node, files));
            _requests.Add(request);
            TakeRestarts(request, now);
        }

        if (StateOf(entry) is { Version.State: VersionState.Failed, Recorded: { Role.IsCatchUp: false } batch }
            && batch.Keep!.Serial >= entry.Serial)
        {
            request.TakeFailedBatch(batch.Id, now);
        }

        return request;
    }

    private void TakeRestarts(CatchUpRequest request, Instant now)
    {
        UserEvent record = request.Entry.Record!;
        int count = StateOf(request.Entry)!.EarlierRun?.RestartCountBefore(record) ?? 0;
        request.TakeRestarts(count, now);
        if (request.RepeatAt > now)
        {
            Node.Log.Write(
                LogLevel.Warn,
                $"serf: The kept event {record.Name} {KeptEntry.LabelOf(record)} has failed {count} times, each with a "
                + $"restart of the agent. The next try is in {GoDuration.ToText(request.RepeatAt - now)}");
        }
    }

    private bool MayStart(KeptEntry entry, Instant now)
    {
        // A batch, or the deploy of an earlier agent or of a replaced request.
        if (_states.Exists(static one => one.HoldsNode))
        {
            return false;
        }

        return !NeedsTurn(entry, StateOf(entry)!) || turn.TryTake(entry.Record!, now);
    }

    private void Ask(CatchUpRequest request, UserEvent record, Instant now)
    {
        Invariant.Holds(request.Serial == record.Keep!.Serial, "a node asks only for the kept version");
        request.RepeatAt = Instant.Never;
        if (record.Files is null || StateOf(request.Entry)!.Version.Has(record))
        {
            Fetched(request, error: null, now);
        }
        else
        {
            Fetch(request, record);
        }
    }

    // A run holds its handler's turn while it waits for files. So files that are lost must not get as far as a run,
    // or the repeated requests would keep the handler from all other events.
    private void Fetch(CatchUpRequest request, UserEvent record)
    {
        Node.Log.Write(
            LogLevel.Info, $"serf: Fetching the files of the kept event {record.Name} {KeptEntry.LabelOf(record)}");
        request.Stage = request.LacksFiles ? CatchUpStage.FetchingAgain : CatchUpStage.Fetching;
        request.Fetch.Begin(record, (error, at) => Fetched(request, error, at));
    }

    private void Fetched(CatchUpRequest request, string? error, Instant now)
    {
        request.LacksFiles = error is not null;
        if (error is not null)
        {
            Fail(request, error, now);
            return;
        }

        if (request.Stage == CatchUpStage.FetchingAgain)
        {
            // Another name may hold the node by now. The next try finds the files here.
            request.Abandon();
        }
        else
        {
            request.Stage = CatchUpStage.Ready;
        }

        Wake(now);
    }

    private void Send(CatchUpRequest request, UserEvent record, Instant now)
    {
        request.Stage = CatchUpStage.Sent;
        request.IsRecheck = DecisionOn(request.Entry, StateOf(request.Entry)!) == VersionDecision.Recheck;
        request.RepeatAt = now + _timeout;
        DueAt = request.RepeatAt;
        string verb = request.IsRecheck ? "Checking" : "Running";
        Node.Log.Write(LogLevel.Info, $"serf: {verb} the kept event {record.Name} {KeptEntry.LabelOf(record)}");
        ByteString name = record.WireNameFor(Node.Name);
        Node.Later(at => send(name, record.Payload is [] ? null : record.Payload, Sent, at));

        void Sent(string? error)
        {
            if (error is not null)
            {
                Fail(request, error, now);
            }
        }
    }

    private void Fail(CatchUpRequest request, string error, Instant now)
    {
        Node.Log.Write(LogLevel.Warn, $"serf: Cannot run the kept event {request.Entry.Name} yet: {error}");
        request.End(hasFailed: true, now);
        Wake(now);
    }
}
