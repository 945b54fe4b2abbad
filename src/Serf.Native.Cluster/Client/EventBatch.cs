using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Threading;
using System.Threading.Tasks;
using Serf.Jobs.Rpc;
using Serf.Native.Front;
using Serf.Primitives;

namespace Serf.Native.Client;

/// <summary>
/// One run of the agent: a gap, or an event with those that may follow it. The handler gets them in turn, until one
/// fails or the time for a batch is over. The rest stays with the agent.
/// </summary>
/// <param name="handled">Receives the events that succeed.</param>
internal sealed class EventBatch(AgentConnection connection, EventQueue queue, WorkRecord record, HandledEvents handled)
{
    // Bounds the delay of a result, the work that a crash repeats, and the age of the agent's checks.
    private static readonly TimeSpan _timeMax = TimeSpan.FromMilliseconds(10);

    private readonly Lock _lock = new();
    private readonly IReadOnlyList<NextEvent> _next = record.Next ?? [];
    private readonly List<PassedEvent> _passed = [];
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Without a timer, the source needs no disposal, which could overtake its cancellation.
    private readonly CancellationTokenSource _canceled = new();
    private Timer? _timer;
    private long _begunAt;
    private int _passedCount;
    private bool _isCut;
    private bool _isAnswered;

    public int Number => record.Run;

    /// <summary>Completes when the handler has returned for the last time.</summary>
    public Task Ended => _ended.Task;

    /// <param name="earlier">The end of the last batch of a lost connection; null after a connection's first.</param>
    public async Task BeginAsync(Task? earlier)
    {
        await (earlier ?? Task.CompletedTask).ConfigureAwait(false);
        if (record.Kind == WorkRecord.Gap)
        {
            queue.Add(new(queue.Name ?? "", default, Sender: null, IsGap: true), run => End(FailureOf(run)));
            return;
        }

        if (handled.IsRepeated(record.Id, record.Attempt, isFirstOfConnection: earlier is not null))
        {
            End(failure: null);
            return;
        }

        _begunAt = Stopwatch.GetTimestamp();
        _timer = _next.Count == 0 ? null : new Timer(_ => Cut(), null, _timeMax, Timeout.InfiniteTimeSpan);
        Run(record.Name, record.Payload, record.Sender, string.IsNullOrEmpty(record.File) ? null : record.File);
    }

    public void Cancel() => _ = _canceled.CancelAsync();

    /// <summary>Makes the running event the last, and reports those before it.</summary>
    public void Cut()
    {
        lock (_lock)
        {
            _isCut = true;
            if (_passed.Count > 0)
            {
                Send(new() { Failure = "", Continues = true });
            }
        }
    }

    /// <summary>Ends the run for the agent, unless that has happened.</summary>
    /// <param name="failure">Null, or why the last event has failed.</param>
    public void Answer(string? failure, bool isFatal = false)
    {
        lock (_lock)
        {
            if (!_isAnswered)
            {
                (_isAnswered, _isCut) = (true, true);
                Send(new() { Failure = failure ?? "", IsFatal = isFatal, Releases = failure == EventQueue.Stopped });
            }
        }
    }

    private void Run(ByteString name, byte[]? payload, ByteString sender, string? file) => queue.Add(
        new(queue.Name ?? name.ToString(), payload, sender.IsEmpty ? null : sender.ToString(), IsGap: false)
        {
            FilePath = file,
        },
        OnHandled,
        _canceled.Token);

    // A handler that was canceled may have done half its work.
    private string? FailureOf(HandlerRun run) => queue.IsCanceled ? EventQueue.Stopped : run.Failure;

    private void OnHandled(HandlerRun run)
    {
        string? failure = FailureOf(run);
        if (failure is not null || _canceled.IsCancellationRequested)
        {
            End(failure, run.IsFatal);
            return;
        }

        handled.Add(_passedCount == 0 ? record.Id : _next[_passedCount - 1].Id);
        if (!TryPass(run.Duration))
        {
            End(failure: null);
            return;
        }

        NextEvent next = _next[_passedCount++];
        Run(next.Name, next.Payload, next.Sender, file: null);
    }

    private bool TryPass(TimeSpan duration)
    {
        lock (_lock)
        {
            // The timer is late while the thread pool is busy.
            if (_isCut || _passedCount == _next.Count || Stopwatch.GetElapsedTime(_begunAt) >= _timeMax)
            {
                return false;
            }

            _passed.Add(new(duration));
            return true;
        }
    }

    private void End(string? failure, bool isFatal = false)
    {
        _timer?.Dispose();
        Answer(failure, isFatal);
        _ended.SetResult();
    }

    private void Send(FinishJobRequest request)
    {
        _ = connection.Call(RpcJobCommands.FinishJob, request with { Run = record.Run, Passed = _passed });
        _passed.Clear();
    }
}
