using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Operations;
using Serf.Cluster.Queries;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Hosts;
using Serf.Native.Front;
using Serf.Once;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Native.Node;

/// <summary>Passes calls from any thread to a <see cref="NodeRunner"/>, whose host is the derived class.</summary>
internal abstract class NodeBackend(CallSigner signer) : IClusterBackend
{
    /// <summary>Calls that have not begun. Further callers wait. Events have a limit of their own.</summary>
    private const int CallCountMax = 4096;

    private readonly SemaphoreSlim _calls = new(CallCountMax);
    private readonly SemaphoreSlim _events = new(CallCountMax);

    /// <summary>Set before the start ends.</summary>
    protected NodeRunner Runner { get; set; } = null!;

    protected CallSigner Signer => signer;

    public abstract ValueTask StartAsync(ClusterFeed feed, CancellationToken cancel);

    public abstract ValueTask DisposeAsync();

    public void Hurry() => Post(now => Runner.Hurry(now));

    /// <inheritdoc cref="IPlatform.Post"/>
    public abstract void Post(Action<Instant> work);

    // The node receives everything, and the feed selects.
    public virtual ValueTask ListenAsync(CancellationToken cancel)
    {
        Post(now => Runner.AnnounceHandlers(now));
        return default;
    }

    public ValueTask<int> JoinAsync(IReadOnlyList<string> addresses, CancellationToken cancel) => CallAsync(
        null,
        (call, _) =>
        {
            Runner.Joins.Begin(addresses, call.Ender(ClusterError.JoinFailed));
            return true;
        },
        cancel);

    public async ValueTask ForceLeaveAsync(ByteString member, bool prune, CancellationToken cancel) => await CallAsync(
        null,
        (call, now) =>
        {
            Runner.Node.BeginForceLeave(member.Span, prune, call.EndChange, now);
            return true;
        },
        cancel).ConfigureAwait(false);

    public async ValueTask UpdateTagsAsync(Tags set, IReadOnlyList<ByteString> delete, CancellationToken cancel) =>
        await CallAsync(null, (call, now) => SetTags(call, set, delete, now), cancel).ConfigureAwait(false);

    public async ValueTask PublishAsync(OutgoingEvent outgoing, CancellationToken cancel)
    {
        OutgoingEvent signed = signer.Sign(outgoing);
        await CallAsync(Runner.Events, (call, now) => TryPublish(call, signed, now), cancel).ConfigureAwait(false);
    }

    public async ValueTask QueryAsync(QueryParameters query, Action<QueryReply> reply, CancellationToken cancel)
    {
        QuerySink sink = new(reply);
        query = signer.Sign(query);
        try
        {
            await CallAsync(Runner.Queries, (call, now) => TryQuery(call, query, sink, now), cancel)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            Post(_ => Runner.Node.AbandonQuery(sink));
            throw;
        }
    }

    public async ValueTask<bool> TryClaimAsync(OnceParameters claim, CancellationToken cancel) =>
        await CallAsync(Runner.Claims, (call, now) => TryClaim(call, claim, now, cancel), cancel)
            .ConfigureAwait(false) == 1;

    public async ValueTask ResetVotersAsync(CancellationToken cancel) => await CallAsync(
        Runner.Claims,
        (call, now) =>
        {
            CallCompleted end = call.Ender(Runner.Votes is null ? ClusterError.Unsupported : ClusterError.Rejected);
            Runner.Node.Once.BeginReset((error, _) => end(error, 0, now), now);
            return true;
        },
        cancel).ConfigureAwait(false);

    /// <summary>A caller waits until the task has ended or the token is canceled. Node thread.</summary>
    protected virtual void OnCall(Task ended, CancellationToken cancel)
    {
    }

    /// <summary>The node has accepted an event. Node thread.</summary>
    /// <param name="end">Ends the call, with null or its failure.</param>
    protected virtual void OnPublished(OutgoingEvent outgoing, Action<Exception?> end) => end(null);

    private static bool Reads(ClusterInterests all, string name) => all.AllEvents || all.EventNames.Contains(name);

    private static bool Answers(ClusterInterests all, string name) => all.QueryNames.Contains(name);

    /// <param name="line">Where the call waits for the first join, and if it cannot begin; null for no wait.</param>
    /// <param name="tryBegin">Runs on the node's thread.</param>
    private async ValueTask<int> CallAsync(
        WaitingCalls? line, Func<Call, Instant, bool> tryBegin, CancellationToken cancel)
    {
        SemaphoreSlim slots = line == Runner.Events ? _events : _calls;
        await slots.WaitAsync(cancel).ConfigureAwait(false);
        Call call = new(Runner);
        Post(now =>
        {
            OnCall(call.Task, cancel);
            line?.Add(TryBegin, now);
            _ = line is null && TryBegin(now);
        });
        try
        {
            return await call.Task.WaitAsync(cancel).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (line == Runner.Events)
        {
            // The node may be sending the event right now. After a failure, the caller would send it again.
            lock (call.Beginning)
            {
                if (call.Task.IsCompletedSuccessfully)
                {
                    return call.Task.Result;
                }
            }

            throw;
        }

        bool TryBegin(Instant now)
        {
            using Lock.Scope beginning = call.Beginning.EnterScope();
            bool isDone = cancel.IsCancellationRequested || Runner.HasStopped
                || (line is null ? tryBegin(call, now) : TryBeginInCluster(now));
            _ = isDone ? slots.Release() : 0;
            return isDone;
        }

        bool TryBeginInCluster(Instant now)
        {
            if (Runner.Joins.FailureOfCalls(now) is { } failure)
            {
                call.End(failure);
                return true;
            }

            return !Runner.Joins.DelaysCalls(now) && tryBegin(call, now);
        }
    }

    private bool SetTags(Call call, Tags set, IReadOnlyList<ByteString> delete, Instant now)
    {
        HashSet<ByteString> gone = new(delete, ByteString.Comparer);
        List<KeyValuePair<ByteString, ByteString>> kept = [.. Runner.Node.Tags.Entries];
        kept.RemoveAll(tag => gone.Contains(tag.Key) || tag.Key.Equals(EmbeddedTag.Key));
        Tags tags = Tags.From([.. kept, .. set.Entries]);
        if (NodeSettings.TagsError(tags, Runner.Node.Options.Lifetime) is { } invalid)
        {
            call.End(invalid);
        }
        else
        {
            Runner.Node.BeginSetTags(NodeSettings.Marked(tags, Runner.Node.Options.Lifetime), call.EndChange, now);
        }

        return true;
    }

    private bool TryPublish(Call call, OutgoingEvent outgoing, Instant now)
    {
        if (outgoing.Filters?.FindNarrowing(
            outgoing.Target!.Nodes, Runner.Node.MembersOfCluster(now), OutgoingEvent.Spell) is { } narrowing)
        {
            call.End(new ArgumentException(narrowing));
            return true;
        }

        if (outgoing.Target is { } target
            && target.Check(Runner.Node.MembersWithOverdue(now), out bool lacksMember) is { } error)
        {
            call.End(
                lacksMember ? new ArgumentException(error) : new ClusterException(ClusterError.Unsupported, error));
            return true;
        }

        if (RefusalByAll(outgoing.Name, outgoing.Target, isQuery: false, now) is { } refusal)
        {
            call.End(refusal);
            return true;
        }

        return TrySend(call, outgoing, outgoing.Target?.AddTo(outgoing.Name) ?? outgoing.Name, now);
    }

    // Most results come at once. A job's waits for a member's disk, and a large signed event's for the clocks.
    private bool TrySend(Call call, OutgoingEvent outgoing, ByteString wireName, Instant now)
    {
        bool isJob = Runner.Node.Jobs.NeedsOtherStore(wireName);
        bool hasReturned = false;
        bool isFull = false;
        if (isJob)
        {
            EventOrder order = new(wireName, outgoing.Payload, outgoing.Coalesce);
            Runner.Node.Send(order, (_, rejection) => OnCompleted(rejection), now);
        }
        else
        {
            Runner.Node.SendUserEvent(
                wireName.Span, outgoing.Payload, outgoing.Coalesce, lifetime: 0,
                (_, rejection) => OnCompleted(rejection), now);
        }

        hasReturned = true;
        return !isFull;

        void OnCompleted(EventRejection? rejection)
        {
            if (rejection is null)
            {
                if (!isJob)
                {
                    Runner.WarnOfOnlyCopy(outgoing.Name, now);
                }

                OnPublished(outgoing, failure => call.End(failure));
            }
            else if (rejection.Kind == EventRejectionKind.Overload && !hasReturned)
            {
                isFull = true;
            }
            else if (rejection.Kind == EventRejectionKind.Invalid)
            {
                call.End(ClusterErrors.Invalid(outgoing, rejection.Text));
            }
            else
            {
                string subject = isJob ? "job" : "event";
                call.End(
                    new ClusterException(ClusterError.Rejected, $"The {subject} is not confirmed: {rejection.Text}"));
            }
        }
    }

    private bool TryQuery(Call call, QueryParameters query, QuerySink sink, Instant now)
    {
        if (RefusalByAll(query.Name, new(query.FilterNodes, query.FilterTags), isQuery: true, now) is { } refusal)
        {
            call.End(refusal);
            return true;
        }

        sink.Call = call;
        EventRejection? rejection = Runner.Node.BeginQuery(query, sink, now);
        if (rejection is { Kind: not EventRejectionKind.Overload })
        {
            call.End(ClusterErrors.Invalid(query, rejection.Text));
        }

        return rejection is not { Kind: EventRejectionKind.Overload };
    }

    // This node checks no signatures, and stores nothing. It therefore counts exactly if it listens for the name now.
    private ClusterException? RefusalByAll(ByteString name, EventTarget? target, bool isQuery, Instant now)
    {
        Func<ClusterInterests, string, bool> listens = isQuery ? Answers : Reads;

        // The members come first, because listing the interests is too slow for each event.
        string? reason = Runner.Node.RefusalByAll(name, target, countsThisNode: false, now, isQuery);
        if (reason is not null && listens(Runner.Interests, Signature.TakeFrom(name, out _).ToString()))
        {
            reason = Runner.Node.RefusalByAll(name, target, countsThisNode: true, now, isQuery);
        }

        return reason is null ? null : ClusterErrors.RefusedByAll(RpcNames.RefusedByAll + reason);
    }

    private bool TryClaim(Call call, OnceParameters claim, Instant now, CancellationToken cancel)
    {
        if (Runner.Votes is null)
        {
            call.End(new ClusterException(ClusterError.Unsupported, "A claim needs a DataDirectory for the votes."));
            return true;
        }

        OnceClient client = new(
            () => !cancel.IsCancellationRequested,
            result => call.End(
                result.Outcome == OnceOutcome.NoMajority
                    ? new ClusterException(ClusterError.NoMajority, $"No majority for {claim.Key}: {result.Detail}")
                    : null,
                result.Outcome == OnceOutcome.Won ? 1 : 0));
        EventRejection? rejection = Runner.Node.Once.Begin(claim, client, now);
        if (rejection is { Kind: not EventRejectionKind.Overload })
        {
            call.End(new ClusterException(ClusterError.Rejected, rejection.Text));
        }

        return rejection is not { Kind: EventRejectionKind.Overload };
    }

    private sealed class Call(NodeRunner runner)
        : TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        /// <summary>Held while the node tries to begin the call.</summary>
        public Lock Beginning { get; } = new();

        public CallCompleted Ender(ClusterError kind) =>
            (error, count, _) => End(error is null ? null : new ClusterException(kind, error.TrimEnd()), count);

        public void EndChange(string? error, int count, Instant now) =>
            Ender(ClusterError.Rejected)(OperationParts.IsLateBroadcast(error) ? null : error, count, now);

        public void End(Exception? error, int result = 0)
        {
            // A shutdown ends the core's calls as if they were complete. The front ends them with the right error.
            if (!runner.HasStopped)
            {
                runner.UpdateFeed();
                _ = error is null ? TrySetResult(result) : TrySetException(error);
            }
        }
    }

    private sealed class QuerySink(Action<QueryReply> reply) : IQuerySink
    {
        public Call? Call { get; set; }

        public void Answered(ByteString name, byte[]? payload) =>
            reply(new QueryReply(name.ToString(), QueryOutcome.Answered, payload));

        public void Silent(ByteString name, QuerySilence reason, byte[]? detail) =>
            reply(new QueryReply(name.ToString(), CallArguments.ToOutcome(reason), detail));

        public void Closing(int askedCount, IReadOnlyList<ByteString> missing)
        {
            foreach (ByteString name in missing)
            {
                reply(new QueryReply(name.ToString(), QueryOutcome.Missing, default));
            }
        }

        public void Ended() => Call!.End(null);
    }
}
