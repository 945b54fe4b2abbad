using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Rpc.Server;

/// <summary>The commands with which a client runs jobs (<c>docs/protocol/rpc.md#work</c>).</summary>
internal sealed partial class RpcSession
{
    private WorkStream? _work;

    private static string? RefusalOf(in WorkRequest request) => request switch
    {
        { Name.Length: 0 or > byte.MaxValue } => "the name of a queue must have 1 to 255 bytes",
        _ when request.Name.Span.Contains((byte)0) => "the name of a queue must not contain NUL",
        { Concurrency: < 0 or > Limits.HandlerCountMax } => "the concurrency must be 1 to 64",
        { AttemptCount: < 0 or > HandlerOptions.RetryCountMax + 1 } => "the attempts must be 1 to 10001",
        { Timeout.Ticks: < 0 } => "the timeout must not be negative",
        { Handler.Length: > WorkRequest.HandlerLengthMax } => "the name of the handler is too long",
        _ when Array.Exists((request.Handler ?? "").ToCharArray(), char.IsControl) =>
            "the name of the handler must not contain control characters",
        _ => null,
    };

    private void Work(WorkRequest request)
    {
        WorkStream work = new(this, _header.Sequence);
        HandlerOptions options = new(
            request.Timeout > TimeSpan.Zero ? request.Timeout : null,
            request.AttemptCount > 0 ? request.AttemptCount - 1 : null,
            request.Concurrency > 1 ? request.Concurrency : null);
        string? refusal = _work is not null ? "this connection has a queue already"
            : _agent.JobClients is not { } clients ? RpcNames.NoJobs + "it has no event store"
            : RefusalOf(request) ?? clients.Add(work, new("one", request.Name), request.Handler ?? "", options);
        _work = refusal is null ? work : _work;
        Reply(refusal);
    }

    private void FinishJob(FinishJobRequest request)
    {
        if (_work?.OpenRuns.Remove(request.Run) != true)
        {
            Reply("no such run is open");
            return;
        }

        byte[] output = request.Output ?? [];
        RunOutcome outcome = request.Releases
            ? new("the client gave the job back", IsAttempt: false)
            : new(request.Failure is { Length: > 0 } failure ? RunResults.NameOf(failure) : null);
        _agent.JobClients!.Finish(
            request.Run, outcome with { Output = output[Math.Max(output.Length - Limits.RunOutputSizeMax, 0)..] });
        Reply("");
    }

    private void StopWork(ulong stream)
    {
        if (_work is { IsStopping: false } work && work.Sequence == stream)
        {
            work.IsStopping = true;
            _agent.JobClients!.Stop(work);
        }
    }

    private void DetachWork()
    {
        if (_work is { } work)
        {
            _work = null;
            _agent.JobClients!.Remove(work);
        }
    }

    private sealed class WorkStream(RpcSession session, ulong sequence) : JobClient
    {
        public ulong Sequence => sequence;

        public List<int> OpenRuns { get; } = [];

        public bool IsStopping { get; set; }

        public override void Begin(int run, HandlerInvocation invocation)
        {
            UserEvent job = (UserEvent)invocation.Event;
            OpenRuns.Add(run);
            Send(new(WorkRecord.Job, run)
            {
                Id = job.Id.ToString(),
                Attempt = invocation.Attempt,
                Payload = job.Payload,
                Signer = job.Admission?.Signer?.Name ?? "",
                File = invocation.FilePath ?? "",
            });
        }

        public override void Cancel(int run)
        {
            if (OpenRuns.Contains(run))
            {
                Send(new(WorkRecord.Cancel, run));
            }
        }

        public override void End() => Send(new(WorkRecord.End, 0));

        // Like a reply, it is neither delayed nor dropped. The concurrency bounds the number of unsent ones.
        private void Send(WorkRecord record) => session.Send("", sequence, record);
    }
}
