using System;
using System.Collections.Generic;
using System.IO;
using System.Runtime.InteropServices;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives.Text;

namespace Serf.Linux.Processes;

/// <summary>
/// Runs a program without a shell, one run at a time. Each run leads a process group. The group is terminated
/// when the run times out, and before a signal ends this process.
/// </summary>
internal sealed unsafe class ChildProgram : IDisposable
{
    private const uint OwnerOnly = 0b110_000_000;
    private const int SignalStatusBase = 128;
    private const int PollMilliseconds = 10;

    // The time from SIGTERM to SIGKILL, and the wait after SIGKILL.
    private const int GraceMilliseconds = 2000;

    private readonly string[] _words;
    private readonly TimeSpan _timeout;
    private readonly List<PosixSignalRegistration> _registrations;

    // Guards _process: signals arrive on other threads.
    private readonly Lock _gate = new();

    // The run that has not been reaped yet, or 0.
    private int _process;

    /// <param name="words">The program, looked up in PATH if it has no slash, and its arguments.</param>
    /// <param name="timeout">Zero for none.</param>
    public ChildProgram(ReadOnlySpan<string> words, TimeSpan timeout)
    {
        _words = [.. words];
        _timeout = timeout;
        Spawn.KeepExitStatuses();

        // A signal that is ignored, as by nohup, stays ignored.
        _registrations = Libc.FatalSignals().ConvertAll(signal =>
            PosixSignalRegistration.Create((PosixSignal)signal, _ => Exit(signal)));
    }

    public void Dispose() => _registrations.ForEach(static registration => registration.Dispose());

    /// <summary>Output and errors of the program go to this process's stdout and stderr.</summary>
    /// <param name="input">Its stdin: an unlinked file, so that the program need not read it.</param>
    /// <returns>Null, or why it failed.</returns>
    public string? Run(ReadOnlySpan<byte> input)
    {
        long started = Environment.TickCount64;
        lock (_gate)
        {
            // A process may survive SIGKILL: it waits for a disk, or it belongs to another user.
            if (_process != 0 && Reap() is null)
            {
                return $"its previous run (process {_process}) could not be killed and is still running";
            }

            if (Start(input) is { } error)
            {
                return error;
            }
        }

        while (true)
        {
            Thread.Sleep(PollMilliseconds);
            lock (_gate)
            {
                if (Reap() is { } exit)
                {
                    return exit.IsSuccess ? null : exit.ToString();
                }

                if (_timeout > TimeSpan.Zero
                    && Environment.TickCount64 - started >= _timeout.TotalMilliseconds)
                {
                    Terminate();
                    return $"not finished within {GoDuration.ToText(_timeout)}";
                }
            }
        }
    }

    private string? Start(ReadOnlySpan<byte> input)
    {
        int file = Libc.MakeMemoryFile();
        string place = file < 0 ? Path.GetTempPath() : "memory";
        file = file < 0 ? MakeTemporaryFile(place) : file;
        int error = file < 0 ? -file : Libc.WriteAt(file, 0, input);
        if (error != 0)
        {
            Descriptors.Close(ref file);
            return $"cannot store its input in {place}: {Errno.Text(error)}";
        }

        byte** environment = Libc.GetEnvironment();
        error = Spawn.Program(_words, environment, file, output: 1, ownGroup: true, out _process);
        Libc.FreeEnvironment(environment);
        Descriptors.Close(ref file);
        return error == 0 ? null : Errno.Text(error);
    }

    /// <returns>Null if the run has not ended.</returns>
    private ExitStatus? Reap()
    {
        int status = 0;
        if (Libc.WaitProcess(_process, &status, Libc.WaitNoHang) != _process)
        {
            return null;
        }

        _process = 0;
        return new ExitStatus(status);
    }

    // The ID of a group is not reused while the group has a member, even after its leader was reaped.
    private void Terminate()
    {
        int group = -_process;
        foreach (int signal in (ReadOnlySpan<int>)[Libc.SignalTerminate, Libc.SignalKill])
        {
            _ = Libc.SendSignal(group, signal);

            // A stopped process receives SIGTERM only after it continues.
            _ = Libc.SendSignal(group, Libc.SignalContinue);
            for (long end = Environment.TickCount64 + GraceMilliseconds; Environment.TickCount64 < end;)
            {
                Thread.Sleep(PollMilliseconds);
                if ((_process == 0 || Reap() is not null) && Libc.SendSignal(group, 0) != 0)
                {
                    return;
                }
            }
        }
    }

    // The lock is held until the process has ended, so no further run starts.
    private void Exit(int signal)
    {
        lock (_gate)
        {
            if (_process != 0)
            {
                Terminate();
            }

            // The parent must see that the signal was the cause. Process 1 cannot signal itself.
            Libc.ResetSignal(signal);
            _ = Libc.SendSignal(Environment.ProcessId, signal);
            Libc.EndProcess(SignalStatusBase + signal);
        }
    }

    // For Linux before 3.17, and for sandboxes without memfd_create. Returns the descriptor, or the negated
    // error number.
    private static int MakeTemporaryFile(string directory)
    {
        Span<byte> random = stackalloc byte[12];
        Libc.FillRandom(random);
        string path = Path.Join(directory, "serf-" + Convert.ToHexStringLower(random));
        int file = Libc.OpenFile(path, Libc.OpenReadWrite | Libc.OpenCreate | Libc.OpenExclusive, OwnerOnly);
        if (file >= 0)
        {
            Libc.RemoveFile(path);
        }

        return file;
    }
}
