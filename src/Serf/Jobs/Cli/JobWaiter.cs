using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Cli.Client;
using Serf.Cli.Lines;
using Serf.Cluster.Results;
using Serf.Jobs.Rpc;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Jobs.Cli;

/// <summary>
/// Learns the outcome of each job that <see cref="LineSender"/> has sent. A job counts as a success only if the agent
/// or its worker says so: an empty queue proves nothing. The agent remembers only the latest outcomes, so it is
/// polled while lines are still being sent.
/// </summary>
/// <param name="connect">Opens a new connection to the agent.</param>
/// <param name="timeout">For sending and waiting together; null for no limit.</param>
internal sealed class JobWaiter(RpcClient client, Func<RpcClient> connect, JobPrinter printer, TimeSpan? timeout)
{
    // The replies can have 9 kB each, and must stay well below the agent's limit for unsent bytes.
    private const int RequestCountMax = 128;

    // A pause is longer after a long poll, which leaves the agent most of its time for the jobs.
    private const int PauseFactor = 3;
    private const int PauseMillisecondsMin = 100;
    private const int PauseMillisecondsMax = 1000;

    // Enough for the reboot of a machine that is reached through ssh.
    private const int AbsenceMillisecondsMax = 300_000;

    private readonly long _startedAt = Environment.TickCount64;
    private readonly JobTally _tally = new();

    // The jobs that are not known to have succeeded, oldest first.
    private readonly List<SentJob> _jobs = [];
    private long _pollAt;
    private long _connectedAt;
    private volatile bool _isInterrupted;

    private enum Outcome : byte
    {
        Unfinished,
        Succeeded,
        Failed,
        Unknown,
    }

    /// <summary>How long a job may be missing: a restarted agent reads its store, and fetches a table.</summary>
    public int MissingMillisecondsMax { get; init; } = 30_000;

    public bool IsDue => _tally.UnfinishedCount > 0 && Environment.TickCount64 >= _pollAt;

    /// <summary>Why the command must end now; null if it goes on.</summary>
    public string? StopReason
    {
        get
        {
            if (_isInterrupted)
            {
                return "interrupted";
            }

            return timeout is { } limit && Environment.TickCount64 - _startedAt >= limit.TotalMilliseconds
                ? $"timed out after {GoDuration.ToText(limit)}"
                : null;
        }
    }

    /// <summary>For another thread.</summary>
    public void Interrupt() => _isInterrupted = true;

    public void Add(long line, string id)
    {
        _jobs.Add(new(line, id));
        _tally.UnfinishedCount++;
    }

    /// <summary>Asks about the jobs that may have ended. No other request may be open.</summary>
    public void Poll() => Poll(asksAll: false);

    /// <summary>Waits for all jobs, also over restarts of the agent.</summary>
    public void Wait()
    {
        try
        {
            while (!TryFinish() && (_tally.Error = StopReason) is null)
            {
                Thread.Sleep((int)Math.Max(_pollAt - Environment.TickCount64, 0));
            }
        }
        catch (RpcClientException exception)
        {
            _tally.Error = _isInterrupted ? StopReason : exception.Message;
        }
    }

    /// <summary>Lists the jobs whose outcome has stayed unknown.</summary>
    public JobTally Conclude()
    {
        foreach (SentJob job in _jobs.FindAll(static job => job.Outcome == Outcome.Unknown))
        {
            printer.Print(job.Line, new RpcJob(job.Id, "unknown", "", 0));
        }

        printer.ShowProgress("");
        return _tally;
    }

    private bool TryFinish()
    {
        try
        {
            Poll(asksAll: false);

            // Someone may have retried a failed job in the meantime.
            if (_tally.UnfinishedCount == 0)
            {
                Poll(asksAll: true);
            }

            if (_tally.UnfinishedCount > 0)
            {
                AwaitNewest();
                return false;
            }

            return TryAskWorkers();
        }
        catch (RpcClientException exception) when (exception.IsAway && !_isInterrupted)
        {
            printer.Tell($"waiting for the agent to return: {exception.Message}");
            Reconnect();
            return false;
        }
    }

    // Workers take the oldest jobs first, so the end of the newest is likely to be the end of the wait.
    private void AwaitNewest()
    {
        long pause = _pollAt - Environment.TickCount64;
        if (pause <= 0)
        {
            return;
        }

        JobsRequest request = new()
        {
            Id = _jobs.FindLast(static job => job.Outcome == Outcome.Unfinished)!.Id,
            Wait = pause * TimeSpan.TicksPerMillisecond * TimeSpan.NanosecondsPerTick,
        };

        // Of a job that has only ended, a poll learns nothing until the agent has joined.
        if (client.Jobs(request).Jobs is [{ State: "succeeded" or "failed" or "cancelled" or "expired" }])
        {
            _pollAt = 0;
        }
    }

    private void Reconnect()
    {
        long end = Environment.TickCount64 + AbsenceMillisecondsMax;
        for (int pause = PauseMillisecondsMin; StopReason is null; pause = Math.Min(2 * pause, PauseMillisecondsMax))
        {
            Thread.Sleep(pause);
            try
            {
                client.TakeOver(connect());
                _connectedAt = Environment.TickCount64;
                return;
            }
            catch (RpcClientException exception) when (exception.IsAway && Environment.TickCount64 < end)
            {
                // The agent is not back yet.
            }
        }
    }

    /// <param name="asksAll">Otherwise it asks about unfinished jobs, as far as the workers have come.</param>
    private void Poll(bool asksAll)
    {
        long start = Environment.TickCount64;
        List<SentJob> batch = [];
        for (int index = 0; index < _jobs.Count && !_isInterrupted;)
        {
            batch.Clear();
            for (; index < _jobs.Count && batch.Count < RequestCountMax; index++)
            {
                Outcome outcome = _jobs[index].Outcome;
                if (outcome == Outcome.Unfinished || (asksAll && outcome != Outcome.Succeeded))
                {
                    batch.Add(_jobs[index]);
                }
            }

            // Workers take the oldest jobs first.
            if (!AskAgent(batch) && !asksAll)
            {
                break;
            }
        }

        _jobs.RemoveAll(static job => job.Outcome == Outcome.Succeeded);
        printer.ShowProgress(_tally.ToString());
        long now = Environment.TickCount64;
        _pollAt = now + Math.Clamp(PauseFactor * (now - start), PauseMillisecondsMin, PauseMillisecondsMax);
    }

    /// <returns>False if all these jobs still wait for their first run.</returns>
    private bool AskAgent(List<SentJob> batch)
    {
        foreach (SentJob job in batch)
        {
            client.Enqueue(new JobsRequest { Id = job.Id });
        }

        bool hasBegun = false;
        foreach (SentJob job in batch)
        {
            JobList list = RpcClient.Read<JobList>(RpcClient.Accepted(client.AwaitReply()));
            hasBegun |= list.Jobs is not [{ State: "waiting", AttemptCount: 0 }];
            Take(job, list);
        }

        return hasBegun;
    }

    private void Take(SentJob job, JobList list)
    {
        bool isReady = string.IsNullOrEmpty(list.NotReadyReason);
        if (list.Jobs is not [{ } found] || found.Id != job.Id)
        {
            TakeMissing(job, isReady);
            return;
        }

        job.MissingSince = 0;
        switch (found.State)
        {
            case "waiting" or "running":
                Set(job, Outcome.Unfinished);
                break;
            case "succeeded":
                Succeed(job, found);
                break;
            case "failed" or "cancelled" or "expired":
                Fail(job, found);
                break;
            default:
                // The agent has only a tombstone. Until it has joined, it cannot ask the workers.
                if (isReady && job.Outcome == Outcome.Unfinished)
                {
                    Set(job, Outcome.Unknown);
                }

                break;
        }
    }

    private void TakeMissing(SentJob job, bool isReady)
    {
        long now = Environment.TickCount64;
        if (!isReady || job.MissingSince <= _connectedAt)
        {
            job.MissingSince = now;
        }
        else if (now - job.MissingSince >= MissingMillisecondsMax && job.Outcome == Outcome.Unfinished)
        {
            Set(job, Outcome.Unknown);
        }
    }

    // A worker's event store still has a run whose outcome the agent has forgotten or never heard.
    private bool TryAskWorkers()
    {
        // Each question makes the nodes search their stores.
        if (_tally.UnknownCount > RequestCountMax)
        {
            printer.Tell($"the agent lacks the outcomes of {_tally.UnknownCount} jobs; asking the workers takes time");
        }

        foreach (SentJob job in _jobs.FindAll(static job => job.Outcome == Outcome.Unknown))
        {
            if (StopReason is not null)
            {
                return false;
            }

            client.ReadReports(new FollowRunsRequest { Id = job.Id }, (node, report) =>
            {
                if (report is { Outcome: NodeOutcome.Succeeded } and ({ IsJob: true } or { HasRunJob: true }))
                {
                    Succeed(job, new RpcJob(job.Id, "succeeded", node, 0));
                }
            });
            printer.ShowProgress(_tally.ToString());
        }

        return true;
    }

    private void Succeed(SentJob job, RpcJob found)
    {
        Set(job, Outcome.Succeeded);
        if (job.IsListedAsFailed)
        {
            job.IsListedAsFailed = false;
            printer.Print(job.Line, found);
        }
    }

    private void Fail(SentJob job, RpcJob found)
    {
        Set(job, Outcome.Failed);
        if (!job.IsListedAsFailed)
        {
            job.IsListedAsFailed = true;
            printer.Print(job.Line, found);
        }
    }

    private void Set(SentJob job, Outcome outcome)
    {
        Count(job.Outcome, -1);
        job.Outcome = outcome;
        Count(outcome, 1);
    }

    private void Count(Outcome outcome, int change)
    {
        switch (outcome)
        {
            case Outcome.Succeeded:
                _tally.SucceededCount += change;
                break;
            case Outcome.Failed:
                _tally.FailedCount += change;
                break;
            case Outcome.Unknown:
                _tally.UnknownCount += change;
                break;
            default:
                _tally.UnfinishedCount += change;
                break;
        }
    }

    // It has no payload, so a long list needs little memory.
    private sealed class SentJob(long line, string id)
    {
        public long Line => line;

        public string Id => id;

        public Outcome Outcome { get; set; }

        public bool IsListedAsFailed { get; set; }

        /// <summary>Since when the agent has not known the job; 0 if it does.</summary>
        public long MissingSince { get; set; }
    }
}
