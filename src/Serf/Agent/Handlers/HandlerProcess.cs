using System;
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Serf.Agent.Handlers.Output;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Jobs.Handlers;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Linux.Processes;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Handlers;

/// <summary>
/// One run of a handler. It ends when the process has ended and no process has its output open. The object is
/// reused for later runs. Handler thread only; never blocks.
/// </summary>
internal sealed unsafe partial class HandlerProcess(IHandlerObserver observer, long slowMilliseconds)
{
    /// <summary>Number of descriptors that a run waits for.</summary>
    public const int PollCount = 3;

    // Maximum reads per turn. Other handlers still run even if one writes endlessly.
    private const int ReadCountMax = 16;

    private const string CommandUmask = "022";

    private readonly OutputTail _output = new();
    private readonly ByteBuffer _input = new();
    private Script? _script;
    private ProcessRules _rules;
    private HandlerInvocation? _invocation;
    private int _process;
    private bool _hasShell;
    private int _exitDescriptor = -1;
    private int _inputDescriptor = -1;
    private int _outputDescriptor = -1;
    private ExitStatus _status;
    private string? _waitError;
    private long _startedMilliseconds;
    private long _started;
    private bool _slowReported;

    /// <summary>Receives the output of runs for user events; null for none.</summary>
    public OutputStore? Outputs { get; init; }

    public Script Script => _script!;

    public HandlerInvocation Invocation => _invocation!;

    /// <summary>The process ID; 0 once it has ended.</summary>
    public int Process => _process;

    /// <summary>Whether the process has ended and no process has its output open.</summary>
    public bool IsFinished => _process == 0 && _outputDescriptor < 0;

    /// <summary>
    /// The finished run may have received the signal that also stops the agent. The agent may see its own
    /// signal a moment later.
    /// </summary>
    public bool IsStopped => _status.IsStopped && !IsPastLimit && _invocation!.Source is not null;

    /// <summary>When the process was reaped, in milliseconds.</summary>
    public long EndedMilliseconds { get; private set; }

    /// <summary>Whether no descriptor reports the end of the process, so that it must be polled.</summary>
    public bool NeedsPolling => _process != 0 && _exitDescriptor < 0 && (!_hasEnded || _hasSurvivor);

    /// <summary>When to next call <see cref="ReportSlow"/>; <see cref="long.MaxValue"/> for none.</summary>
    public long SlowAtMilliseconds => _slowReported ? long.MaxValue : _startedMilliseconds + slowMilliseconds;

    /// <returns>Null if the process runs. Otherwise the reason is logged.</returns>
    public RunOutcome? Start(
        Script script, ProcessRules rules, HandlerInvocation invocation, HandlerEnvironment environment,
        long nowMilliseconds, bool watchByDescriptor, long timeoutMilliseconds = 0)
    {
        SetLimit(timeoutMilliseconds, nowMilliseconds);
        (_script, _rules) = (script, rules);
        _invocation = invocation;
        _startedMilliseconds = nowMilliseconds;
        _started = Stopwatch.GetTimestamp();
        _slowReported = !rules.IsReported;
        _waitError = null;
        _status = default;
        _output.Clear(invocation.Event is QueryEvent { WantsReport: true }
            ? Limits.LongResponseSizeMax
            : OutputTail.SizeMax);
        string? mistake = !environment.TryBuild(invocation) ? "exec: environment variable contains NUL"
            // A shell would run only the part before the NUL byte.
            : script.Command.Contains('\0', StringComparison.Ordinal)
            ? "fork/exec /bin/sh: " + Errno.Text(Libc.ErrorInvalid)
            : null;
        if ((mistake ?? Launch(environment)) is { } error)
        {
            ReportError(error);
            RecordDuration(Stopwatch.GetElapsedTime(_started));
            Release();
            return mistake is null
                ? RunOutcome.NotStarted(error, $"{FailureText.CannotStart}: {error}")
                : new RunOutcome(error);
        }

        _exitDescriptor = watchByDescriptor ? Libc.PidfdOpen(_process) : -1;
        return null;
    }

    /// <summary>Lets a process run that <see cref="ProcessRules.AwaitsPermission"/>. Before the next poll.</summary>
    public void Permit()
    {
        _input.WriteByte((byte)'\n');
        WriteInput();
    }

    public void Describe(Span<PollEntry> entries)
    {
        entries[0] = new() { Descriptor = _exitDescriptor, Events = Libc.PollIn };
        entries[1] = new() { Descriptor = _inputDescriptor, Events = Libc.PollOut };
        entries[2] = new() { Descriptor = _outputDescriptor, Events = Libc.PollIn };
    }

    /// <summary>Reads, writes and reaps as far as the descriptors allow.</summary>
    public void Serve(ReadOnlySpan<PollEntry> entries, Span<byte> scratch)
    {
        if (entries[2].Returned != 0)
        {
            ReadOutput(scratch);
        }

        if (entries[1].Returned != 0)
        {
            WriteInput();
        }

        bool isOver = _hasEnded && _outputDescriptor < 0 && _process != 0;
        if (entries[0].Returned != 0 || NeedsPolling || isOver)
        {
            Reap();
        }
    }

    /// <summary>Adds to the output of the run.</summary>
    public void Print(ReadOnlySpan<byte> bytes)
    {
        _output.Append(bytes);
        if (_invocation is { Event: UserEvent userEvent, IsCheck: false })
        {
            Outputs?.Append(userEvent.Id, this, bytes, _rules.KeepsOutput);
        }
    }

    public void ReportSlow(long nowMilliseconds)
    {
        if (nowMilliseconds >= SlowAtMilliseconds)
        {
            _slowReported = true;
            observer.Report(LogLevel.Warn, $"agent: Script '{Script.Command}' slow, execution exceeding 1s");
        }
    }

    /// <summary>Reports the result and prepares for the next run.</summary>
    public RunOutcome Finish()
    {
        Invariant.Holds(IsFinished);
        TimeSpan duration = Stopwatch.GetElapsedTime(_started);
        RecordDuration(duration);
        if (_inputDescriptor >= 0)
        {
            ReportInputError("file already closed");
        }

        // The result of a crash does not depend on whether the command has needed a shell.
        if (!_hasShell && !IsPastLimit)
        {
            _status = _status.ThroughShell(out string message);
            if (message.Length > 0)
            {
                Print(ByteText.ToBytes(message));
            }
        }

        if (!_status.IsSuccess && Invocation.Directory is { } directory
            && PrivatePathHint.Explains(ByteText.FromBytes(_output.ToArray()), directory))
        {
            Print(ByteText.ToBytes(PrivatePathHint.Text));
        }

        if (_output.TotalSize > _output.Limit && _rules.IsReported)
        {
            string total = _output.TotalSize.ToString(CultureInfo.InvariantCulture);
            string kept = _output.Limit.ToString(CultureInfo.InvariantCulture);
            observer.Report(
                LogLevel.Warn,
                $"agent: Script '{Script.Command}' generated {total} bytes of output, truncated to {kept}");
        }

        byte[] output = _output.ToArray();
        string label = _invocation!.Event.Kind.Label();
        observer.Report(
            LogLevel.Debug, $"agent: Event '{label}' script output: {ByteText.FromBytes(output)}");
        string? failure = LimitError ?? _waitError ?? (_status.IsSuccess ? null : _status.ToString());
        if (failure is not null && _rules.IsReported)
        {
            ReportError(failure);
            ReportReason(output);
        }
        else if (_invocation.Event is QueryEvent query && output.Length > 0)
        {
            observer.Respond(query, output);
        }

        Release();
        return new RunOutcome(failure)
        {
            Duration = duration,
            Output = output.Length > 0 ? output : null,
        };
    }

    /// <summary>Closes the descriptors and forgets the process, which may keep running.</summary>
    public void Release()
    {
        if (_invocation?.Event is UserEvent userEvent && _output.TotalSize > 0)
        {
            Outputs?.Close(userEvent.Id, this);
        }

        ForgetHolder();
        Descriptors.Close(ref _exitDescriptor);
        Descriptors.Close(ref _inputDescriptor);
        Descriptors.Close(ref _outputDescriptor);
        _process = 0;
        _input.Dispose();
        _script = null;
        _invocation = null;
    }

    // Metrics have a series for each handler, and commands are without number.
    private void RecordDuration(TimeSpan duration)
    {
        if (_rules.IsReported)
        {
            observer.Ran(Script.CommandBytes, duration);
        }
    }

    // If a shell cannot run the command, the reason is on the last line of its output.
    private void ReportReason(ReadOnlySpan<byte> output)
    {
        ReadOnlySpan<byte> line = _status.IsCommandNotRun ? HandlerText.LastLine(output) : default;
        if (!line.IsEmpty)
        {
            observer.Report(
                LogLevel.Err, $"agent: Script '{Script.Command}' could not run: {ByteText.FromBytes(line)}");
        }
    }

    private string? Launch(HandlerEnvironment environment)
    {
        int error = Descriptors.CreatePipe(out int input, out _inputDescriptor);
        if (error != 0)
        {
            return "pipe2: " + Errno.Text(error);
        }

        error = Descriptors.CreatePipe(out _outputDescriptor, out int output);
        if (error != 0)
        {
            Descriptors.Close(ref input);
            return "pipe2: " + Errno.Text(error);
        }

        Descriptors.SetNonBlocking(_inputDescriptor);
        Descriptors.SetNonBlocking(_outputDescriptor);

        // The pipe is filled before the start, so that writing does not fail if the handler ends without
        // reading.
        if (!_rules.AwaitsPermission)
        {
            HandlerInput.Write(Invocation.Event, _input, Invocation.LargePayload);
            WriteInput();
        }

        CommandStart start = new()
        {
            Environment = environment.Block,
            Input = input,
            Output = output,
            LeadsGroup = IsLimited || Invocation.Directory is not null,
            Directory = Invocation.Directory,
            Umask = Invocation.Directory is null ? environment.Umask : CommandUmask,
            AwaitsPermission = _rules.AwaitsPermission,
        };
        error = start.Start(Script.CommandBytes, out _process, out _hasShell);
        Descriptors.Close(ref input);
        Descriptors.Close(ref output);
        return error == 0 ? null : "fork/exec /bin/sh: " + Errno.Text(error);
    }

    private void WriteInput()
    {
        int error = Libc.WriteAll(_inputDescriptor, _input.Written, out long written);
        _input.Consume((int)written);
        if (error == Libc.ErrorTryAgain)
        {
            return;
        }

        if (error != 0)
        {
            ReportInputError("write |1: " + Errno.Text(error));
        }

        Descriptors.Close(ref _inputDescriptor);
        _input.Dispose();
    }

    private void ReadOutput(Span<byte> scratch)
    {
        for (int turn = 0; turn < ReadCountMax; turn++)
        {
            int error = Libc.Read(_outputDescriptor, scratch, out int size);
            if (error == Libc.ErrorTryAgain)
            {
                return;
            }

            if (size == 0)
            {
                Descriptors.Close(ref _outputDescriptor);
                return;
            }

            Print(scratch[..size]);
        }
    }

    private void Reap()
    {
        if (IsLimited && (_outputDescriptor >= 0 || HasSurvivor()))
        {
            // The process is not reaped while its group may need a signal: afterwards the kernel may reuse
            // the group ID for other processes.
            OnEnded();
            return;
        }

        int status = 0;
        int reaped = Libc.WaitProcess(_process, &status, Libc.WaitNoHang);
        int error = reaped < 0 ? Marshal.GetLastPInvokeError() : 0;
        if (reaped == 0 || error == Libc.ErrorInterrupted)
        {
            return;
        }

        _status = new(status);
        _waitError = reaped < 0 ? "wait: " + Errno.Text(error) : null;
        _process = 0;
        EndedMilliseconds = Environment.TickCount64;
        Descriptors.Close(ref _exitDescriptor);
    }

    private void ReportError(string reason) =>
        observer.Report(LogLevel.Err, $"agent: Error invoking script '{Script.Command}': {reason}");

    private void ReportInputError(string reason) =>
        observer.Report(LogLevel.Err, "Error writing payload: " + reason);
}
