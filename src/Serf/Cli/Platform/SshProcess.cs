using System;
using System.Collections.Generic;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Threading;
using Serf.Cli.Client;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Linux.Processes;
using Serf.Net.Connections;
using Serf.Primitives.Text;

namespace Serf.Cli.Platform;

/// <summary>One run of <c>ssh</c>, whose stdin and stdout are the other end of a socket.</summary>
internal sealed unsafe class SshProcess : IDisposable
{
    // ssh needs a round trip to end.
    private const int EndMilliseconds = 1000;

    // Longer than ssh needs to notice a silent link, which it reports with a better message.
    private const int SendMilliseconds = 60_000;

    // The capacity of a pipe.
    private const int ErrorSizeMax = 64 * 1024;

    private readonly Lock _lock = new();
    private readonly int _process;
    private readonly List<PosixSignalRegistration> _signals = [];
    private int _errors;
    private ExitStatus? _status;

    /// <param name="hasTerminal">This process has a controlling terminal.</param>
    /// <exception cref="RpcClientException">The program did not start.</exception>
    public SshProcess(string name, List<string> arguments, bool hasTerminal)
    {
        Name = name;
        int errorEnd = -1;
        int error = Descriptors.CreateSocketPair(out int own, out int other);
        _errors = -1;
        error = error != 0 ? error : Descriptors.CreatePipe(out _errors, out errorEnd);
        if (error == 0)
        {
            // Nobody reads stderr during the session, and a full pipe must not stop ssh.
            Descriptors.SetNonBlocking(errorEnd);
            Descriptors.SetNonBlocking(_errors);
            Spawn.KeepExitStatuses();

            // ssh must outlive a signal to this process's group, to pass on the request that stops a command. It can
            // prompt only from within that group. There, ignoring SIGINT would not do: ssh sets its own handler.
            byte** environment = Libc.GetEnvironment();

            // A signal during the start waits for this lock, and then finds the process.
            lock (_lock)
            {
                _signals = AbortAtSignals();
                error = Spawn.Program(
                    ["ssh", .. arguments], environment, other, other, ownGroup: !hasTerminal, out _process,
                    keepsIgnored: true, errorEnd, blocksInterrupt: hasTerminal);
                if (error != 0)
                {
                    _status = default(ExitStatus);
                    EndLogin();
                }
            }

            Libc.FreeEnvironment(environment);
        }

        Descriptors.Close(ref other);
        Descriptors.Close(ref errorEnd);
        if (error != 0)
        {
            Descriptors.Close(ref own);
            Descriptors.Close(ref _errors);
            throw new RpcClientException($"dial {name}: cannot start ssh: {Errno.Text(error)}");
        }

        Connection = new SocketConnection(
            new Socket(new SafeSocketHandle(own, ownsHandle: true)) { SendTimeout = SendMilliseconds });
    }

    /// <inheritdoc cref="SshAddress.Name"/>
    public string Name { get; }

    public IConnection Connection { get; }

    /// <summary>The agent's address on the server; empty before the greeting.</summary>
    public string AgentAddress { get; set; } = "";

    /// <summary>Waits until <see cref="Connection"/> or stderr is readable, or the time has passed.</summary>
    /// <returns>Whether the socket is readable.</returns>
    public bool AwaitOutput(int milliseconds)
    {
        PollEntry* entries = stackalloc PollEntry[]
        {
            new() { Descriptor = Connection.Descriptor, Events = Libc.PollIn },
            new() { Descriptor = _errors, Events = Libc.PollIn },
        };
        return Libc.Poll(entries, 2, milliseconds) > 0 && entries[0].Returned != 0;
    }

    /// <returns>0 at the end, and after an error.</returns>
    public int ReadOutput(Span<byte> buffer)
    {
        _ = Libc.Read(Connection.Descriptor, buffer, out int count);
        return count;
    }

    /// <summary>What ssh and the server have written to stderr since the last call.</summary>
    public string TakeErrors()
    {
        byte[] bytes = new byte[ErrorSizeMax];
        int count = 0;
        lock (_lock)
        {
            if (_errors >= 0 && Libc.Read(_errors, bytes, out count) == 0 && count == 0)
            {
                Descriptors.Close(ref _errors);
            }
        }

        return ByteText.FromBytes(bytes.AsSpan(0, count)).Replace("\r", "", StringComparison.Ordinal);
    }

    /// <summary>Waits a moment for ssh to end by itself.</summary>
    /// <returns>Null if it still runs.</returns>
    public ExitStatus? AwaitEnd()
    {
        long end = Environment.TickCount64 + EndMilliseconds;
        while (!Reap() && Environment.TickCount64 < end)
        {
            Thread.Sleep(2);
        }

        return _status;
    }

    /// <returns>Whether ssh has ended.</returns>
    public bool Reap()
    {
        lock (_lock)
        {
            int status = 0;
            if (_status is null && Libc.WaitProcess(_process, &status, Libc.WaitNoHang) != 0)
            {
                _status = new ExitStatus(status);
            }

            return _status is not null;
        }
    }

    /// <summary>Ends a login, also that at a jump host. SIGTERM lets a prompt restore the terminal.</summary>
    public void Abort()
    {
        foreach (int signal in (ReadOnlySpan<int>)[Libc.SignalTerminate, Libc.SignalKill])
        {
            lock (_lock)
            {
                foreach (int process in Reap() ? [] : ProcessTable.Tree(_process))
                {
                    _ = Libc.SendSignal(process, signal);
                }
            }

            _ = AwaitEnd();
        }
    }

    /// <summary>Until this call, a signal that would leave ssh at its prompt aborts it.</summary>
    public void EndLogin() => _signals.ForEach(static signal => signal.Dispose());

    /// <summary>
    /// Closes the connection. An ssh that stays is not killed: as a ControlMaster it may carry other sessions, and on a
    /// silent link it ends by itself.
    /// </summary>
    public void Dispose()
    {
        Connection.Dispose();
        _ = AwaitEnd();
        lock (_lock)
        {
            Descriptors.Close(ref _errors);
        }
    }

    private List<PosixSignalRegistration> AbortAtSignals()
    {
        // The first registration would make the runtime ignore an ignored SIGINT for good; see Interrupt.
        List<int> signals = Libc.IsIgnored(Libc.SignalInterrupt)
            ? []
            : [Libc.SignalInterrupt, Libc.SignalTerminate, Libc.SignalHangup];
        return signals.ConvertAll(signal => PosixSignalRegistration.Create((PosixSignal)signal, _ => Abort()));
    }
}
