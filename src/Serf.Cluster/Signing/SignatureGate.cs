using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Primitives;

namespace Serf.Cluster.Signing;

/// <summary>Checks an Ed25519 signature.</summary>
internal delegate bool ProofCheck(
    ReadOnlySpan<byte> publicKey, ReadOnlySpan<byte> message, ReadOnlySpan<byte> proof);

/// <summary>This node's decision about an event, a query or a retry whose name needs a signature.</summary>
/// <param name="Signer">Null if there is no valid signature. A replay has one.</param>
/// <param name="Rejection">Null, or the reason why no handler may run.</param>
/// <param name="Validity">No run begins outside it.</param>
/// <param name="Number">Handlers wait until <see cref="ISignatureFile.SavedCount"/> has reached it.</param>
internal sealed record Admission(Signer? Signer, string? Rejection, Validity Validity = default, long Number = 0)
{
    /// <summary>
    /// Only this node's clock speaks for the rejection. The signature is recorded, and a handler may run once the
    /// clock is within <see cref="Validity"/>. Until then the event replaces no other, and no client gets it.
    /// </summary>
    public bool IsInDoubt { get; init; }

    /// <summary>No command starts after this <see cref="UsedSignatures.RunTimeAt"/>, whatever the clock says.</summary>
    public long RunTimeMax { get; init; } = long.MaxValue;
}

/// <summary>
/// Decides whether handlers may run for a name in <see cref="Signers"/> (<c>docs/security.md#signed-events</c>).
/// Each event is checked when it arrives, even if no handler runs for it then: a node must refuse the replay of an
/// event that was merged, or of a job that another node has taken. The node's thread calls the methods, unless
/// their comment names another thread.
/// </summary>
/// <param name="file">The file of <paramref name="used"/>.</param>
internal sealed class SignatureGate(ProofCheck check, UsedSignatures used, ISignatureFile? file)
{
    public const string NoCommands = "run_signers is not set";
    public const string Replayed = "the signature was used before";
    public const string BelowFloor = "the signature is older than those that this node remembers";
    public const string Early = "the signer's clock is more than 10 minutes ahead of this node's";

    public const string Recovering =
        "this node has lost its used signatures; sign again when its agent has run for 10 minutes";

    /// <summary>How far a signer's clock may be ahead.</summary>
    public const long LeadMillisecondsMax = 10 * 60 * 1000;

    private const string Expired = "the signature has expired";

    // The results of VerifyAhead, each with the keys that it holds for.
    private readonly Dictionary<UserEvent, (List<Signer> Signers, Admission Found)> _verified = [];
    private volatile Signers _signers = Signers.None;
    private volatile bool _isClockOutvoted;

    /// <summary>May be used from any thread.</summary>
    public Signers Signers
    {
        get => _signers;
        set => _signers = value;
    }

    /// <summary>Most clocks of the cluster are far from this node's. May be used from any thread.</summary>
    public bool IsClockOutvoted
    {
        get => _isClockOutvoted;
        set => _isClockOutvoted = value;
    }

    public UsedSignatures Used => used;

    /// <summary>Another node has sent the event as a job, and this node does not know its queue yet.</summary>
    public Predicate<UserEvent> LacksQueue { get; set; } = static _ => false;

    /// <summary>Checks an event for handlers: a live one, or one that is read from the store.</summary>
    /// <returns>Null if the name needs no signature.</returns>
    public Admission? Admit(UserEvent userEvent, long wallTime)
    {
        // A node that runs no commands passes the records of deploys on unchecked, like those of unprotected names.
        if (userEvent.Marks.IsDeploy)
        {
            return SignersOf(userEvent.Name, isCommand: true) is null ? null : IdentifyCommand(userEvent);
        }

        return _signers.Of(userEvent.Name) is { } signers
            ? Admit(signers, userEvent, PlaceOf(userEvent), wallTime)
            : null;
    }

    /// <summary>
    /// Does the slow part of <see cref="AdmitArrival"/>, which must follow for this event. It records nothing.
    /// </summary>
    public void VerifyAhead(UserEvent userEvent)
    {
        if (userEvent is { Signature: not null, IsPlain: true } && _signers.Of(userEvent.Name) is { } signers)
        {
            _verified[userEvent] = (signers, Verify(signers, userEvent.Signature, userEvent.Content));
        }
    }

    /// <summary>The event needs a signature, and has one that this node has not recorded.</summary>
    public bool LacksRecordOf(UserEvent stored) => stored is { Signature: { } signature, IsPlain: true }
        && used.Find(signature) is null && _signers.Of(stored.Name) is not null;

    /// <summary>Records the signature of a stored job, in case the previous agent has crashed before that.</summary>
    public void Recover(UserEvent stored, long wallTime)
    {
        if (LacksRecordOf(stored) && _signers.Of(stored.Name) is { } signers)
        {
            _ = Admit(signers, stored, MayBeJob(stored) ? JobPlaceOf(stored) : stored.Position, wallTime);
        }
    }

    /// <summary>
    /// Checks an event that has just arrived. One that this node has missed, or whose queue it lacks, may become a job
    /// only through a member's table, which does not know its position here. So does a delayed one without its origin.
    /// </summary>
    /// <inheritdoc cref="Admit(UserEvent, long)"/>
    public Admission? AdmitArrival(UserEvent userEvent, long wallTime)
    {
        bool mayComeAsJob = userEvent.IsStored && MayBeJob(userEvent) && (userEvent.IsFetched || LacksQueue(userEvent));
        mayComeAsJob |= userEvent is { IsStored: true, Marks.IsDelayed: true, Origin.IsKnown: false };
        bool isNew = userEvent.Signature is { } signature && used.Find(signature) is null;
        return mayComeAsJob && isNew && _signers.Of(userEvent.Name) is { } signers
            ? Admit(signers, userEvent, JobPlaceOf(userEvent), wallTime)
            : Admit(userEvent, wallTime);
    }

    /// <summary>Checks who has signed a command. It records nothing, and allows no run.</summary>
    public Admission IdentifyCommand(UserEvent command) => VerifyCommand(command.Signature, command.Content);

    /// <summary>Checks who has signed a closing event, by the keys for its rollout. It records nothing.</summary>
    /// <returns>Null if this node has no such keys.</returns>
    public Admission? IdentifyClosing(UserEvent closing) =>
        ClosingEvent.Parse(closing.Payload) is { } end && SignersOf(end.Name, end.IsCommand) is { } signers
            ? Verify(signers, closing.Signature, closing.Content)
            : null;

    /// <returns>Null if this node has no keys for such events or commands.</returns>
    public List<Signer>? SignersOf(ByteString name, bool isCommand)
    {
        if (!isCommand)
        {
            return _signers.Of(name);
        }

        return _signers.OfCommands is { Count: > 0 } signers ? signers : null;
    }

    /// <summary>Checks a request to stop a command. It does no harm when it is late or repeated.</summary>
    public Admission AdmitStop(EventId id, Signature signature) => VerifyCommand(signature, StopOf(id));

    /// <summary>Why a signature from before <see cref="UsedSignatures.FloorAt"/> is refused.</summary>
    public static string FloorErrorOf(UsedSignatures used) => used.IsRecovering ? Recovering : BelowFloor;

    public static SignedContent StopOf(EventId id) => new(SignedKind.Stop, ByteString.FromText(id.ToString()));

    /// <summary>
    /// Checks a job that is about to run or to be retried, and sets its admission. The job may have come from
    /// another member's table, and the retry may have been accepted by a node without signers.
    /// </summary>
    /// <returns>
    /// The event for the run. After a retry it is a copy, because the retry renews nothing for other handlers.
    /// </returns>
    public UserEvent AdmitJob(UserEvent job, RetryRequest retry, long wallTime)
    {
        if (_signers.Of(job.Name) is not { } signers)
        {
            return AdmitOpenJob(job, retry, wallTime);
        }

        // The key may have been added since the refusal, or the clock may have caught up.
        if (job.Admission is null or { Rejection: Early or Expired }
            || (retry.Number != 0 && job.Admission.Rejection is not null))
        {
            job.Admission = Admit(signers, job, PlaceOfJob(job), wallTime);
        }

        if (retry.Number == 0)
        {
            return job;
        }

        // The job's state, not this node, remembers which retries were used.
        UserEvent retried = job.At(job.LamportTime);
        retried.Admission = IdentifyRetry(job, retry) is { Rejection: { } rejection }
            ? job.Admission with { Rejection = rejection, IsInDoubt = false }
            : Renew(job, retry.Signature!, wallTime);
        return retried;
    }

    /// <summary>Checks who has signed the retry of a job. <see cref="AdmitJob"/> decides about the time.</summary>
    /// <returns>Null if there is no retry, or if it needs no signature.</returns>
    public Admission? IdentifyRetry(UserEvent job, RetryRequest retry)
    {
        if (retry.Number == 0 || _signers.Of(job.Name) is not { } signers)
        {
            return null;
        }

        return retry.Signature is null
            ? new(null, FailureText.UnsignedRetry)
            : Verify(signers, retry.Signature, RetryOf(job.Id)) with { Validity = Validity.Always };
    }

    /// <summary>Checks the retry of a job when a client asks for it. Its signature must be fresh then.</summary>
    public string? RejectionOfRetry(UserEvent job, RetryRequest retry, long wallTime) =>
        IdentifyRetry(job, retry) is { } found
            ? found.Rejection ?? TimeError(retry.Signature!, RetryOf(job.Id).Name, wallTime)
            : null;

    /// <summary>Records a job from a member's table at once if the next agent would find it too old.</summary>
    public void OnJobFetched(UserEvent job, long wallTime)
    {
        if (job.Signature?.SignedAt < used.FloorAt(wallTime))
        {
            _ = AdmitJob(job, retry: default, wallTime);
        }
    }

    /// <summary>Keeps the signatures of jobs when others are forgotten for lack of room.</summary>
    /// <param name="jobs">Returns the jobs that have not ended.</param>
    public void KeepSignaturesOf(Func<IEnumerable<UserEvent>> jobs) => used.Jobs = () => jobs()
        .Where(job => job.Signature is not null && _signers.Of(job.Name) is not null)
        .Where(job => !IsKnownAsForged(job))
        .Select(job => (job.Signature!, PlaceOfJob(job)));

    /// <param name="target">The filters of the query, as <see cref="EventTarget.Bytes"/>.</param>
    /// <inheritdoc cref="Admit(UserEvent, long)"/>
    public Admission? Admit(QueryEvent query, ByteString target, long wallTime) =>
        _signers.Of(query.Name) is { } signers
            ? Admit(
                signers, query.Signature, new(SignedKind.Query, query.Name, target, query.Payload),
                EventStore.NoPosition, wallTime)
            : null;

    /// <summary>Checks a request to rerun the failed handlers of an event.</summary>
    /// <inheritdoc cref="Admit(UserEvent, long)"/>
    public Admission? AdmitRetry(UserEvent userEvent, Signature? signature, long wallTime) =>
        AdmitRetry(userEvent.Name, RetryOf(userEvent.Id), signature, wallTime);

    /// <summary>Checks a request to rerun handlers for events of a name.</summary>
    /// <inheritdoc cref="Admit(UserEvent, long)"/>
    public Admission? AdmitRetry(ByteString name, in SignedContent content, Signature? signature, long wallTime) =>
        _signers.Of(name) is not { } signers ? null
        : signature is null ? new(null, FailureText.UnsignedRetry)
        : Admit(signers, signature, content, EventStore.NoPosition, wallTime);

    public static SignedContent RetryOf(EventId id) =>
        new(SignedKind.Retry, ByteString.FromText(id.ToString()));

    /// <summary>Tells a client whether a handler could run for an event now. It records nothing.</summary>
    /// <inheritdoc cref="Admit(UserEvent, long)"/>
    public Admission? Review(UserEvent userEvent, long wallTime)
    {
        List<Signer>? signers = _signers.Of(userEvent.Name);
        Admission? found = userEvent.Admission;
        found ??= signers is null ? null : Recall(signers, userEvent, wallTime);
        return found is null ? null : found with { Rejection = RejectionOf(found, signers, wallTime) };
    }

    // An event from the store has no admission.
    private Admission Recall(List<Signer> signers, UserEvent userEvent, long wallTime)
    {
        Admission found = Verify(signers, userEvent.Signature, userEvent.Content);
        return found.Rejection is not null || found.Validity == Validity.Always ? found
            : used.WasAcceptedAt(userEvent.Position) ? found
            : used.Find(userEvent.Signature!) is not { } first
                ? found with { Rejection = TimeError(userEvent.Signature!, userEvent.Name, wallTime) }
            : first == PlaceOf(userEvent) && used.HasTimeOf(userEvent.Signature!) ? found
            : found with { Rejection = Replayed };
    }

    /// <summary>
    /// The last check before a run, because time has passed and a key may have been removed. Called on the
    /// handlers' thread.
    /// </summary>
    /// <returns>Null if the handler may run.</returns>
    public string? RejectionOf(HandlerInvocation invocation, long wallTime)
    {
        List<Signer>? signers = invocation.Event switch
        {
            _ when _signers.IsEmpty => null,
            UserEvent user => _signers.Of(user.Name),
            QueryEvent query => _signers.Of(query.Name),
            _ => null,
        };
        return RejectionOf(invocation.Event.Admission, signers, wallTime)
            ?? (invocation is { IsRepeat: false, Retry: null }
                ? null
                : RejectionOf(invocation.Retry, signers, wallTime));
    }

    /// <inheritdoc cref="RejectionOf(HandlerInvocation, long)"/>
    public string? RejectionOfCommand(UserEvent command, long wallTime) =>
        command.Admission is { Rejection: null } admission && used.RunTimeAt(wallTime) > admission.RunTimeMax
            ? Expired
            : RejectionOf(command.Admission, _signers.OfCommands, wallTime);

    /// <summary>
    /// A signature of the run is not on the disk yet. After a crash, a replay would run again. May be called
    /// from any thread.
    /// </summary>
    public bool IsUnsaved(HandlerInvocation invocation) =>
        invocation.Retry?.Number > file?.SavedCount || invocation.Event.Admission?.Number > file?.SavedCount;

    /// <summary>As <see cref="Save"/>, but only if the run <see cref="IsUnsaved"/>.</summary>
    public string? SaveFor(HandlerInvocation invocation) => IsUnsaved(invocation) ? Save() : null;

    /// <inheritdoc cref="ISignatureFile.Save"/>
    public string? Save() => file?.Save();

    // The name may have been opened since the job was checked.
    private static UserEvent AdmitOpenJob(UserEvent job, RetryRequest retry, long wallTime)
    {
        // Nothing speaks against the signature, so the handler still learns the signer.
        if (RejectionOf(job.Admission, signers: null, wallTime) is null)
        {
            return job;
        }

        // Anybody could send this job now, so whoever retries it needs no valid signature either.
        if (retry.Number != 0 || job.Admission is { Signer: null })
        {
            return WithoutAdmission(job);
        }

        // Nobody has asked to run a replay, or a job past the time that its signer has allowed.
        return job;
    }

    private static UserEvent WithoutAdmission(UserEvent job)
    {
        UserEvent copy = job.At(job.LamportTime);
        copy.Admission = null;
        return copy;
    }

    private static bool MayBeJob(UserEvent userEvent) =>
        userEvent is { IsPlain: true, Origin: { Class: EventClass.Job or EventClass.Waiting, FirstTime: 0 } };

    // Stands for the position of a job that is not in the event store.
    private static ulong JobPlaceOf(UserEvent job) => (job.Id.Mixed >> 2) | SignatureUse.JobBit;

    // A job that has a record was verified with a key that may be listed again.
    private bool IsKnownAsForged(UserEvent job) =>
        job.Admission is { Signer: null } && used.Find(job.Signature!) != PlaceOfJob(job)
        && !used.WasAcceptedAt(job.Position);

    private ulong PlaceOfJob(UserEvent job) => job.IsStored ? PlaceOf(job) : JobPlaceOf(job);

    // A retry changes only the time. It makes neither a replay nor an unknown key acceptable.
    private Admission Renew(UserEvent job, Signature retry, long wallTime)
    {
        Admission found = job.Admission!;
        if (found.Rejection is not (null or Expired))
        {
            return found;
        }

        bool isRecorded = found.Rejection is null || found.IsInDoubt;
        if (!isRecorded)
        {
            if (FloorError(job.Signature!, job.Name, wallTime) is { } error)
            {
                return found with { Rejection = error };
            }

            used.Add(job.Signature!, job.Name, PlaceOfJob(job), wallTime, isInDoubt: true);
        }

        return new(found.Signer, Rejection: null, Validity.OfJob(job, retry), used.AddedCount);
    }

    // The event may arrive after another member's table has brought it as a job.
    private ulong PlaceOf(UserEvent userEvent) =>
        userEvent is { Signature: { } signature, Position: not EventStore.NoPosition }
        && used.Find(signature) == JobPlaceOf(userEvent)
            ? JobPlaceOf(userEvent)
            : userEvent.Position;

    private static string? RejectionOf(Admission? admission, List<Signer>? signers, long wallTime)
    {
        if (admission is null)
        {
            return signers is null ? null : "it arrived before this name needed a signature";
        }

        if (admission is { Rejection: not null, IsInDoubt: false })
        {
            return admission.Rejection;
        }

        if (ClockError(admission.Validity, wallTime) is { } error)
        {
            return error;
        }

        return signers?.Exists(signer => signer.Key == admission.Signer!.Key) == false
            ? $"the key of {admission.Signer!.Name} was removed"
            : null;
    }

    private static string? ClockError(Validity validity, long wallTime)
    {
        if (wallTime > validity.Until)
        {
            return Expired;
        }

        return validity.IsEarlyAt(wallTime) ? Early : null;
    }

    private Admission Admit(List<Signer> signers, UserEvent userEvent, ulong position, long wallTime)
    {
        Admission found =
            _verified.Remove(userEvent, out (List<Signer> Signers, Admission Found) ahead) && ahead.Signers == signers
                ? ahead.Found
                : Verify(signers, userEvent.Signature, userEvent.Content);
        ulong? storedAt = userEvent.IsStored ? userEvent.Position : null;
        return AdmitVerified(found, userEvent.Signature, userEvent.Content, position, storedAt, wallTime);
    }

    private Admission Admit(
        List<Signer> signers, Signature? signature, in SignedContent content, ulong position, long wallTime) =>
        AdmitVerified(Verify(signers, signature, content), signature, content, position, storedAt: null, wallTime);

    private Admission AdmitVerified(
        Admission found, Signature? signature, in SignedContent content, ulong position, ulong? storedAt, long wallTime)
    {
        if (found.Rejection is not null || content.Kind == SignedKind.Record)
        {
            return found;
        }

        // Only the record would tell whether it was in doubt.
        if (storedAt is { } stored && used.WasAcceptedAt(stored))
        {
            return AdmitAgain(found, mayBeInDoubt: true, wallTime);
        }

        if (used.Find(signature!) is not { } first)
        {
            return AdmitNew(found, signature!, content.Name, position, storedAt, wallTime);
        }

        // Only the store delivers the same event twice: each handler reads it from the store after a restart.
        if (first != position || position == EventStore.NoPosition || !used.HasTimeOf(signature!))
        {
            return found with { Rejection = Replayed };
        }

        if (storedAt is not null)
        {
            used.RecordStored(signature!, storedAt.Value, wallTime);
        }

        return AdmitAgain(found, used.WasInDoubt(signature!), wallTime);
    }

    private Admission AdmitAgain(Admission found, bool mayBeInDoubt, long wallTime)
    {
        string? doubt = mayBeInDoubt ? ClockError(found.Validity, wallTime) : null;
        return found with { Rejection = doubt, IsInDoubt = doubt is not null, Number = used.AddedCount };
    }

    private Admission AdmitNew(
        Admission found, Signature signature, ByteString name, ulong position, ulong? storedAt, long wallTime)
    {
        string? rejection = TimeError(signature, name, wallTime);

        // Only a stored event or a job can wait, and only if the node knows that it has never run.
        bool isInDoubt = position != EventStore.NoPosition && found.Validity.IsInDoubtAt(wallTime)
            && used.WouldRemember(signature, name);
        if (rejection is not null && !isInDoubt)
        {
            return found with { Rejection = rejection };
        }

        used.Add(signature, name, position, wallTime, isInDoubt, storedAt);
        return found with { Rejection = rejection, IsInDoubt = isInDoubt, Number = used.AddedCount };
    }

    private Admission VerifyCommand(Signature? signature, in SignedContent content) =>
        _signers.OfCommands is { Count: > 0 } signers
            ? Verify(signers, signature, content, FailureText.UnlistedKey)
            : new(null, NoCommands);

    private string? TimeError(Signature signature, ByteString name, long wallTime) =>
        ClockError(Validity.Of(signature), wallTime) ?? FloorError(signature, name, wallTime);

    private string? FloorError(Signature signature, ByteString name, long wallTime)
    {
        if (signature.SignedAt >= used.FloorAt(wallTime, name))
        {
            return null;
        }

        return file is null
            ? "it was signed before the start of this agent, which has no event store or snapshot"
            : FloorErrorOf(used);
    }

    private Admission Verify(
        List<Signer> signers, Signature? signature, in SignedContent content,
        string rejection = Signers.NotListed)
    {
        if (signature is null)
        {
            return new(null, FailureText.Unsigned);
        }

        foreach (Signer signer in signers)
        {
            if (signer.Key.Span.StartsWith(signature.KeyHint))
            {
                if (check(signer.Key.Span, signature.Message(content), signature.Proof))
                {
                    bool isRecord = content.Kind == SignedKind.Record;
                    return new(signer, null, isRecord ? Validity.Always : Validity.Of(signature));
                }

                rejection = "the signature is not valid";
            }
        }

        return new(null, rejection);
    }
}
