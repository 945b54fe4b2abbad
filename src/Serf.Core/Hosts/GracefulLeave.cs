using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Hosts;

/// <summary>
/// The steps that end an agent, in their order: <see cref="FinishWork"/>, <see cref="Leave"/> unless the node stays a
/// member, <see cref="CloseEvents"/>, <see cref="Shutdown"/>. The platform waits between them, and may skip to the
/// last. On the node thread.
/// </summary>
internal sealed class GracefulLeave(AgentHost host)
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
    private bool _hasClosedEvents;

    /// <summary>A client has asked for the first leave.</summary>
    public Action? Retiring { get; set; }

    /// <summary>That leave has ended, and the agent must shut down.</summary>
    public Action? Retired { get; set; }

    /// <summary>See <see cref="Jobs.JobsExtension.StrandedWork"/>. Any thread may read it after the shutdown.</summary>
    public string? StrandedWork { get; private set; }

    private SerfNode Node => host.Node;

    /// <summary>Takes the time that jobs get from new settings.</summary>
    public void Configure(HandlerSettings settings, List<HandlerRule> rules)
    {
        // A job that is running may have begun under the previous settings.
        List<TimeSpan> times = rules
            .FindAll(static rule => rule.Filter.IsForJobs)
            .ConvertAll(rule => rule.Options.Timeout ?? settings.Timeout);
        times.Add(settings.LeaveTimeout);
        times.Add(Node.Jobs.Queues.HeldCount > 0 ? _jobEndTime : default);
        times.Sort();
        _jobEndTime = times[^1];
    }

    /// <summary>Finishes the jobs and commands, leaves for good, and then ends the agent.</summary>
    /// <param name="onCompleted">Gets a failure at once, and a success from <see cref="AnswerClients"/>.</param>
    public void LeaveAndEnd(CallCompleted onCompleted, Instant now)
    {
        // A signal may begin the leave first, while the jobs still run.
        if (!_isRetiring && Node.State == LifecycleState.Alive)
        {
            _isRetiring = true;
            Retiring?.Invoke();
        }

        host.Handlers.BeginLeave(
            lease => host.Platform.Post(at => Node.Jobs.MarkLeaving(lease, at)),
            id => host.Platform.Post(_ => Node.Deploys.Commands.Exempt(id)));
        if (Node.Deploys.Commands.Awaited(now) is { } awaited)
        {
            host.Log.Write(LogLevel.Info, "agent: Waiting for " + awaited);
        }

        FinishJobs(_storedEndTime, Instant.Never, finished => EndAfterLeave(onCompleted, finished), now);
    }

    /// <summary>The agent has got a signal. Lets jobs, commands and a short-lived node's handlers finish.</summary>
    /// <param name="limit">How long to wait for jobs, unless the settings allow more.</param>
    /// <param name="end">Replaces the limit and the settings, unless it is <see cref="Instant.Never"/>.</param>
    public void FinishWork(TimeSpan limit, Instant end, Action<Instant> onCompleted, Instant now) =>
        Node.Deploys.Link!.NoteRunningHandlers(
            end == Instant.Never ? now + limit : end, start => FinishJobs(limit, end, onCompleted, start));

    public void Leave(Instant now, CallCompleted onCompleted)
    {
        host.Log.Write(LogLevel.Info, "agent: requesting graceful leave from Serf");
        _leavingCount++;
        host.Joins.Leave();
        Node.BeginLeave(
            (error, count, end) =>
            {
                _leavingCount--;
                onCompleted(error, count, end);
            },
            now,
            _isRetiring);
    }

    /// <summary>The connections and the node still work meanwhile, so the last events reach the members.</summary>
    /// <param name="onClosed">Runs when every client has the answer to its event.</param>
    public void CloseEvents(Action onClosed, Instant now)
    {
        _hasClosedEvents = true;
        Node.CloseEvents(onClosed, now);
    }

    public void Shutdown(Instant now)
    {
        if (!_hasClosedEvents)
        {
            CloseEvents(static () => { }, now);
        }

        StrandedWork = Node.Jobs.StrandedWork(now);
        if (StrandedWork is not null)
        {
            host.Log.Write(LogLevel.Err, $"agent: Stopping, although {StrandedWork}. Keep its event store");
        }

        host.Log.Write(LogLevel.Info, "agent: requesting serf shutdown");
        Node.Shutdown(now);
    }

    /// <summary>Call this once another agent can start, because that may be a client's next step.</summary>
    public void AnswerClients(Instant now)
    {
        string? error = StrandedWork is null ? null : $"the node has left, but {StrandedWork}. Keep its event store";
        _unanswered.ForEach(onCompleted => onCompleted(error, 0, now));
        _unanswered.Clear();
    }

    private void FinishJobs(TimeSpan limit, Instant end, Action<Instant> onCompleted, Instant start)
    {
        limit = end != Instant.Never
            ? TimeSpan.FromMilliseconds(Math.Max((long)(end - start).TotalMilliseconds, 0))
            : limit > _jobEndTime ? limit : _jobEndTime;
        if (Node.Jobs.Queues.HeldCount > 0)
        {
            host.Log.Write(
                LogLevel.Info,
                $"agent: Waiting up to {GoDuration.ToText(limit)} for running jobs: {Node.Jobs.Queues.HeldCount}");
        }

        Node.FinishWork(
            limit,
            now =>
            {
                host.Handlers.EndJobs();

                // Clients may add jobs during the wait for the commands, and other members must get those too.
                Node.Deploys.Commands.Finish(at => Node.FinishWork(_jobEndTimeout, onCompleted, at, _isRetiring), now);
            },
            start,
            _isRetiring);
    }

    private void EndAfterLeave(CallCompleted onCompleted, Instant start) => Leave(start, (error, count, now) =>
    {
        // A leave that a shutdown has cut short is no success. Its client only loses the connection.
        if (error is not null)
        {
            onCompleted(error, count, now);
        }
        else if (Node.State != LifecycleState.Shutdown)
        {
            _unanswered.Add(onCompleted);
        }

        // A second leave fails immediately. Only the end of the first one ends the agent.
        if (_leavingCount == 0)
        {
            Retired?.Invoke();
        }
    });
}
