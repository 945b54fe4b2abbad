using System;
using System.Collections.Generic;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Agent.Keys;
using Serf.Agent.Lifecycle;
using Serf.Agent.Logging;
using Serf.Agent.State;
using Serf.Agent.Telemetry;
using Serf.Cli;
using Serf.Formats.Text;
using Serf.Host;
using Serf.Hosts;
using Serf.Linux.Processes;
using Serf.Linux.Runtime;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Setup.Node;
using Serf.Wire.Messages;

namespace Serf.Agent.Commands;

/// <summary>Runs an agent from startup to exit, handling signals, reloads and leaves. Main thread.</summary>
/// <param name="reaper">Null if the process does not adopt any.</param>
internal sealed class AgentLifecycle(
    AgentArguments arguments, CliContext context, AgentLog log, Signals signals, ZombieReaper? reaper)
{
    /// <summary>
    /// How long a graceful shutdown waits until handlers have started for all events. As PID 1, the agent
    /// also waits for the handlers to exit, because they die with it.
    /// </summary>
    private const int HandlerDrainMillisecondsMax = 2000;

    private const int Failure = 1;

    // How long to wait before looking for exited orphans again, after finding some and after finding none.
    private static readonly TimeSpan _orphanDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _orphanLongDelay = TimeSpan.FromSeconds(5);

    // Startup is considered complete after this long without a notice.
    private static readonly TimeSpan _settleTime = TimeSpan.FromSeconds(1);

    // How long jobs may take to end after a repeated signal. They get SIGKILL after two seconds.
    private static readonly TimeSpan _hurriedJobEndTime = TimeSpan.FromSeconds(3);

    private readonly AgentNotices _notices = new();
    private readonly ServiceNotifier? _manager = ServiceNotifier.FromEnvironment(context.Environment, log);
    private readonly GracePeriod _grace = new(log);
    private RetirementFile? _retirement;
    private bool _isSettled;
    private bool _isRetiring;

    // A repeated stop signal has asked not to wait for handlers.
    private bool _isHurried;
    private Instant _handlersEndAt = Instant.Never;

    /// <returns>The exit code.</returns>
    /// <exception cref="SerfException">Startup failed.</exception>
    public int Run()
    {
        AddressWait wait = new(AddressWait.LongestLimit, ReportWait, _manager);

        // A service waits for its interface, which another service may still have to create. At a terminal, a
        // mistyped name is reported at once.
        AgentMachine machine = _manager is null
            ? AgentMachine.Local
            : AgentMachine.Local with { HasInterface = wait.ForExistence };
        AgentOptions options = AgentOptions.Load(arguments, machine);
        try
        {
            if (options.Admission is { } admission)
            {
                // A start that would fail must not use up the token.
                _ = AgentSetup.Check(arguments, machine);
                TokenJoin.Run(admission, options, AgentNetwork.Resolve(options, wait), context.Error);
                options = AgentOptions.Load(arguments, machine);
            }

            return Run(options, wait);
        }
        catch (SerfException exception)
        {
            throw SettingErrors.Explain(exception, options.Config);
        }
    }

    private int Run(AgentOptions options, AddressWait wait)
    {
        log.Console.IsJson = LogFormats.IsJson(options.Get(Settings.LogFormat));
        PrintWarnings(options);
        log.Level = AgentSetup.CheckLog(options);
        _retirement = new RetirementFile(options.Config);
        if (_retirement.Refusal is { } refusal && (_manager is not null || !RetirementFile.IsStartFromTerminal))
        {
            log.Console.Error(refusal);
            context.CopyToError(log.Console.Format(LogLevel.Err, refusal));
            _manager?.Status(refusal);
            return RetirementFile.ExitCode;
        }

        using SyslogWriter? syslog = options.Get(Settings.EnableSyslog)
            ? StartStep.Syslog.Run(() =>
                new SyslogWriter(options.Get(Settings.SyslogFacility), SyslogWriter.Paths))
            : null;
        log.CopyTo(syslog);
        using AgentTelemetry telemetry = new(options, log, context.Error);
        AgentNetwork network = AgentNetwork.Resolve(options, wait);
        MissingKey.Refuse(options, AgentMachine.Local);
        if (network.Notice is { } notice)
        {
            log.Console.Output(notice);
        }

        List<byte[]> encryptKeys = GossipKeys.Parse(options.Get(Settings.EncryptKey));
        _ = options.Profile;
        log.Console.Output("Starting Serf agent...");
        Tags configured = options.Tags;
        options = AgentSetup.LoadTags(options, log);
        GossipKeys keys = AgentSetup.LoadKeys(options, encryptKeys, log);
        SerfAgent agent = StartStep.Node.Run(() =>
            new SerfAgent(options, network, keys, log, telemetry.Metrics, _notices));

        // A change that the configuration has overridden must not return with an earlier configuration.
        _ = options.ChangedTags?.Save(configured, options.Tags);
        agent.Start();
        _retirement.Remove(log);
        try
        {
            StartStep.Discovery.Run(agent.StartDiscovery);
            StartStep.Rpc.Run(agent.StartRpc);
            agent.StartReloadSocket(context.Environment(SerfAgent.ReloadSocketVariable));
            StartStep.Http.Run(() => agent.StartHttp(telemetry.Metrics));
            log.Console.Output("Starting Serf agent RPC...");
            log.Console.Output("Serf agent running!");
            AgentBanner.Lines(options, network, keys.Exist).ForEach(log.Console.Information);
            Join(agent, options);
            _grace.Configure(options.Get(Settings.GracePeriod));
            signals.Grace = _grace;
            signals.Deliver(_notices);
            log.Console.Output("");
            log.Console.Output("Log data will now stream in as it occurs:");
            log.Console.Output("");
            log.Console.ReleaseLog();
            agent.StartRetryJoin();
            agent.StartWatchdog(_manager);
            int exitCode = RunToEnd(agent, options);
            signals.Settle(exitCode);
            return exitCode;
        }
        finally
        {
            signals.Withdraw();
            _manager?.Stopping("Shutting down");
            agent.Shutdown(reaper, _grace.WaitsEnd);
        }
    }

    private void ReportWait(string text)
    {
        log.Console.Output(text);
        _manager?.Status(text);
    }

    private void PrintWarnings(AgentOptions options)
    {
        AgentWarning[] warnings = [.. options.Warnings, .. SettingReview.OfVariables(options.Config)];
        foreach (AgentWarning warning in warnings)
        {
            log.Console.Warning(warning.Line);
        }

        foreach (AgentWarning warning in UnusedSetup.Review(arguments, options.Config, context))
        {
            context.Error.Write(log.Console.Format(LogLevel.Warn, warning.Line));
        }
    }

    private void Join(SerfAgent agent, AgentOptions options)
    {
        int count = options.StartJoin.Count;
        if (count == 0)
        {
            _manager?.Status("Starting");
            return;
        }

        _manager?.Status($"Joining through {count} addresses");
        log.Console.Output(JoinRetry.BeginText(options.Get(Settings.ReplayOnJoin)));
        if (agent.StartJoin(_manager, out int joined) is { } error)
        {
            throw new SerfException(error);
        }

        log.Console.Information(JoinRetry.EndText(joined));
    }

    private int RunToEnd(SerfAgent agent, AgentOptions options)
    {
        int exitCode = WaitForEnd(agent, options);
        return exitCode == 0 && agent.StopsWithStrandedWork() ? Failure : exitCode;
    }

    private int WaitForEnd(SerfAgent agent, AgentOptions options)
    {
        AgentConfig started = options.Config;
        ReportReady(agent, options);
        while (true)
        {
            AgentNotice notice = Take();
            Observe(notice);
            if (notice.IsSignal)
            {
                log.Console.Output("Caught signal: " + Signals.NameOf(notice.Kind));
            }

            if (notice.Kind is AgentNoticeKind.Interrupt or AgentNoticeKind.Terminate)
            {
                agent.ReloadRequests.Close();
                agent.LeaveStored();
                FinishJobs(agent);
            }

            switch (notice.Kind)
            {
                case AgentNoticeKind.Shutdown:
                    StopAndDrain(agent);
                    return 0;
                case AgentNoticeKind.JoinGivenUp when !_isRetiring:
                    context.CopyToError(log.Console.Format(LogLevel.Err, $"Error: {JoinRetry.LimitText}, exiting"));
                    return Failure;
                case AgentNoticeKind.Hangup:
                case AgentNoticeKind.Reload when !agent.ReloadRequests.IsEmpty:
                    _manager?.Reloading(MonotonicClock.Now);
                    options = new AgentReload(agent, log).Run(arguments, options, started);
                    _grace.Configure(options.Get(Settings.GracePeriod));
                    ReportReady(agent, options);
                    break;
                case AgentNoticeKind.Interrupt or AgentNoticeKind.Terminate when _isRetiring:
                case AgentNoticeKind.Interrupt when !options.Get(Settings.SkipLeaveOnInterrupt):
                case AgentNoticeKind.Terminate when options.LeavesOnTerminate || _grace.HasBegun:
                    return Leave(agent, options.Get(Settings.LeaveTimeout));
                case AgentNoticeKind.Interrupt or AgentNoticeKind.Terminate:
                    StopAndDrain(agent);
                    return Failure;
                default:
                    break;
            }
        }
    }

    private void ReportReady(SerfAgent agent, AgentOptions options) =>
        _manager?.Ready($"Running as {options.Get(Settings.NodeName)} at {agent.Bound}");

    private int Leave(SerfAgent agent, TimeSpan limit)
    {
        log.Console.Output("Gracefully shutting down agent...");
        _manager?.Stopping("Leaving the cluster");

        // The leave of a client always finishes.
        Instant end = _isRetiring ? _grace.WaitsEnd : Instant.Min(MonotonicClock.Now + limit, _grace.WaitsEnd);
        agent.BeginLeave();
        while (TryTakeUntil(end, out AgentNotice notice))
        {
            // Only a person repeats an interrupt. A supervisor that follows up with SIGTERM gets a complete leave.
            if (notice is { Kind: AgentNoticeKind.Interrupt, IsRepeatedStop: true })
            {
                return 0;
            }

            if (notice.Kind is AgentNoticeKind.LeaveFinished or AgentNoticeKind.Shutdown)
            {
                StopAndDrain(agent);
                return 0;
            }

            if (notice.Kind == AgentNoticeKind.LeaveFailed)
            {
                log.Console.Error("Error: " + notice.Text);
            }
        }

        string time = end == _grace.WaitsEnd ? Settings.GracePeriod.Key : GoDuration.ToText(limit);
        log.Write(LogLevel.Warn, "agent: the leave did not finish within " + time);
        if (_grace.HasBegun)
        {
            StopAndDrain(agent);
        }

        return Failure;
    }

    /// <summary>
    /// Stops the node and passes the events it has already received to their handlers. HashiCorp Serf drops
    /// them. Later events are not in the snapshot, so other members resend them after the next start. A
    /// repeated stop signal ends the wait.
    /// </summary>
    private void StopAndDrain(SerfAgent agent)
    {
        agent.StopNode();
        bool isFirst = reaper is { IsFirst: true };

        // The other handlers were also running during the wait for jobs, so that time counts.
        Instant end = _grace.HasBegun ? _grace.HandlersEnd : Instant.Max(
            Instant.Min(_handlersEndAt, MonotonicClock.Now + EndTime(isLong: agent.HasStore)),
            MonotonicClock.Now + TimeSpan.FromMilliseconds(HandlerDrainMillisecondsMax));

        // As in HashiCorp Serf, handlers outlive the agent, unless it is PID 1. With an event store, wait for
        // them: an unfinished run would count as interrupted after the next start.
        bool isAwaited = agent.Handlers.BeginDrain(
            toTheEnd: agent.HasStore || isFirst || _grace.HasBegun, runsStored: agent.HasUnsavedEvents);
        if (!isAwaited)
        {
            return;
        }

        // A stop that ends soon prints only what HashiCorp Serf prints.
        Instant silentEnd = MonotonicClock.Now + TimeSpan.FromMilliseconds(HandlerDrainMillisecondsMax);
        if (silentEnd + TimeSpan.FromSeconds(1) < end)
        {
            if (TryAwaitDrain(silentEnd) || _isHurried)
            {
                return;
            }

            int seconds = (int)Math.Ceiling((end - MonotonicClock.Now).TotalSeconds);
            log.Write(LogLevel.Info, $"agent: Waiting up to {seconds} seconds for event handlers to finish");
        }

        // Scripts that wait for each other keep their order for as long as they can still be started afterwards.
        if (!TryAwaitDrain(end + -TimeSpan.FromMilliseconds(HandlerDrainMillisecondsMax / 2)))
        {
            agent.Handlers.Do(static scheduler => scheduler.Order.End());
            _ = TryAwaitDrain(end);
        }
    }

    private bool TryAwaitDrain(Instant end)
    {
        while (!_isHurried && TryTakeUntil(end, out AgentNotice notice))
        {
            if (notice.Kind == AgentNoticeKind.HandlersDrained)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Waits for commands and running <c>one:</c> handlers while the node is still a member. Once it has left, other
    /// nodes would restart their jobs, and not ask for results. A repeated stop signal ends both.
    /// </summary>
    private void FinishJobs(SerfAgent agent)
    {
        if (!agent.HasStore)
        {
            return;
        }

        _handlersEndAt = MonotonicClock.Now + EndTime(isLong: true);
        agent.FinishJobs(EndTime(isLong: true), _grace.JobsEnd);
        Instant commandsEnd = !_grace.HasBegun && reaper is { IsFirst: true } ? _handlersEndAt : _grace.JobsEnd;
        ShutdownWait wait = new(agent, _manager, log, MonotonicClock.Now, commandsEnd);
        for (Instant last = _grace.HandlersEnd; MonotonicClock.Now < last;)
        {
            wait.Advance(MonotonicClock.Now);
            if (!TryTakeUntil(Instant.Min(wait.Deadline, last), out AgentNotice notice))
            {
                continue;
            }

            switch (notice.Kind)
            {
                case AgentNoticeKind.JobsFinished or AgentNoticeKind.Shutdown:
                    return;
                case AgentNoticeKind.CommandsAwaited:
                    wait.Show(notice.Text);
                    break;
                case AgentNoticeKind.Interrupt or AgentNoticeKind.Terminate:
                    wait.EndCommands();

                    // Other workers will start these jobs again.
                    agent.Handlers.Jobs.End();
                    last = Instant.Min(last, MonotonicClock.Now + _hurriedJobEndTime);
                    break;
            }
        }
    }

    // By default, container engines kill PID 1 and every other process after ten seconds. Without grace_period,
    // the agent exits and signals its handlers before then.
    private TimeSpan EndTime(bool isLong) => TimeSpan.FromMilliseconds(
        isLong && reaper is not { IsFirst: true }
            ? Limits.StoredHandlerEndMillisecondsMax
            : HandlerDrainMillisecondsMax);

    // Poll for orphans. With a SIGCHLD handler in PID 1, the runtime would reap every child and lose the exit
    // codes of event handlers.
    private AgentNotice Take()
    {
        AgentNotice notice;
        if (!_isSettled)
        {
            if (_notices.TryTake(_settleTime, out notice))
            {
                return notice;
            }

            _isSettled = true;
            ProgramImage.Release();
        }

        if (reaper is null)
        {
            return _notices.Take();
        }

        while (!_notices.TryTake(ZombieReaper.Reap() ? _orphanDelay : _orphanLongDelay, out notice))
        {
        }

        return notice;
    }

    private bool TryTakeUntil(Instant end, out AgentNotice notice)
    {
        if (!_notices.TryTake(end == Instant.Never ? TimeSpan.MaxValue : end - MonotonicClock.Now, out notice))
        {
            return false;
        }

        Observe(notice);
        return true;
    }

    // These notices count in whichever step of a shutdown they arrive.
    private void Observe(AgentNotice notice)
    {
        _isHurried |= notice.IsRepeatedStop;
        if (notice.Kind == AgentNoticeKind.Retiring)
        {
            _isRetiring = true;
            _retirement!.Write(log);
        }
    }
}
