using System;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Linux.Processes;

namespace Serf.Agent.Handlers.Output;

/// <summary>
/// The stderr of one process of a persistent handler. All of it goes to the relay, and its end into the tail.
/// Handler thread only.
/// </summary>
/// <remarks>
/// The process may outlive a killed agent, and its children may outlive the process. Without a reader, their next
/// message would end them in the middle of their work. So a shell stands by, and takes over when its input closes.
/// </remarks>
/// <param name="readEnd">It stays blocking, because the shell shares it.</param>
internal sealed unsafe class ErrorPipe(int readEnd, ErrorRelay relay, OutputTail tail)
{
    // The first line is for readers of the process list. The shell has the pipe in the place of its stdout.
    private const string StandbyScript = """
        # serf: passes on the stderr of a persistent handler when the agent no longer does
        read -r line
        cat <&1 >&2 &
        """;

    private int _readEnd = readEnd;
    private bool _hasWriter = true;
    private int _standby;
    private int _standbyInput = -1;

    /// <summary>Bytes that the relay has had no room for.</summary>
    public int LostSize { get; private set; }

    /// <summary>Starts the shell. If that fails, the handler works all the same.</summary>
    public void StartStandby()
    {
        if (Descriptors.CreatePipe(out int input, out _standbyInput) != 0)
        {
            return;
        }

        // Its own group spares it the Ctrl-C that stops the agent.
        _ = Spawn.Program(
            ["/bin/sh", "-c", StandbyScript], PathEnvironment.Block, input, output: _readEnd, ownGroup: true,
            out _standby, errors: relay.Descriptor);
        Descriptors.Close(ref input);
    }

    public PollEntry Describe() =>
        new() { Descriptor = _hasWriter && !relay.IsFull ? _readEnd : -1, Events = Libc.PollIn };

    /// <summary>Reads what has come, unless the relay is full.</summary>
    public void Read()
    {
        if (!relay.IsFull)
        {
            Drain();
        }
    }

    /// <summary>The process has ended. Reads the rest, and leaves the output of its children to the shell.</summary>
    public void Close()
    {
        Drain();
        Descriptors.Close(ref _readEnd);
        if (_standby != 0)
        {
            // Either way it ends at once. If somebody had stopped it, the wait for it would stall all handlers.
            _ = Libc.SendSignal(_standby, _hasWriter ? Libc.SignalContinue : Libc.SignalKill);
        }

        Descriptors.Close(ref _standbyInput);
        if (_standby != 0)
        {
            int status;
            _ = Libc.WaitProcess(_standby, &status, 0);
            _standby = 0;
        }
    }

    // Taking all at once cuts no write in two, so the lines of several processes do not get mixed up.
    private void Drain()
    {
        // In this order, or the last bytes of a writer could come after the count.
        PollEntry entry = new() { Descriptor = _readEnd, Events = Libc.PollIn };
        _ = Libc.Poll(&entry, 1, 0);
        _hasWriter = (entry.Returned & Libc.PollHangup) == 0;
        int size = Libc.CountUnread(_readEnd);
        if (size == 0)
        {
            return;
        }

        byte[] part = new byte[size];
        _ = Libc.Read(_readEnd, part, out _);
        tail.Append(part.AsSpan(Math.Max(size - tail.Limit, 0)));
        if (!relay.TryAdd(part))
        {
            LostSize += size;
        }
    }
}
