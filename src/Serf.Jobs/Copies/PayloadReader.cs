using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Primitives;

namespace Serf.Jobs.Copies;

/// <summary>The payload of a job, or why it cannot be read.</summary>
/// <param name="Bytes">Null if there is an error.</param>
internal readonly record struct PayloadResult(byte[]? Bytes, string? Error = null);

/// <summary>
/// Reads the payloads of large jobs for clients (<c>docs/protocol/queue.md#large-jobs</c>). A node that lacks one
/// fetches it as a holder would. It reads one at a time, so that runs can fetch too.
/// </summary>
internal sealed class PayloadReader(NodeContext node, FileExchange files) : NodePart(node)
{
    private const int WaitingCountMax = 64;

    // For a whole request, with its wait for earlier ones. So a client that has gone needs no cancellation.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(8);

    // The first one has the claim.
    private readonly Queue<Request> _requests = new();
    private FileClaim? _claim;

    /// <param name="onRead">Runs once, after this call unless too many wait.</param>
    public void Read(UserEvent job, Action<PayloadResult> onRead, Instant now)
    {
        if (_requests.Count >= WaitingCountMax)
        {
            onRead(new(null, "too many clients read payloads"));
            return;
        }

        _requests.Enqueue(new(job, onRead, now + _timeout));
        DueAt = Instant.Min(DueAt, now);
    }

    public override void Advance(Instant now)
    {
        if (_claim is { } claim && (!claim.IsWaiting || _requests.Peek().End <= now))
        {
            _claim = null;
            files.Release(claim, now);
            Request ended = _requests.Dequeue();
            PayloadResult result = claim.Payload is { } payload
                ? new(payload)
                : new(null, claim.Error ?? "no member has sent it in time");
            Node.Later(_ => ended.OnRead(result));
        }

        if (!_requests.TryPeek(out Request? first))
        {
            DueAt = Instant.Never;
            return;
        }

        DueAt = first.End;
        if (_claim is null)
        {
            _claim = new(first.Job, isReplaceable: false, _ => DueAt = Instant.LongAgo) { IsForJobCopy = true };
            files.Claim(_claim, now);
        }
    }

    public override void Verify()
    {
        Invariant.Holds(_requests.Count <= WaitingCountMax);
        Invariant.Holds(_requests.Count == 0 || DueAt != Instant.Never, "a client will get its answer");
    }

    private sealed record Request(UserEvent Job, Action<PayloadResult> OnRead, Instant End);
}
