using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Tells an operator why no worker runs a job, now or after a retry. It allows no run: each worker checks the job
/// when it takes it.
/// </summary>
internal sealed class JobObstacles(NodeContext node, JobTable table, WorkerRegistry registry)
{
    /// <summary>Clients recognise such a job by this beginning of its reason.</summary>
    public const string NeedsRenewal = "its signature has expired, and a signed retry renews it";

    /// <summary>The way to run a failed job whatever its signature is. It follows other advice.</summary>
    public const string OpenAndRetry =
        "Or open its name with 'serf init -allow-unsigned=NAME' on each server, and retry it";

    private const string SendAgain = "send it again, or cancel it";

    private Signers OwnSigners => node.MemberSigners.Own;

    /// <summary>The job needs a signature, and its time is over by this node's clock.</summary>
    public bool HasExpiredSignature(Job job) => ValidityOf(job).Until < node.WallTime && NeedsSignature(job);

    /// <returns>Null if the job waits only for a free worker, or for its next attempt.</returns>
    public string? OfWaiting(Job job)
    {
        if (job.Target is { } target && !IsWorker(job) && OtherWorkers(job).Count == 0)
        {
            return $"no worker matches {target}";
        }

        if (!job.IsSigned && (IsWorker(job) || OtherWorkers(job).Count > 0) && NeedsSignature(job))
        {
            return "no live worker takes it without a signature; see 'serf init -allow-unsigned'";
        }

        if (HasExpiredSignature(job) && SignatureLimit.IsRenewable(job.Event))
        {
            return NeedsRenewal;
        }

        if (HasExpiredSignature(job) || job.ExpiresAt < node.WallTime)
        {
            return "it has expired, unless a clock is wrong";
        }

        return ValidityOf(job).IsEarlyAt(node.WallTime) && NeedsSignature(job) ? SignatureGate.Early : null;
    }

    /// <returns>Null unless this node knows that the job would not run.</returns>
    public string? OfRetry(Job job, RetryRequest retry)
    {
        if (job.ExpiresAt < node.WallTime)
        {
            return $"job {job.Id} has expired: {SendAgain}";
        }

        if (HasExpiredSignature(job) && !SignatureLimit.IsRenewable(job.Event))
        {
            return $"job {job.Id} has expired: {SendAgain}. {OpenAndRetry}";
        }

        if (retry.Signature?.SignedAt <= job.State.Retry.Signature?.SignedAt)
        {
            return FailureText.Refusal(SignatureGate.Replayed);
        }

        if (node.Effects.Gate?.RejectionOfRetry(job.Event, retry, node.WallTime) is { } rejection)
        {
            return FailureText.Refusal(rejection);
        }

        // A worker that has joined since the first use would not see the replay. Without an event store, a node also
        // takes the jobs from before its restart for replays.
        string? own = job.Admit(node, retry).Admission?.Rejection;
        if (own == SignatureGate.Replayed && table.Journal is not null)
        {
            return CannotRun(job, own);
        }

        // This node may have forgotten the first use, so it neither renews the job nor overrules a worker that
        // remembers it. Otherwise the workers decide.
        bool mayHaveForgotten = own == SignatureGate.BelowFloor && table.Journal is not null;
        bool hasFailedAsReplay = job.State.Reason.ToString() == FailureText.Refusal(SignatureGate.Replayed);
        if (mayHaveForgotten && (HasExpiredSignature(job) || hasFailedAsReplay))
        {
            return CannotRun(job, SignatureGate.BelowFloor);
        }

        List<string?> refusals = OtherWorkers(job).ConvertAll(worker => RefusalBy(worker, job, retry.Signature));
        if (IsWorker(job))
        {
            own ??= OwnSigners.RejectionOfKey(job.Queue.Name, job.Event.Signature);
            refusals.Add(own is null ? null : CannotRun(job, own));
        }

        return refusals.Count == 0 || refusals.Contains(null) ? null : refusals[0];
    }

    private static string CannotRun(Job job, string reason) =>
        FailureText.Refusal($"job {job.Id} cannot run, because {reason}: {SendAgain}. {OpenAndRetry}");

    private static Validity ValidityOf(Job job) => Validity.OfJob(job.Event, job.State.Retry.Signature);

    private string? RefusalBy(ClusterMember worker, Job job, Signature? retry)
    {
        if (!NeedsSignature(worker, job))
        {
            return null;
        }

        if (retry is null)
        {
            return FailureText.Refusal(FailureText.UnsignedRetry);
        }

        Signers? signers = node.MemberSigners.Of(worker.Signers);
        if ((signers?.RejectionOfKey(job.Queue.Name, retry) ?? WrongClock.Of(retry, [node.WallTime])) is { } ofRetry)
        {
            return FailureText.Refusal(ofRetry);
        }

        if (job.Event.Signature is not { } signature)
        {
            return CannotRun(job, FailureText.Unsigned);
        }

        return signers?.RejectionOfKey(job.Queue.Name, signature) is { } ofJob ? CannotRun(job, ofJob) : null;
    }

    // While no worker is up, this node's signers stand for theirs.
    private bool NeedsSignature(Job job)
    {
        List<ClusterMember> others = OtherWorkers(job);
        if ((IsWorker(job) || others.Count == 0) && OwnSigners.Of(job.Queue.Name) is null)
        {
            return false;
        }

        return others.TrueForAll(worker => NeedsSignature(worker, job));
    }

    private bool NeedsSignature(ClusterMember worker, Job job) =>
        node.MemberSigners.IsProtectedOn(worker.Signers, job.Queue.Name);

    private bool IsWorker(Job job) =>
        job.Queue.HasOwnHandler && job.Target?.Selects(node.Name, node.Tags) != false;

    private List<ClusterMember> OtherWorkers(Job job) => registry.WorkersOf(job.Queue.Name)
        .ConvertAll(static peer => peer.Member)
        .FindAll(job.Selects);
}
