using System;
using System.Collections.Generic;
using System.ComponentModel;
using System.Diagnostics;
using System.IO;
using System.Text;
using System.Threading;
using Serf.Cli.Client;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Linux.Processes;
using Serf.Linux.Runtime;
using Serf.Net.Sockets;
using Serf.Platform;
using Serf.Primitives.Text;

namespace Serf.Cli.Platform;

/// <summary>One run of <c>ssh</c>, whose stdin and stdout are pipes.</summary>
internal sealed class SshProcess : IDisposable
{
    // ssh needs a round trip to end.
    private const int EndMilliseconds = 1000;

    // The thread that reads stderr ends no wait for stdout.
    private const int ErrorCheckMilliseconds = 100;
    private const int ErrorSizeMax = 64 * 1024;

    private readonly Lock _lock = new();
    private readonly Process? _process;
    private readonly bool _hasTerminal;
    private readonly List<IDisposable> _signals = [];
    private readonly List<byte> _errors = [];
    private readonly Thread _errorReader;

    /// <param name="hasTerminal">This process has a controlling terminal.</param>
    /// <exception cref="RpcClientException">The program did not start.</exception>
    public SshProcess(string name, List<string> arguments, bool hasTerminal)
    {
        (Name, _hasTerminal) = (name, hasTerminal);
        string file = SearchPath.Find("ssh", Environment.GetEnvironmentVariable("PATH"))
            ?? throw NotStarted(Libc.ErrorNotFound);

        // A signal during the start waits for this lock, and then finds the process.
        lock (_lock)
        {
            foreach (int signal in (int[])[Libc.SignalInterrupt, Libc.SignalTerminate, Libc.SignalHangup])
            {
                _signals.Add(CommandSignals.Register(signal, _ => Abort()));
            }

            try
            {
                _process = Process.Start(Shielded(file, arguments))!;
            }
            catch (Win32Exception exception)
            {
                EndLogin();
                throw NotStarted(exception.NativeErrorCode);
            }
        }

        Connection = new PipeConnection(_process.StandardOutput.BaseStream, _process.StandardInput.BaseStream);
        _errorReader = new Thread(() => ReadErrors(_process.StandardError.BaseStream)) { IsBackground = true };
        _errorReader.Start();
    }

    /// <inheritdoc cref="SshAddress.Name"/>
    public string Name { get; }

    public PipeConnection Connection { get; }

    /// <summary>The agent's address on the server; empty before the greeting.</summary>
    public string AgentAddress { get; set; } = "";

    /// <summary>Waits for <see cref="Connection"/>, and may return before the time has passed.</summary>
    /// <returns>Whether it is readable.</returns>
    public bool AwaitOutput(int milliseconds) =>
        Connection.Poll(TimeSpan.FromMilliseconds(Math.Min(milliseconds, ErrorCheckMilliseconds)));

    /// <returns>0 at the end, and after an error.</returns>
    public int ReadOutput(Span<byte> buffer) => Connection.Receive(buffer);

    /// <summary>What ssh and the server have written to stderr since the last call.</summary>
    public string TakeErrors()
    {
        if (Connection.IsClosedByPeer)
        {
            // The reason may still be in the pipe.
            _ = _errorReader.Join(EndMilliseconds);
        }

        lock (_errors)
        {
            string text = ByteText.FromBytes([.. _errors]);
            _errors.Clear();
            return text.Replace("\r", "", StringComparison.Ordinal);
        }
    }

    /// <summary>Waits a moment for ssh to end by itself.</summary>
    /// <returns>Null if it still runs.</returns>
    public ExitStatus? AwaitEnd() => _process!.WaitForExit(EndMilliseconds) ? new(_process.ExitCode) : null;

    /// <returns>Whether ssh has ended.</returns>
    public bool Reap() => _process!.HasExited;

    /// <summary>Ends a login, also that at a jump host.</summary>
    public void Abort()
    {
        lock (_lock)
        {
            if (_process is null || _process.HasExited)
            {
                return;
            }

            try
            {
                _process.Kill(entireProcessTree: true);
            }
            catch (AggregateException)
            {
                // A child that belongs to another user ends with its pipes.
            }

            _ = AwaitEnd();

            // A prompt that is killed cannot do this itself.
            if (_hasTerminal)
            {
                Terminal.RestoreEcho();
            }
        }
    }

    /// <summary>Until this call, a signal that would leave ssh at its prompt aborts it.</summary>
    public void EndLogin() => _signals.ForEach(static signal => signal.Dispose());

    /// <summary>Closes the connection. An ssh that stays is not killed, because it may carry other sessions.</summary>
    public void Dispose()
    {
        Connection.Dispose();
        _ = AwaitEnd();
    }

    // ssh must outlive Ctrl-C, to pass on the request that stops a command. After any other signal to the whole group,
    // that request needs a new login.
    private static ProcessStartInfo Shielded(string file, List<string> arguments)
    {
        ProcessStartInfo start = OperatingSystem.IsWindows()
            ? new(file, arguments) { CreateNewProcessGroup = true }
            : new(Shell.Program, ["-c", "trap '' INT; exec \"$0\" \"$@\"", file, .. arguments]);
        start.RedirectStandardInput = start.RedirectStandardOutput = start.RedirectStandardError = true;

        // The default could put a byte-order mark before the first request.
        start.StandardInputEncoding = Encoding.ASCII;
        return start;
    }

    private RpcClientException NotStarted(int error) => new($"dial {Name}: cannot start ssh: {Errno.Text(error)}");

    // Nobody takes the errors during the session, and a full pipe must not stop ssh.
    private void ReadErrors(Stream pipe)
    {
        byte[] buffer = new byte[4096];
        using (pipe)
        {
            while (SystemError.Read(pipe, buffer, out int count) == 0 && count > 0)
            {
                lock (_errors)
                {
                    _errors.AddRange(buffer.AsSpan(0, count));
                    _errors.RemoveRange(0, Math.Max(_errors.Count - ErrorSizeMax, 0));
                }
            }
        }
    }
}
