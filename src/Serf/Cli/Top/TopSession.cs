using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Threading;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Linux.Interop;
using Serf.Linux.Runtime;
using Serf.Primitives;

namespace Serf.Cli.Top;

/// <summary>
/// <c>serf top</c> in a terminal. A second thread polls the agent, so that keys and signals still work if the
/// agent hangs.
/// </summary>
/// <param name="connect">Makes a connection to the agent.</param>
/// <param name="look">Asks for the state.</param>
internal sealed class TopSession(CliContext context, Func<RpcClient> connect, Func<RpcClient, TopState> look)
{
    // Enter switches to another screen, hides the cursor and turns line wrapping off. Leave undoes all three.
    // It first resets the cursor keys and the keypad, which the portable client's runtime switches to other codes.
    private const string Enter = "\x1b[?1049h\x1b[?25l\x1b[?7l";
    private const string Leave = "\x1b[?1l\x1b>\x1b[?7h\x1b[?25h\x1b[?1049l";
    private const string Home = "\x1b[H";
    private const string EndOfRow = "\x1b[K";

    private const int KeyMilliseconds = 50;
    private const int LookMilliseconds = 1000;
    private const int SilenceMilliseconds = 5000;

    private volatile TopState? _state;
    private volatile string? _error;
    private volatile Exception? _exception;
    private volatile bool _isOver;
    private volatile bool _isContinued;

    /// <summary>Runs until the user quits or a signal arrives.</summary>
    /// <exception cref="RpcClientException">The agent is unreachable at startup, or rejects a
    /// request.</exception>
    public void Run()
    {
        // The other thread may use the connection until the program ends.
        AgentPoll<TopState> poll = new(connect, look);
        _state = poll.Need();
        using Interrupt interrupt = new(() => _isOver = true);
        List<IDisposable> signals = [];
        foreach (int signal in (ReadOnlySpan<int>)
        [
            Libc.SignalHangup, Libc.SignalQuit, Libc.SignalTerminate, Libc.SignalUser1, Libc.SignalUser2,
            Libc.SignalAlarm, Libc.SignalTerminalStop, Libc.SignalContinue,
        ])
        {
            signals.Add(CommandSignals.Register(signal, Receive));
        }

        new Thread(() => Follow(poll)) { IsBackground = true }.Start();
        using Terminal terminal = new();
        try
        {
            context.Output.Write(Enter);
            Show(terminal);
        }
        finally
        {
            context.Output.Write(Leave);
            context.Output.Flush();
            GC.KeepAlive(signals);
        }

        if (_exception is { } exception)
        {
            throw exception;
        }
    }

    private void Receive(PosixSignalContext signal)
    {
        signal.Cancel = true;
        if ((int)signal.Signal == Libc.SignalContinue)
        {
            _isContinued = true;
        }
        else if ((int)signal.Signal != Libc.SignalTerminalStop)
        {
            _isOver = true;
        }
    }

    private void Follow(AgentPoll<TopState> poll)
    {
        try
        {
            for (int pause = LookMilliseconds / 5; !_isOver; pause = LookMilliseconds)
            {
                Thread.Sleep(pause);

                // If there is no response, keep showing the last state.
                _state = poll.Poll() ?? _state;
                _error = poll.Error?.Message;
            }
        }
        catch (Exception exception) when (exception is RpcClientException or SerfException or CommandException)
        {
            _exception = exception;
            _isOver = true;
        }
    }

    private void Show(Terminal terminal)
    {
        TopScreen screen = new(ScreenText.HasColours(context));
        TopState? shown = null;
        (int Rows, int Columns) size = default;
        long updatesAt = 0;
        long drawnAt = 0;
        for (string keys = ""; !_isOver && screen.Press(keys); keys = terminal.ReadKeys(KeyMilliseconds))
        {
            if (_isContinued)
            {
                _isContinued = false;
                terminal.Take();
                context.Output.Write(Enter);
                size = default;
            }

            long now = Environment.TickCount64;
            TopState state = _state!;
            bool isNew = !ReferenceEquals(state, shown);
            updatesAt = isNew ? now : updatesAt;
            if (isNew || keys.Length > 0 || size != Terminal.Size || now - drawnAt >= LookMilliseconds)
            {
                (shown, size, drawnAt) = (state, Terminal.Size, now);
                string? error = _error ?? (now - updatesAt > SilenceMilliseconds ? "timeout" : null);
                List<string> rows = screen.Draw(
                    state, error, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), size.Rows, size.Columns);
                context.Output.Write(Home + string.Join(EndOfRow + "\r\n", rows) + EndOfRow);
                context.Output.Flush();
            }
        }
    }
}
