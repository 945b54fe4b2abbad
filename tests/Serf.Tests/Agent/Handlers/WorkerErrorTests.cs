using System;
using System.IO;
using System.IO.Pipes;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using Serf.Agent.Handlers;
using Serf.Cluster.Handlers;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>The stderr of a persistent handler. The agent's own is a pipe here, which stalls unless the test reads it.</summary>
public sealed class WorkerErrorTests : StoredHandlerFixture, IDisposable
{
    private readonly AnonymousPipeServerStream _errors = new(PipeDirection.In);

    public WorkerErrorTests() => Runner.Loop.Errors.Descriptor = (int)_errors.ClientSafePipeHandle.DangerousGetHandle();

    void IDisposable.Dispose()
    {
        Task rest = _errors.CopyToAsync(Stream.Null);
        Dispose();
        _errors.DisposeLocalCopyOfClientHandle();
        Until(() => rest.IsCompleted, "no process has stderr open");
        _errors.Dispose();
    }

    [Theory]
    [InlineData("read -r line; echo full >&2; exit 3", "exit status 3: full", true)]
    [InlineData("read -r line; echo full >&2; echo error; read -r line", "error: full", true)]
    [InlineData("read -r line; echo full >&2; echo error no such user; read -r line", "error no such user", true)]
    [InlineData("echo full >&2; exit 3", "cannot start: exit status 3: full", false)]
    public void A_failure_keeps_stderr_which_also_reaches_the_agents(string script, string summary, bool isAttempt)
    {
        RunOutcome outcome = Run("user", script, count: 1)[0];

        Assert.Equal((summary, "full\n", isAttempt), (outcome.Summary, TextOf(outcome), outcome.IsAttempt));
        Assert.True(outcome.IsOutputShared && outcome.AsInterrupted().IsOutputShared);
        Assert.Equal("full\n", Read(5));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_timeout_before_the_first_answer_asks_for_the_flush() => Assert.Equal(
        "not finished within 3s: sent; does it flush its output after each line?",
        Run("user,timeout:3s", "read -r line; echo sent >&2; read -r line", count: 1)[0].Summary);

    [Fact]
    [Trait("Category", "Long")]
    public void A_timeout_does_not_ask_for_the_flush_if_an_earlier_process_has_answered()
    {
        string script = $"read -r line; [ -e {Quote(Log)} ] || echo ok; touch {Quote(Log)}; read -r line; read -r line";

        RunOutcome[] outcomes = Run("user,timeout:3s", script, count: 3);

        Assert.True(outcomes[0].IsSuccess);
        Assert.All(outcomes[1..], static outcome => Assert.Equal("not finished within 3s", outcome.Summary));
    }

    [Fact]
    public void A_program_that_does_not_exist_is_named()
    {
        Configure([], "user=./missing -password secret");
        Send(1);

        Assert.Equal("cannot start ./missing: no such file or directory", AwaitOutcomes(1)[0].Summary);
    }

    [Fact]
    public void A_failure_has_nothing_of_the_event_before_and_a_success_keeps_its_answer()
    {
        RunOutcome[] outcomes = Run("user", "read -r line; echo first >&2; echo ok 42; read -r line; echo second >&2; exit 1", count: 2);

        Assert.Equal(["42", "second\n"], outcomes.Select(TextOf));
    }

    [Fact]
    public void In_a_batch_the_exception_goes_to_the_event_without_an_answer()
    {
        // The first event lets the others gather. The exception comes before the answer to the second.
        string script = $$"""
            answer() { read -r line; id=${line#*'"id":"'}; echo "${id%%'"'*} $1"; }
            until [ -e {{Quote(Log)}} ]; do sleep 0.01; done
            answer ok; late=$(answer error); read -r line; echo full >&2; echo "$late"; exit 1
            """;
        Configure([], $"user,prefetch:8=sh {Write("worker.sh", script)}");
        Send(1);
        Until(() => Runner.Ask()[0].IsRunning, "the first event runs");
        Send(2);
        Until(() => Runner.Ask()[0].Waiting >= 2, "the others wait");
        File.WriteAllText(Log, "");

        Assert.Equal(["error", "exit status 1: full"], AwaitOutcomes(3)[1..].Select(static outcome => outcome.Summary));
    }

    [Fact]
    public void A_stalled_stderr_holds_up_only_the_program_that_floods_it_and_loses_nothing()
    {
        const int Size = 20_000_000;
        Configure(
            [$"user={Record("script")}"],
            $"user=sh {Write("worker.sh", $"read -r line; yes | head -c {Size} >&2; echo full >&2; exit 1")}");
        Send(1);
        Until(() => Runner.Loop.Errors.IsFull, "the flood has come");
        Send(1);
        Await(2);
        Assert.All(Observer.Outcomes, static outcome => Assert.True(outcome.IsSuccess));

        Assert.Equal(string.Concat(Enumerable.Repeat("y\n", Size / 2)) + "full\n", Read(Size + 5));
        RunOutcome failure = AwaitOutcomes(3)[2];
        Assert.Equal(("exit status 1: full", OutputTail.SizeMax), (failure.Summary, failure.Output!.Length));
    }

    [Fact]
    public void Programs_that_keep_ending_beside_a_stalled_stderr_keep_their_reasons_in_bounded_memory()
    {
        RunOutcome[] outcomes = Run("user,fatal:65", "read -r line; yes | head -c 60000 >&2; echo full >&2; exit 65", count: 40);

        Assert.All(outcomes, static outcome => Assert.Equal("exit status 65: full", outcome.Summary));
        Assert.Contains(Observer.Lines, static line => line.EndsWith("were lost: stderr is not accepting output", StringComparison.Ordinal));
    }

    [Fact]
    public void An_idle_program_and_one_that_ends_with_the_agent_are_heard()
    {
        Run("user", "read -r line; echo ok; yes | head -c 100000 >&2; read -r line; yes | head -c 100000 >&2; echo end >&2", count: 1);
        Assert.EndsWith("y\n", Read(100_000), StringComparison.Ordinal);

        Thread stop = new(Runner.Dispose);
        stop.Start();

        Assert.EndsWith("y\nend\n", Read(100_004), StringComparison.Ordinal);
        stop.Join();
    }

    [Fact]
    public void A_child_that_outlives_its_program_and_the_agent_can_still_write()
    {
        Run("user", $"read -r line; (until [ -e {Quote(Log)} ]; do sleep 0.01; done; echo late >&2) >/dev/null & exit 1", count: 1);
        Runner.Dispose();

        File.WriteAllText(Log, "");

        Assert.Equal("late\n", Read(5));
    }

    private static string TextOf(RunOutcome outcome) => Encoding.UTF8.GetString(outcome.Output ?? []);

    private RunOutcome[] Run(string filters, string script, int count)
    {
        Configure([], $"{filters}=sh {Write("worker.sh", script)}");
        Send(count);
        return AwaitOutcomes(count);
    }

    private RunOutcome[] AwaitOutcomes(int count)
    {
        Until(() => Observer.Outcomes.Count >= count, $"{count} outcomes");
        return [.. Observer.Outcomes.Take(count)];
    }

    private string Read(int size)
    {
        byte[] bytes = new byte[size];
        Task read = _errors.ReadExactlyAsync(bytes).AsTask();
        Until(() => read.IsCompletedSuccessfully, $"{size} bytes on stderr");
        return Encoding.UTF8.GetString(bytes);
    }
}
