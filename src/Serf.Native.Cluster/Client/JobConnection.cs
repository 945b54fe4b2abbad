using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster.Handlers;
using Serf.Cluster.Rpc;
using Serf.Jobs.Rpc;
using Serf.Native.Front;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;

namespace Serf.Native.Client;

/// <summary>
/// Runs the jobs that arrive on one connection, on the thread pool (<c>docs/protocol/rpc.md#work</c>). When the
/// connection ends, the agent gives them to other workers, and their runs here are canceled.
/// </summary>
/// <param name="stopping">The worker takes no further job.</param>
internal sealed class JobConnection(
    AgentConnection connection, WorkRequest work, Func<ClusterJob, CancellationToken, ValueTask> handler,
    ClusterFeed feed, CancellationToken stopping)
{
    // After this time, the agent no longer waits for a run that it has canceled.
    private static readonly TimeSpan _cancelTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private readonly string _queue = work.Name.ToString();
    private readonly Dictionary<int, (string Id, CancellationTokenSource Source)> _runs = [];
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private ulong _sequence;
    private bool _isOver;
    private volatile bool _givesBack;

    /// <summary>No further job comes, and each run has ended or is released.</summary>
    public Task Ended => _ended.Task;

    /// <summary>Registers the handler. After an exception the connection is closed.</summary>
    public async Task StartAsync(CancellationToken cancel)
    {
        _ = WatchAsync();
        try
        {
            RpcResponse reply = await connection.Call(RpcJobCommands.Work, work with { Confirms = true }, Take)
                .WaitAsync(cancel).ConfigureAwait(false);
            _sequence = reply.Error == RpcNames.UnsupportedCommand
                ? throw ClusterErrors.OldAgent()
                : AgentErrors.Check(reply).Sequence;
        }
        catch (Exception)
        {
            connection.Close();
            throw;
        }
    }

    /// <summary>Asks for no further job. One that is under way still runs.</summary>
    public void Stop() => _ = connection.Call(RpcCommands.Stop, new(_sequence));

    /// <summary>Cancels the runs. Their jobs go to other workers.</summary>
    public void GiveBack(string reason)
    {
        lock (_lock)
        {
            if (!_givesBack && _runs.Count > 0)
            {
                feed.Log.Write(LogLevel.Warn, $"serf: Canceling {_runs.Count} running jobs of '{_queue}': {reason}");
            }

            _givesBack = true;
            foreach ((_, CancellationTokenSource run) in _runs.Values)
            {
                _ = run.CancelAsync();
            }
        }
    }

    /// <summary>Gives back the jobs whose handlers still run.</summary>
    public void Release()
    {
        lock (_lock)
        {
            foreach (int run in _runs.Keys)
            {
                _ = connection.Call(RpcJobCommands.FinishJob, new() { Run = run, Failure = "", Releases = true });
            }

            _runs.Clear();
            _ = _isOver && _ended.TrySetResult();
        }
    }

    public void Close() => connection.Close();

    private async Task WatchAsync()
    {
        await connection.Closed.ConfigureAwait(false);
        GiveBack("the agent is lost");
        End();
    }

    private void End()
    {
        lock (_lock)
        {
            _isOver = true;
            _ = _runs.Count == 0 && _ended.TrySetResult();
        }
    }

    /// <inheritdoc cref="RecordReader"/>
    private bool Take(byte[] body)
    {
        WorkRecord record = AgentConnection.Read<WorkRecord>(body);
        lock (_lock)
        {
            switch (record.Kind)
            {
                case WorkRecord.Job:
                    Begin(record);
                    break;
                case WorkRecord.Ping:
                    _ = connection.Call(RpcJobCommands.ConfirmJob, new(record.Run));
                    break;
                case WorkRecord.Cancel when _runs.TryGetValue(record.Run, out (string, CancellationTokenSource) open):
                    _ = CancelAsync(record.Run, open, record.Reason);
                    break;
                case WorkRecord.End:
                    End();
                    break;
            }
        }

        return true;
    }

    // The connection's thread confirms, so that a busy thread pool does not look like a frozen process.
    private void Begin(WorkRecord record)
    {
        Task<RpcResponse>? confirmation =
            record.NeedsConfirmation ? connection.Call(RpcJobCommands.ConfirmJob, new(record.Run)) : null;

        // Without a timer, the source needs no disposal, which could overtake its cancellation.
        CancellationTokenSource run = new();
        _runs[record.Run] = (record.Id, run);
        _ = Task.Run(() => RunAsync(record, confirmation, run.Token));
    }

    private async Task CancelAsync(int number, (string Id, CancellationTokenSource Source) run, string? reason)
    {
        string job = $"serf: Job {run.Id} of '{_queue}'";
        string cause = reason switch
        {
            CancelReason.Timeout => "it has timed out",
            CancelReason.Shutdown => "the agent stops",
            CancelReason.Ended => "somebody has asked for that, or it has ended on another node",
            _ => "it has timed out, or the agent stops",
        };
        feed.Log.Write(LogLevel.Warn, $"{job} is canceled: {cause}");
        _ = run.Source.CancelAsync();
        await Task.Delay(_cancelTimeout).ConfigureAwait(false);
        lock (_lock)
        {
            if (_runs.ContainsKey(number))
            {
                feed.Log.Write(LogLevel.Warn, $"{job} ignores its cancellation, and keeps its slot until it returns");
            }
        }
    }

    private async Task RunAsync(WorkRecord record, Task<RpcResponse>? confirmation, CancellationToken cancel)
    {
        if (confirmation is null || await IsConfirmedAsync(confirmation).ConfigureAwait(false))
        {
            ClusterJob job = new(record.Id, _queue, record.Payload)
            {
                Attempt = record.Attempt,
                Signer = string.IsNullOrEmpty(record.Signer) ? null : record.Signer,
                FilePath = string.IsNullOrEmpty(record.File) ? null : record.File,
            };
            FinishJobRequest end = _givesBack
                ? new() { Failure = "", Releases = true }
                : await RunHandlerAsync(job, record.Trace, cancel).ConfigureAwait(false);
            _ = connection.Call(RpcJobCommands.FinishJob, end with { Run = record.Run });
        }

        lock (_lock)
        {
            _runs.Remove(record.Run);
            _ = _isOver && _runs.Count == 0 && _ended.TrySetResult();
        }
    }

    private async Task<FinishJobRequest> RunHandlerAsync(ClusterJob job, string? trace, CancellationToken cancel)
    {
        using Activity? activity = JobActivities.StartRun(job, trace);
        long start = feed.Time.GetTimestamp();
        FinishJobRequest end = await JobVerdict.RunAsync(job, handler, feed, stopping, cancel).ConfigureAwait(false);
        (string outcome, string? error) = end switch
        {
            { Releases: true } when cancel.IsCancellationRequested => ("canceled", "the run was canceled"),
            { Releases: true } => ("released", null),
            { Failure: "" } => ("succeeded", null),
            _ => ("failed", end.Failure),
        };
        if (error is not null)
        {
            activity?.SetStatus(ActivityStatusCode.Error, error);
        }

        feed.JobMetrics?.CountRun(_queue, outcome, feed.Time.GetElapsedTime(start));
        return end;
    }

    /// <returns>False if another worker may have the job: this process was silent, or has lost the agent.</returns>
    private static async Task<bool> IsConfirmedAsync(Task<RpcResponse> confirmation)
    {
        await ((Task)confirmation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return confirmation is { IsCompletedSuccessfully: true, Result.Error: "" };
    }
}
