using System;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Cluster.Handlers;
using Serf.Linux.Interop;
using Serf.Linux.Processes;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>Runs that end with their agent, and processes that outlive it.</summary>
public sealed class StoredRepeatTests : StoredHandlerFixture
{
    private const string Interrupted = "the agent ended during the run";

    [Theory]
    [InlineData("user", 0, 2)]
    [InlineData("user", 1, 2)]
    [InlineData("user", 3, 4)]
    [InlineData("user,no-repeat", 3, 1)]
    public void A_handler_that_ends_its_agent_runs_a_bounded_number_of_times(
        string filters, int retries, int expected)
    {
        string handler = $"{filters}={Hang("0")}";
        Runner.SetRetries(new HandlerRetryPolicy(retries, KeepsOrder: true, TimeSpan.Zero));
        Configure(handler);
        Send(2);
        for (int run = 1; run <= expected; run++)
        {
            Await(run);
            Restart(retries, handler);
        }

        Await(expected + 1);
        Until(() => Runner.Ask() is [{ LastStatus: "ok", Waiting: 0 }], "the next event is handled");
        Assert.Equal([.. Enumerable.Range(1, expected).Select(run => $"0 {run}"), "1 1"], Lines());
        Assert.Contains(Observer.Lines, line => line.Contains($"{Interrupted} for event item ", StringComparison.Ordinal)
            && line.EndsWith("not retrying", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("INT", true)]
    [InlineData("TERM", true)]
    [InlineData("TERM", false)]
    [InlineData("KILL", true)]
    [Trait("Category", "Long")]
    public void A_run_that_dies_of_the_signal_that_ends_the_agent_is_repeated(string signal, bool endsAgent)
    {
        string handler = $"user={Record("run")}; [ $SERF_EVENT_ATTEMPT -gt 1 ] || kill -{signal} $$";
        Configure(handler);
        Send(1);
        Await(1);
        if (endsAgent)
        {
            Runner.LeaveStored();
        }

        Until(() => Runner.Ask() is [{ IsRunning: false, LastStatus: not "" }], "the end of the run is known");
        Leave();
        Configure(handler);
        Send(1);
        bool isRepeated = endsAgent && signal != "KILL";
        Until(() => Runner.Ask() is [{ IsRunning: false, Waiting: 0 }], "all events are handled");
        Assert.Equal(isRepeated ? ["run 0 1", "run 0 2", "run 1 1"] : ["run 0 1", "run 1 1"], Lines());
    }

    [Fact]
    public void A_repeat_waits_while_other_handlers_go_on_and_can_be_passed_over()
    {
        string hanging = Hang("0");
        Configure("user=" + hanging);
        Send(1);
        Await(1);
        InterruptedPause = TimeSpan.FromHours(1);
        Restart(0, "user=" + hanging, "user=" + Record("other"));
        Runner.SetLimits(default, concurrency: 64);
        Until(() => Runner.Ask()[0].LastStatus == Interrupted, "the end of the run is known");
        HandlerState state = Runner.Ask()[0];
        Assert.Equal((1, false), (state.Waiting, state.IsRunning));
        DateTimeOffset end = DateTimeOffset.Parse(state.Pause["until ".Length..], CultureInfo.InvariantCulture);
        Assert.InRange(end - DateTimeOffset.UtcNow, TimeSpan.FromMinutes(5), TimeSpan.FromMinutes(10));
        Send(1);
        Await(2);
        Assert.Equal(["0 1", "other 1 1"], Lines());
        Assert.Equal(2, Runner.Skip(hanging));
        Send(1);
        Await(4);
        Assert.Equal(["2 1", "other 2 1"], Lines()[2..].Order());
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_worker_goes_on_after_the_pause_although_no_event_comes()
    {
        string worker = Write("worker.sh", """
            while read -r line; do
                pause=60
                [ -e "$0.go" ] && pause=0
                echo taken >> "$0.taken"
                sleep $pause
                echo ok
            done
            """);
        Configure([], "user=sh " + worker);
        Send(1);
        AwaitFile(worker + ".taken");
        File.WriteAllText(worker + ".go", "");

        InterruptedPause = TimeSpan.FromSeconds(2);
        Restart([], "user=sh " + worker);

        // On a busy machine the pause may be over already.
        Until(
            () => Runner.Ask() is [{ Pause.Length: > 0 } or { LastStatus: "ok" }], "the event waits for its repeat");

        // The next agent starts during the pause. Its worker waits already when the event comes from a slow disk.
        Action<StoredEventQueue, ulong> read = Observer.Reading!;
        Observer.Reading = (queue, position) => ThreadPool.QueueUserWorkItem(_ =>
        {
            Thread.Sleep(200);
            read(queue, position);
        });
        Restart([], "user=sh " + worker);
        Until(() => Runner.Ask() is [{ LastStatus: "ok", Waiting: 0 }], "the event is handled");
        Assert.Equal(2, File.ReadAllLines(worker + ".taken").Length);
    }

    [Fact]
    public void Each_restart_during_the_pause_halves_it()
    {
        string handler = "user=" + Hang("0");
        InterruptedPause = TimeSpan.FromMinutes(8);
        Configure(handler);
        Send(1);
        Await(1);
        for (int start = 0; start < 6; start++)
        {
            Restart(0, handler);
            Until(() => Runner.Ask() is [{ Pause.Length: > 0 }], "the event waits for its repeat");
            DateTimeOffset end = DateTimeOffset.Parse(Runner.Ask()[0].Pause[6..], CultureInfo.InvariantCulture);
            TimeSpan most = InterruptedPause / (1 << start);
            Assert.InRange(end - DateTimeOffset.UtcNow, -most, most);
        }
    }

    [Fact]
    public void The_word_no_repeat_can_be_added_without_loss()
    {
        Configure("user=" + Record("a"));
        Send(1);
        Await(1);
        Until(() => Runner.Ask() is [{ Waiting: 0, IsRunning: false }], "the event is handled");
        Restart(0, "query=true");
        Send(1);
        Restart(0, "user,no-repeat=" + Record("a"));
        Await(2);
        Assert.Equal(["a 0 1", "a 1 1"], Lines());
        Assert.Equal("user,no-repeat", Runner.Ask()[0].Events);
    }

    [Fact]
    public void A_process_of_an_earlier_agent_is_ended_at_the_time_limit()
    {
        string handler = "user=" + Hang("0");
        Configure(handler);
        Send(2);
        Await(1);
        int hanging = HangingProcess();
        Leave();
        Runner.SetLimits(TimeSpan.FromMilliseconds(1));
        Configure(handler);
        Observer.WaitForLineStarting($"Warn agent: Process {hanging} of script ");

        // The limit is not for the next run.
        Runner.SetLimits(default);
        Await(2);
        Assert.Equal(["0 1", "1 1"], Lines());
        Observer.WaitForLineStarting($"Warn agent: Script '{Hang("0")}' is waiting for process ");
        Assert.Equal(0UL, ProcessTable.StartOf(hanging));
    }

    [Fact]
    public void A_process_of_an_earlier_agent_can_be_passed_over()
    {
        string handler = "user=" + Hang("0");
        Configure(handler);
        Send(2);
        Await(1);
        int hanging = HangingProcess();
        Leave();
        Configure(handler);
        Observer.WaitForLineStarting($"Warn agent: Script '{Hang("0")}' is waiting for process {hanging}, ");
        Assert.Equal($"for process {hanging} of an earlier agent", Runner.Ask()[0].Pause);
        Runner.Skip(Hang("0"));
        Send(1);
        Await(2);
        Assert.Equal(["0 1", "2 1"], Lines());
        End(hanging);
    }

    /// <summary>A command that hangs for one event, and writes its process down.</summary>
    private string Hang(string payload) =>
        $"read p; echo $$ > '{Folder}/process'; echo \"$p $SERF_EVENT_ATTEMPT\" >> '{Folder}/log'; "
        + $"[ $p != {payload} ] || exec sleep 1000";

    private int HangingProcess() =>
        int.Parse(File.ReadAllText(Path.Combine(Folder, "process")), CultureInfo.InvariantCulture);

    // It stays in the process table, because this process is its parent.
    private void End(int process)
    {
        Assert.Equal(0, Libc.SendSignal(process, Libc.SignalKill));
        Until(() => ProcessTable.StartOf(process) == 0, "the process has ended");
    }

    /// <summary>The agent ends, and what hangs ends with it.</summary>
    private void Restart(int retries, params string[] handlers)
    {
        bool hangs = Runner.Ask().Any(one => one.IsRunning);
        Leave();
        if (hangs)
        {
            End(HangingProcess());
        }

        Runner.SetRetries(new HandlerRetryPolicy(retries, KeepsOrder: true, TimeSpan.Zero));
        Configure(handlers);
    }
}
