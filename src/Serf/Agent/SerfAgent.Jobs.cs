using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Agent.Configuration;
using Serf.Agent.Lifecycle;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.WorkQueue;
using Serf.Host;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;

namespace Serf.Agent;

// The work queue, and the backlogs of handlers. On the node thread, unless a comment says otherwise.
internal sealed partial class SerfAgent
{
    private static readonly TimeSpan _storedEndTime =
        TimeSpan.FromMilliseconds(Limits.StoredHandlerEndMillisecondsMax);

    // Timeout for the runs of jobs to end after their signal. SIGKILL follows after two seconds.
    private static readonly TimeSpan _jobEndTimeout = TimeSpan.FromSeconds(3);

    IJobQueues IClientAgent.Jobs => _node.Jobs;

    /// <summary>Main thread: lets the handlers finish their jobs. A notice reports the end.</summary>
    /// <param name="limit">How long to wait, unless the settings allow more.</param>
    public void FinishJobs(TimeSpan limit) => _loop.Post(now =>
        FinishJobs(limit, _ => _notices.Post(new AgentNotice(AgentNoticeKind.JobsFinished)), now));

    // On the handler thread.
    void IHandlerObserver.RunOnWorkQueue(Action<IWorkQueue, Instant> work) =>
        _loop.Post(now => work(_node.WorkQueue, now));

    HandlerList IClientAgent.Handlers()
    {
        List<HandlerState> all = [.. _handlers.List()];
        return new(
            all.ConvertAll(
                one => one.Queues is null ? one : one with { Waiting = one.Waiting + CountJobs(one, all) }),
            _eventCount);
    }

    void IClientAgent.SkipHandler(CallCompleted onCompleted, string command) => _handlers.Do(handlers =>
    {
        List<ByteString> queues = [];
        long? count = handlers.Skip(command, queues);
        _loop.Post(now =>
        {
            queues.ForEach(name => count += CancelWaiting(name, now));
            if (count is not null)
            {
                _log.Write(
                    LogLevel.Warn,
                    $"agent: Script '{command}' skipped events on request: "
                    + count.Value.ToString(CultureInfo.InvariantCulture));
            }

            onCompleted(
                count is null ? RpcNames.NoSuchHandler : null, (int)Math.Min(count ?? 0, int.MaxValue), now);
        });
    });

    // The open jobs of a handler's queues, except those that its entries show as running.
    private long CountJobs(HandlerState handler, List<HandlerState> all)
    {
        long count = -all.FindAll(other => other.Command == handler.Command && other.Job.Length > 0).Count;
        new List<ByteString>(new HashSet<ByteString>(handler.Queues!, ByteString.Comparer))
            .ForEach(name => count += _node.Jobs.CountOpen(name));
        return Math.Max(count, 0);
    }

    private int CancelWaiting(ByteString name, Instant now) => _node.Jobs
        .List(name, JobPhase.Waiting, int.MaxValue)
        .FindAll(job => _node.Jobs.Cancel(job.Id, now) is null)
        .Count;

    private void ConfigureJobs(AgentOptions options)
    {
        _node.ConfigureJobs(
            options.EventHandlers, options.Get(Settings.HandlerConcurrency), MonotonicClock.Now);

        // A job that is running may have begun under the previous settings.
        List<TimeSpan> times = new List<HandlerRule>(options.EventHandlers)
            .FindAll(static rule => rule.Filter.IsForJobs)
            .ConvertAll(rule => rule.Options.Timeout ?? options.Get(Settings.HandlerTimeout));
        times.Add(options.Config.Has(Settings.LeaveTimeout) ? options.Get(Settings.LeaveTimeout) : default);
        times.Add(_node.Jobs.HeldCount > 0 ? _jobEndTime : default);
        times.Sort();
        _jobEndTime = times[^1];
    }

    private void FinishJobs(TimeSpan limit, Action<Instant> onCompleted, Instant start)
    {
        limit = limit > _jobEndTime ? limit : _jobEndTime;
        if (_node.Jobs.HeldCount > 0)
        {
            _log.Write(
                LogLevel.Info,
                $"agent: Waiting up to {GoDuration.ToText(limit)} for running jobs: {_node.Jobs.HeldCount}");
        }

        _node.FinishJobs(
            limit,
            now =>
            {
                _handlers.EndJobs();
                _node.FinishJobs(_jobEndTimeout, onCompleted, now);
            },
            start);
    }
}
