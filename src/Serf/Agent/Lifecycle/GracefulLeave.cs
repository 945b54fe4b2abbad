using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Agent.Configuration;
using Serf.Agent.Discovery;
using Serf.Agent.Handlers;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Host;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Lifecycle;

/// <summary>Lets running jobs and commands finish, and leaves the cluster. On the node thread.</summary>
internal sealed class GracefulLeave(
    SerfNode node, NodeLoop loop, AgentJoins joins, HandlerRunner handlers, AgentNotices notices, ILog log)
{
    private static readonly TimeSpan _storedEndTime =
        TimeSpan.FromMilliseconds(Limits.StoredHandlerEndMillisecondsMax);

    // Timeout for the runs of jobs to end after their signal. SIGKILL follows after two seconds.
    private static readonly TimeSpan _jobEndTimeout = TimeSpan.FromSeconds(3);

    // The clients whose leave has succeeded.
    private readonly List<CallCompleted> _unanswered = [];

    // How long the settings let a stopping agent wait for running jobs.
    private TimeSpan _jobEndTime;
    private int _leavingCount;
    private bool _isRetiring;

    /// <summary>See <see cref="Jobs.JobsExtension.StrandedWork"/>. Any thread may read it after the shutdown.</summary>
    public string? StrandedWork { get; private set; }

    /// <summary>The node is about to shut down.</summary>
    public void RecordStrandedWork(Instant now)
    {
        StrandedWork = node.Jobs.StrandedWork(now);
        if (StrandedWork is not null)
        {
            log.Write(LogLevel.Err, $"agent: Stopping, although {StrandedWork}. Keep its event store");
        }
    }

    /// <summary>Takes the time that jobs get from new settings.</summary>
    public void Configure(AgentOptions options, List<HandlerRule> rules)
    {
        // A job that is running may have begun under the previous settings.
        List<TimeSpan> times = rules
            .FindAll(static rule => rule.Filter.IsForJobs)
            .ConvertAll(rule => rule.Options.Timeout ?? options.Get(Settings.HandlerTimeout));
        times.Add(options.Config.Has(Settings.LeaveTimeout) ? options.Get(Settings.LeaveTimeout) : default);
        times.Add(node.Jobs.Queues.HeldCount > 0 ? _jobEndTime : default);
        times.Sort();
        _jobEndTime = times[^1];
    }

    /// <summary>Finishes the jobs and commands, leaves for good, and then ends the agent.</summary>
    /// <param name="onCompleted">Gets a failure at once, and a success from <see cref="AnswerClients"/>.</param>
    public void LeaveAndEnd(CallCompleted onCompleted, Instant now)
    {
        // A signal may begin the leave first, while the jobs still run.
        if (!_isRetiring && node.State == LifecycleState.Alive)
        {
            _isRetiring = true;
            notices.Post(new AgentNotice(AgentNoticeKind.Retiring));
        }

        handlers.Jobs.FindLeaving(lease => loop.Post(at => node.Jobs.MarkLeaving(lease, at)));
        handlers.Commands.Close(id => loop.Post(_ => node.Commands.Exempt(id)));
        if (node.Commands.Awaited(now) is { } awaited)
        {
            log.Write(LogLevel.Info, "agent: Waiting for " + awaited);
        }

        FinishJobs(_storedEndTime, Instant.Never, finished => EndAfterLeave(onCompleted, finished), now);
    }

    /// <summary>Call this once another agent can start, because that may be a client's next step.</summary>
    public void AnswerClients(Instant now)
    {
        string? error = StrandedWork is null ? null : $"the node has left, but {StrandedWork}. Keep its event store";
        _unanswered.ForEach(onCompleted => onCompleted(error, 0, now));
        _unanswered.Clear();
    }

    /// <summary>Tells the members how the jobs that asked for the leave have ended. On the main thread.</summary>
    public void ReportLeavingJobs()
    {
        using ManualResetEventSlim done = new(false);
        LastMessage? results = null;
        loop.Post(now =>
        {
            results = node.Jobs.EndLeaving(now);
            done.Set();
        });
        done.Wait();
        if (results is not null)
        {
            LastMessageSender.Send(results, log);
        }
    }

    /// <param name="limit">How long to wait for jobs, unless the settings allow more.</param>
    /// <param name="end">Replaces the limit and the settings, unless it is <see cref="Instant.Never"/>.</param>
    public void FinishJobs(TimeSpan limit, Instant end, Action<Instant> onCompleted, Instant start)
    {
        limit = end != Instant.Never
            ? TimeSpan.FromMilliseconds(Math.Max((long)(end - start).TotalMilliseconds, 0))
            : limit > _jobEndTime ? limit : _jobEndTime;
        if (node.Jobs.Queues.HeldCount > 0)
        {
            log.Write(
                LogLevel.Info,
                $"agent: Waiting up to {GoDuration.ToText(limit)} for running jobs: {node.Jobs.Queues.HeldCount}");
        }

        node.FinishWork(
            limit,
            now =>
            {
                handlers.Jobs.End();

                // Clients may add jobs during the wait for the commands, and other members must get those too.
                node.Commands.Finish(at => node.FinishWork(_jobEndTimeout, onCompleted, at, _isRetiring), now);
            },
            start,
            _isRetiring);
    }

    public void Leave(Instant now, CallCompleted onCompleted)
    {
        log.Write(LogLevel.Info, "agent: requesting graceful leave from Serf");
        _leavingCount++;
        joins.Leave();
        node.BeginLeave(
            (error, count, end) =>
            {
                _leavingCount--;
                onCompleted(error, count, end);
            },
            now,
            _isRetiring);
    }

    private void EndAfterLeave(CallCompleted onCompleted, Instant start) => Leave(start, (error, count, now) =>
    {
        // A leave that a shutdown has cut short is no success. Its client only loses the connection.
        if (error is not null)
        {
            onCompleted(error, count, now);
        }
        else if (node.State != LifecycleState.Shutdown)
        {
            _unanswered.Add(onCompleted);
        }

        // A second leave fails immediately. Only the end of the first one ends the agent.
        if (_leavingCount == 0)
        {
            notices.Post(new AgentNotice(AgentNoticeKind.Shutdown));
        }
    });
}
