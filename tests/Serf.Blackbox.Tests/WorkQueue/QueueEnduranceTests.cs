using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>A long backlog while all machines are replaced twice. Its agents would disturb other tests.</summary>
[Collection("measurements")]
public sealed class QueueEnduranceTests : QueueTest
{
    private const int JobCount = 10_000;
    private const int WorkerCount = 8;

    private readonly List<Agent> _agents = [];

    // The last worker of each generation is broken. A job takes no time once the file `hurry` exists.
    private string Work => field ??= "-event-handler=one:queue,retries:2=exec sh " + Write("job.sh", $"""
        cd '{Folder}'
        read -r job
        echo "begin $job $SERF_SELF_NAME" >> ledger
        case $SERF_SELF_NAME:$job in
          *-{WorkerCount}:*) echo "no space left"; exit 1 ;;
          *:bad*) exit 3 ;;
          *:poison*) kill -9 $PPID $$ ;;
        esac
        [ -e hurry ] || sleep 0.05
        echo "end $job $SERF_SELF_NAME" >> ledger
        """);

    [Fact]
    public void Only_the_bad_jobs_fail_and_no_other_job_runs_twice()
    {
        _agents.Add(Life("g0-0", null));
        for (int part = 0; part < 10; part++)
        {
            Send(_agents[0], $"j{part}-", JobCount / 10);
            Send(_agents[0], part < 5 ? $"bad{part}-" : "poison", part <= 5 ? 1 : 0);
        }

        for (int number = 1; number <= WorkerCount; number++)
        {
            Add($"g0-{number}");
        }

        for (int step = 0; step < 2 * (WorkerCount + 1); step++)
        {
            int ended = Ledger("end").Count;
            Eventually.True("the work goes on", Patience, () => Living() is not null && Ledger("end").Count > ended + 100, DescribeAll);
            Add($"g{1 + (step / (WorkerCount + 1))}-{step % (WorkerCount + 1)}");
            RemoveOldest(step % 2 == 0 ? Signal.Interrupt : Signal.Terminate);
        }

        Assert.InRange(Ledger("end").Count, 1, JobCount - 1);
        Write("hurry", "");
        Eventually.True("the queue is empty", TimeSpan.FromMinutes(4), IsEmpty, DescribeAll);

        JsonArray failed = JsonNode.Parse(_agents[0].Run("queue", "-list", "-state=failed", "-format=json"))!["jobs"]!.AsArray();
        Assert.Equal(["bad0-0", "bad1-0", "bad2-0", "bad3-0", "bad4-0", "poison0"], failed.Select(job => (string)job!["payload"]!).Order());
        Assert.Equal((JobCount, JobCount), (Ledger("end").Count, Ledger("end").DistinctBy(run => run.Item).Count()));
        Assert.Equal(3, Ledger("begin").Count(run => run.Item == "poison0" && !run.Node.EndsWith($"-{WorkerCount}", StringComparison.Ordinal)));
    }

    private void Add(string name) =>
        _agents.Add(Life(name, Living(), name.EndsWith("-0", StringComparison.Ordinal) ? [] : [Work]));

    private void RemoveOldest(Signal signal)
    {
        Living();
        _ = SerfProcess.TrySend(_agents[0].Process.Id, signal);
        _agents[0].Process.WaitForExit(Patience);
        Directory.Delete(PathOf(_agents[0].Name + "-events"), recursive: true);
        _agents.RemoveAt(0);
    }

    // Restarts the agents that a job has killed, as a service manager would.
    private Agent Living()
    {
        Agent sender = _agents.FindLast(agent => agent.Name.EndsWith("-0", StringComparison.Ordinal))!;
        for (int index = 0; index < _agents.Count; index++)
        {
            _agents[index] = _agents[index].Process.HasExited ? Life(_agents[index].Name, sender, Work) : _agents[index];
        }

        return sender;
    }

    private bool IsEmpty()
    {
        JsonNode queue = JsonNode.Parse(Living().Run("queue", "-format=json"))!["queues"]![0]!;
        return (int)queue["waiting"]! + (int)queue["running"]! == 0;
    }
}
