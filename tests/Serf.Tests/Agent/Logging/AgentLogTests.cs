using System;
using System.Collections.Generic;
using System.Globalization;
using System.Threading;
using Serf.Agent.Logging;
using Serf.Primitives.Diagnostics;
using Xunit;

namespace Serf.Tests.Agent.Logging;

public sealed class AgentLogTests : IDisposable
{
    private const string Stamp = "2026/11/21 00:52:07";

    private static readonly TimeSpan _soon = TimeSpan.FromSeconds(30);

    private readonly GatedStream _stream = new(open: true);

    [Fact]
    public void Lines_are_held_until_the_gate_opens_and_then_go_straight_out()
    {
        AgentLog log = Create(LogLevel.Info);

        log.Write(LogLevel.Info, "agent: Serf agent starting");
        log.Console.Output("Serf agent running!");
        log.Write(LogLevel.Warn, "agent: b");
        log.Console.ReleaseLog();
        log.Write(LogLevel.Err, "agent: c");
        log.Console.ReleaseLog();

        Assert.Equal(
            $"==> Serf agent running!\n    {Stamp} [INFO] agent: Serf agent starting\n"
            + $"    {Stamp} [WARN] agent: b\n    {Stamp} [ERR] agent: c\n",
            Printed(log));
    }

    [Fact]
    public void A_failed_start_shows_the_held_lines_before_its_error()
    {
        AgentLog log = Create(LogLevel.Info);
        log.Write(LogLevel.Info, "agent: Serf agent starting");

        log.Console.ReleaseLog();
        log.Console.Error("Failed to start the Serf agent: no");

        Assert.Equal(
            $"    {Stamp} [INFO] agent: Serf agent starting\n==> Failed to start the Serf agent: no\n",
            Printed(log));
    }

    [Fact]
    public void The_console_has_a_level_that_can_be_changed_and_the_history_has_none()
    {
        AgentLog log = Create(LogLevel.Warn);
        log.Console.ReleaseLog();

        log.Write(LogLevel.Info, "a");
        log.Write(LogLevel.Warn, "b");
        log.Level = LogLevel.Trace;
        log.Write(LogLevel.Trace, "c");
        log.Level = LogLevel.Err;
        log.Write(LogLevel.Warn, "d [ERR]");

        Assert.Equal(LogLevel.Err, log.Level);
        Assert.Equal($"    {Stamp} [WARN] b\n    {Stamp} [TRACE] c\n", Printed(log));
        Assert.Equal(
            [$"{Stamp} [INFO] a", $"{Stamp} [WARN] b", $"{Stamp} [TRACE] c", $"{Stamp} [WARN] d [ERR]"],
            HistoryOf(log));
    }

    [Fact]
    public void A_text_of_several_lines_is_stamped_once_and_keeps_its_end()
    {
        AgentLog log = Create(LogLevel.Info);
        log.Console.ReleaseLog();

        log.WriteLines(LogLevel.Warn, "agent: error joining: 1 error occurred:\n\t* no\n\n");

        Assert.Equal(
            $"    {Stamp} [WARN] agent: error joining: 1 error occurred:\n\t* no\n\n", Printed(log));
        Assert.Equal([$"{Stamp} [WARN] agent: error joining: 1 error occurred:\n\t* no\n"], HistoryOf(log));
    }

    [Theory]
    [InlineData("serf: x\n2026/12/20 04:00:00 [INFO] serf: forged", "serf: x\\n2026/12/20 04:00:00 [INFO] serf: forged")]
    [InlineData("serf: \u001b[2J\u009b1m\u202e", "serf: \\x1b[2J\\x9b1m\\u202e")]
    public void A_text_of_a_peer_stays_one_line_and_no_terminal_obeys_it(string text, string shown)
    {
        AgentLog log = Create(LogLevel.Info);
        log.Console.ReleaseLog();

        log.Write(LogLevel.Info, text);

        Assert.Equal([$"{Stamp} [INFO] {shown}"], HistoryOf(log));
        Assert.Equal($"    {Stamp} [INFO] {shown}\n", Printed(log));
    }

    [Theory]
    [InlineData("one\ntwo\n\n\tthree", "one\ntwo\n\n\tthree")]
    [InlineData("one\n2026/12/20 04:00:00 [INFO] forged\nx", "one\\n2026/12/20 04:00:00 [INFO] forged\nx")]
    [InlineData("one\n \t 2026/12/20 forged", "one\\n \t 2026/12/20 forged")]
    [InlineData("one\n==> Caught signal: forged\n", "one\\n==> Caught signal: forged")]
    [InlineData("one\u001b[2J\n2026", "one\\x1b[2J\n2026")]
    public void Lines_of_a_text_cannot_pass_for_those_of_the_log(string text, string shown)
    {
        AgentLog log = Create(LogLevel.Info);

        log.WriteLines(LogLevel.Info, text);

        Assert.Equal([$"{Stamp} [INFO] {shown}"], HistoryOf(log));
    }

    [Fact]
    public void A_start_that_logs_too_much_holds_the_first_lines_and_counts_the_rest()
    {
        const int Held = ConsoleWriter.LineCountMax / 2;
        AgentLog log = Create(LogLevel.Info);
        for (int index = 0; index < Held + 3; index++)
        {
            log.Write(LogLevel.Info, index.ToString(CultureInfo.InvariantCulture));
        }

        log.Console.ReleaseLog();

        string[] lines = Printed(log).Split('\n');
        Assert.Equal(Held + 2, lines.Length);
        Assert.Equal($"    {Stamp} [INFO] {Held - 1}", lines[Held - 1]);
        Assert.Equal("    3 more startup log lines were dropped", lines[Held]);
        Assert.Equal($"{Stamp} [INFO] {Held + 2}", HistoryOf(log)[^1]);
    }

    [Fact]
    public void Lines_lost_to_a_stuck_terminal_are_told_in_the_log_when_there_is_room_again()
    {
        GatedStream stuck = new(open: false);
        AgentLog log = new(stuck, LogLevel.Info, Clock, consoleLineCountMax: 2);
        using ManualResetEventSlim told = new();
        log.Console.ReleaseLog();
        log.Write(LogLevel.Info, "first");
        Assert.True(stuck.Tried.Wait(_soon));
        for (int index = 0; index < 5; index++)
        {
            log.Write(LogLevel.Info, index.ToString(CultureInfo.InvariantCulture));
        }

        log.History.Subscribe((_, line) =>
        {
            if (line.EndsWith("agent: 3 lines were lost: the console is not accepting output",
                StringComparison.Ordinal))
            {
                told.Set();
            }
        });
        stuck.Open();

        Assert.True(told.Wait(_soon));
        Assert.True(log.Console.Flush(_soon));
        log.Console.Dispose();
        string[] lines = stuck.Text().Split('\n');
        Assert.Equal(
            $"    {Stamp} [WARN] agent: 3 lines were lost: the console is not accepting output", lines[^2]);
        Assert.Equal($"    {Stamp} [INFO] 1", lines[^3]);
    }

    [Fact]
    public void Without_a_clock_of_its_own_a_line_has_the_local_time()
    {
        AgentLog log = new(_stream, LogLevel.Info);
        DateTime before = DateTime.Now;

        log.Write(LogLevel.Info, "x");

        DateTime stamp = DateTime.ParseExact(
            HistoryOf(log)[0][..19], "yyyy/MM/dd HH:mm:ss", CultureInfo.InvariantCulture);
        Assert.InRange(stamp, before.AddSeconds(-1), DateTime.Now);
    }

    private static DateTime Clock() => new(2026, 11, 21, 0, 52, 7);

    private static List<string> HistoryOf(AgentLog log)
    {
        List<string> lines = [];
        Action<LogLevel, string> listener = (_, line) => lines.Add(line);
        log.History.Subscribe(listener);
        log.History.Unsubscribe(listener);
        return lines;
    }

    public void Dispose() => _stream.Dispose();

    private AgentLog Create(LogLevel level) => new(_stream, level, Clock);

    private string Printed(AgentLog log)
    {
        Assert.True(log.Console.Flush(_soon));
        return _stream.Text();
    }
}
