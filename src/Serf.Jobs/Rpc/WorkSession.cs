using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Jobs.Rpc;

/// <summary>The commands with which a client runs jobs (<c>docs/protocol/rpc.md#work</c>).</summary>
internal sealed partial class WorkSession(RpcConnection connection, IJobsHost agent) : IRpcCommands
{
    private const string NoSuchRun = "no such run is open";

    private static readonly RpcTable<WorkSession> _table = new()
    {
        { RpcJobCommands.Work, static (session, request) => session.Work(request) },
        { RpcJobCommands.ConfirmJob, static (session, request) => session.ConfirmJob(request.Run) },
        { RpcJobCommands.FinishJob, static (session, request) => session.FinishJob(request) },
    };

    private WorkStream? _work;

    public RpcTable Table => _table;

    private static string? RefusalOf(in WorkRequest request) => request switch
    {
        { Name.Length: 0 or > byte.MaxValue } => RpcNames.BadQueueName,
        _ when request.Name.Span.Contains((byte)0) => "the name of a queue must not contain NUL",
        _ => RefusalOfOptions(request),
    };

    private static string? RefusalOfOptions(in WorkRequest request) => request switch
    {
        { Concurrency: < 0 or > Limits.HandlerCountMax } => "the concurrency must be 1 to 64",
        { AttemptCount: < 0 or > HandlerOptions.RetryCountMax + 1 } => "the attempts must be 1 to 10001",
        { Backoff.IsValid: false } => "the backoff needs " + RetryBackoff.Rule,
        { Backoff: not null, Events.Length: > 0 } => "only a handler for jobs can have a backoff",
        { Timeout.Ticks: < 0 } => "the timeout must not be negative",
        { Handler.Length: > WorkRequest.HandlerLengthMax } => "the name of the handler is too long",
        _ when Array.Exists((request.Handler ?? "").ToCharArray(), char.IsControl) =>
            "the name of the handler must not contain control characters",
        _ => null,
    };

    private void Work(WorkRequest request)
    {
        WorkStream work = new(this, connection, agent, request)
        {
            Confirms = request.Confirms,
            HandlesEvents = request.Events is { Length: > 0 },
        };
        HandlerOptions options = new(
            request.Timeout > TimeSpan.Zero ? request.Timeout : null,
            request.AttemptCount > 0 ? request.AttemptCount - 1 : null,
            request.Concurrency > 1 ? request.Concurrency : null,
            Backoff: request.Backoff);
        string? refusal = AddClient(work, request, options);
        _work = refusal is null ? work : _work;
        connection.Reply(refusal);
    }

    private string? AddClient(WorkStream work, WorkRequest request, HandlerOptions options)
    {
        if (_work is not null)
        {
            return "this connection has a queue already";
        }

        if (work.HandlesEvents)
        {
            return AddApplication(work, request, options);
        }

        return agent.JobClients is { } clients
            ? RefusalOf(request) ?? clients.Add(work, new("one", request.Name), request.Handler ?? "", options)
            : RpcNames.NoJobs + "it has no event store";
    }

    private void ConfirmJob(int run) => connection.Reply(_work?.TryConfirm(run) == true ? "" : NoSuchRun);

    private void FinishJob(FinishJobRequest request)
    {
        if (_work?.IsOpen(request.Run) != true)
        {
            _work?.SetSilent(false);
            connection.Reply(NoSuchRun);
            return;
        }

        TimeSpan[] passed = request.Passed is { Count: > 0 } all ? [.. all.Select(static one => one.Duration)] : [];
        if (_work.Pass(passed, request.Continues) is { } refusal)
        {
            connection.Reply(refusal);
            return;
        }

        if (request.Continues)
        {
            agent.JobClients!.Finish(request.Run, outcome: null, passed);
            connection.Reply("");
            return;
        }

        _work.SetSilent(false);
        _work.Forget(request.Run);
        if (request.Run == WorkRecord.GapRun)
        {
            agent.Applications!.FinishGap(_work, isHandled: !request.Releases);
            connection.Reply("");
            return;
        }

        byte[] output = request.Output ?? [];
        if (output.Length > Limits.RunOutputSizeMax)
        {
            _work.WarnOfCutOutput();
        }

        RunOutcome outcome = request.Releases
            ? RunOutcome.GivenBack
            : new(request.Failure is { Length: > 0 } failure ? RunResults.NameOf(failure) : null);
        if (request.IsFatal && outcome is { IsSuccess: false, IsAttempt: true })
        {
            outcome = outcome.AsFatal();
        }

        output = output[Math.Max(output.Length - Limits.RunOutputSizeMax, 0)..];
        agent.JobClients!.Finish(request.Run, outcome with { Output = output }, passed);
        connection.Reply("");
    }

    void IRpcCommands.Stop(ulong stream)
    {
        if (_work is { IsStopping: false } work && work.Sequence == stream)
        {
            work.IsStopping = true;
            RegistryOf(work).Stop(work);
        }
    }

    void IRpcCommands.Closed()
    {
        if (_work is { } work)
        {
            _work = null;
            RegistryOf(work).Remove(work);
        }
    }

    private IClientRegistry RegistryOf(WorkStream work) =>
        work.HandlesEvents ? agent.Applications! : agent.JobClients!;

    private sealed class WorkStream(
        WorkSession session, RpcConnection connection, IJobsHost agent, WorkRequest request) : JobClient
    {
        private readonly List<int> _open = [];

        // The open runs whose last record awaits a confirmation, and those of them that have never had one.
        private readonly List<int> _unanswered = [];
        private readonly List<int> _unbegun = [];
        private bool _isSilent;
        private bool _hasWarnedOfCut;

        // The events of the open batch that the client has not begun.
        private int _nextCount;

        public ulong Sequence { get; } = connection.Sequence;

        public bool IsStopping { get; set; }

        public bool HandlesEvents { get; init; }

        private IJobClients Clients => agent.JobClients!;

        public override void Begin(int run, HandlerInvocation invocation, IReadOnlyList<HandlerInvocation> next)
        {
            UserEvent job = (UserEvent)invocation.Event;
            _open.Add(run);
            _nextCount = next.Count;
            if (Confirms)
            {
                _unanswered.Add(run);
                _unbegun.Add(run);
            }

            Send(new(WorkRecord.Job, run)
            {
                Id = job.Id.ToString(),
                Name = job.Name,
                Attempt = invocation.Attempt,
                Payload = invocation.LargePayload ?? job.Payload,
                Signer = job.Admission?.Signer?.Name ?? "",
                File = invocation.FilePath ?? "",
                Trace = job.Trace ?? "",
                NeedsConfirmation = Confirms,
                Sender = job.Sender,
                Next = next.Count == 0 ? null : [.. next.Select(static one => new NextEvent((UserEvent)one.Event))],
            });
        }

        public override void Cancel(int run, string reason)
        {
            if (_open.Contains(run))
            {
                Send(new(WorkRecord.Cancel, run) { Reason = reason });
            }
        }

        public override void Check(int run)
        {
            if (session._work != this || !_open.Contains(run))
            {
                return;
            }

            if (!_unanswered.Contains(run))
            {
                _unanswered.Add(run);
                Send(new(WorkRecord.Ping, run));
                return;
            }

            // Their confirmations will be refused, so another worker can have these jobs at once.
            SetSilent(true);
            while (_unbegun is [int unbegun, ..])
            {
                Forget(unbegun);
                Clients.Finish(unbegun, new RunOutcome("the client does not answer", IsAttempt: false), []);
            }
        }

        public override void BeginGap()
        {
            _open.Add(WorkRecord.GapRun);
            Send(new(WorkRecord.Gap, WorkRecord.GapRun));
        }

        public override void End() => Send(new(WorkRecord.End, 0));

        /// <returns>False if the run is not open.</returns>
        public bool TryConfirm(int run)
        {
            SetSilent(false);
            _unanswered.Remove(run);
            if (_unbegun.Remove(run))
            {
                Clients.Confirm(run);
            }

            return _open.Contains(run);
        }

        public bool IsOpen(int run) => _open.Contains(run);

        /// <returns>Null, or why the open run cannot have passed these events.</returns>
        public string? Pass(TimeSpan[] durations, bool continues)
        {
            if (durations.Length > _nextCount)
            {
                return "the run has no further event";
            }

            if (continues && durations.Length == 0)
            {
                return "a run continues only after an event has passed";
            }

            if (Array.Exists(durations, static duration => duration < TimeSpan.Zero))
            {
                return "a duration must not be negative";
            }

            _nextCount = continues ? _nextCount - durations.Length : 0;
            return null;
        }

        public void WarnOfCutOutput()
        {
            if (!_hasWarnedOfCut)
            {
                _hasWarnedOfCut = true;
                Log(
                    LogLevel.Warn,
                    $"sends outputs of which only the last {Limits.RunOutputSizeMax} bytes are kept. Store a larger "
                    + "result elsewhere, and send its address");
            }
        }

        public void Forget(int run)
        {
            _unanswered.Remove(run);
            _unbegun.Remove(run);
            _open.Remove(run);
        }

        public void SetSilent(bool isSilent)
        {
            if (isSilent == _isSilent)
            {
                return;
            }

            _isSilent = isSilent;
            Clients.SetSilent(this, isSilent);
            if (isSilent)
            {
                Log(LogLevel.Warn, "does not answer. It gets no new job, and loses those that it has not begun");
            }
            else
            {
                Log(LogLevel.Info, "answers again");
            }
        }

        private void Log(LogLevel level, string text)
        {
            string name = request.Handler is { Length: > 0 } handler ? " " + handler : "";
            string client = HandlesEvents
                ? $"'app{name}'"
                : $"'client{name}' of the queue {GoText.Quote(request.Name.ToString())}";
            agent.Log.Write(level, $"agent: {client} ({connection.ClientText}) {text}");
        }

        // Like a reply, it is neither delayed nor dropped. The concurrency bounds the number of unsent ones.
        private void Send(WorkRecord record) => connection.Send("", Sequence, record);
    }
}
