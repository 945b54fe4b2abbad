using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Linux.Runtime;

namespace Serf.Agent.Lifecycle;

/// <summary>
/// The effect of signals on the agent (docs/operations.md#stop-an-agent). Between <see cref="Deliver"/> and
/// <see cref="Withdraw"/>, SIGINT, SIGTERM and SIGHUP are notices for the main thread, and SIGQUIT ends the
/// process with exit code 2. Before and after that all of them end it, except after <see cref="Settle"/>.
/// </summary>
/// <remarks>
/// The kernel drops signals for process 1 that it has no handler for. Process 1 therefore has handlers from
/// the start, which end it with the exit code that a shell shows: 128 plus the signal number.
/// </remarks>
internal sealed class Signals : IDisposable
{
    private const int CrashStatus = 2;
    private const int SignalStatusBase = 128;
    private const int Unsettled = -1;

    // Fatal by default, but without effect on the original, whose runtime handles all signals.
    private static readonly int[] _ignored =
    [
        Libc.SignalUser2, Libc.SignalAlarm, Libc.SignalProcessorLimit, Libc.SignalFileLimit,
        Libc.SignalVirtualAlarm, Libc.SignalProfile, Libc.SignalInputOutput, Libc.SignalPower,
    ];

    // The registrations of a settled agent must not be finalized before the process has exited.
    private static readonly List<Signals> _settled = [];

    private readonly bool _isFirst;
    private readonly List<PosixSignalRegistration> _registrations = [];
    private volatile AgentNotices? _notices;
    private volatile int _exitCode = Unsettled;
    private int _stopCount;

    /// <param name="isFirst">Whether this is process 1.</param>
    public Signals(bool isFirst = false)
    {
        _isFirst = isFirst;
        if (isFirst)
        {
            Register();
        }
    }

    /// <summary>Begins at SIGINT or SIGTERM, even if the main thread is busy.</summary>
    public GracePeriod? Grace { get; set; }

    /// <summary>The name that the agent prints.</summary>
    public static string NameOf(AgentNoticeKind signal) => signal switch
    {
        AgentNoticeKind.Interrupt => "interrupt",
        AgentNoticeKind.Terminate => "terminated",
        AgentNoticeKind.Hangup => "hangup",
        _ => throw new ArgumentOutOfRangeException(nameof(signal)),
    };

    /// <summary>
    /// Ignores the signals that do not affect the original. Once, at the start of the process.
    /// </summary>
    public static void Ignore()
    {
        foreach (int signal in _ignored)
        {
            _ = Libc.IgnoreSignal(signal);
        }
    }

    /// <summary>From now on signals become notices.</summary>
    public void Deliver(AgentNotices notices)
    {
        _notices = notices;
        if (_registrations.Count == 0)
        {
            Register();
        }
    }

    /// <summary>
    /// The agent is ending. Until the process has exited, only a repeated stop signal ends it sooner, and with the
    /// same exit code.
    /// </summary>
    public void Settle(int exitCode)
    {
        _exitCode = exitCode;
        _settled.Add(this);
    }

    /// <summary>From now on signals are no notices.</summary>
    public void Withdraw()
    {
        _notices = null;
        if (!_isFirst)
        {
            Dispose();
        }
    }

    public void Dispose()
    {
        if (_exitCode == Unsettled)
        {
            _registrations.ForEach(static registration => registration.Dispose());
            _registrations.Clear();
        }
    }

    private static void Quit(PosixSignalContext context)
    {
        context.Cancel = true;
        _ = Libc.WriteAll(DescriptorStream.StandardError, "SIGQUIT: quit\n"u8, out _);
        Libc.EndProcess(CrashStatus);
    }

    private void Register()
    {
        IgnoredSignals.Release();
        IgnoredSignals.Reset();
        _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGQUIT, Quit));
        _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGINT, Receive));
        _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGTERM, Receive));
        _registrations.Add(PosixSignalRegistration.Create(PosixSignal.SIGHUP, Receive));
    }

    private void Receive(PosixSignalContext context)
    {
        // Otherwise the runtime ends the process after this call.
        context.Cancel = true;
        (AgentNoticeKind kind, int number) = context.Signal switch
        {
            PosixSignal.SIGINT => (AgentNoticeKind.Interrupt, Libc.SignalInterrupt),
            PosixSignal.SIGHUP => (AgentNoticeKind.Hangup, Libc.SignalHangup),
            _ => (AgentNoticeKind.Terminate, Libc.SignalTerminate),
        };
        bool isRepeatedStop = kind != AgentNoticeKind.Hangup && Interlocked.Increment(ref _stopCount) > 1;
        if (_notices is { } notices)
        {
            if (kind != AgentNoticeKind.Hangup)
            {
                Grace?.Begin();
            }

            notices.Post(new AgentNotice(kind) { IsRepeatedStop = isRepeatedStop });
        }
        else if (_exitCode == Unsettled)
        {
            Libc.EndProcess(SignalStatusBase + number);
        }
        else if (isRepeatedStop)
        {
            Libc.EndProcess(_exitCode);
        }
    }
}
