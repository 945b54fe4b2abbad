using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>
/// Agents with an event store: each handler gets each event once, whatever was down in the meantime.
/// </summary>
public sealed class EventStoreTests : MixedTest
{
    private readonly Dictionary<string, string> _addresses = [];
    private int _sent;
    private bool _usesWorkers;

    public enum Ending
    {
        Killed,
        Stopped,
        Left,
    }

    [Theory]
    [InlineData(Ending.Killed, 20)]
    [InlineData(Ending.Stopped, 20)]
    [InlineData(Ending.Left, 20)]
    [InlineData(Ending.Left, 40_000)]
    public void A_node_that_was_down_gets_what_it_missed(Ending ending, int count)
    {
        // A process for each of so many events would take minutes.
        _usesWorkers = count > 100;
        Agent[] agents = Cluster();
        Send(agents[0], 5);
        AwaitAll();
        End(agents[2], ending);

        // One at a time, each event would wait for the disk.
        CliResult sent = CliResult.Of(
            "/bin/sh", "-c", $"seq {_sent} {_sent + count - 1} | \"$0\" event -rpc-addr={agents[1].Rpc} -stdin item",
            Binaries.Ours);
        Assert.True(sent.ExitCode == 0, sent.Output + sent.Error);
        _sent += count;

        // Only the events of one sender keep their order. The next sender must have got all earlier ones.
        Await("n0");
        agents[2] = Life("n2", agents[0]);
        Send(agents[0], 5);
        AwaitAll();
    }

    [Fact]
    public void A_node_gets_what_it_missed_though_all_others_have_restarted()
    {
        Agent[] agents = Cluster();
        End(agents[2], Ending.Left);
        Send(agents[0], 1);
        Await("n0");
        Await("n1");
        End(agents[0], Ending.Stopped);
        End(agents[1], Ending.Killed);
        agents[0] = Life("n0", null);
        agents[1] = Life("n1", agents[0]);
        agents[2] = Life("n2", agents[1]);
        AwaitAll();
    }

    [Fact]
    public void An_event_survives_the_end_of_all_agents_once_its_sending_was_confirmed()
    {
        Agent[] agents = Cluster();
        Send(agents[0], 1);
        foreach (Agent agent in agents)
        {
            agent.Process.Send(Signal.Kill);
        }

        foreach (Agent agent in agents)
        {
            agent.Process.WaitForExit();
        }

        agents[1] = Life("n1", null);
        agents[2] = Life("n2", agents[1]);
        agents[0] = Life("n0", agents[1]);
        AwaitAll(mayRepeat: 1);
    }

    [Theory]
    [InlineData(Signal.Kill, 1)]
    [InlineData(Signal.Terminate, 0)]
    public void A_handler_goes_on_with_the_events_that_waited_for_it(Signal signal, int mayRepeat)
    {
        Agent agent = Life("n0", null, "sleep 0.05");
        Send(agent, 50);
        agent.Process.Send(signal);
        agent.Process.WaitForExit();
        int before = Recorded("n0").Length;
        Assert.InRange(before, 0, 49);
        Life("n0", null);
        Await("n0", mayRepeat);
    }

    [Fact]
    public void Events_that_a_full_disk_refused_arrive_when_there_is_room()
    {
        Require.MountNamespaces();
        string folder = Directory.CreateDirectory(PathOf("disk")).FullName;
        Agent other = Life("n0", null);
        string script = $"mount -t tmpfs -o size=64k none {folder} && exec \"$@\"";
        Agent agent = Keep(new Agent(
            Binaries.Ours,
            "n1",
            NextAddress(),
            [$"-event-store={folder}/events", $"-event-handler=user={Recorder("n1")}", $"-join={other.Gossip}"],
            inside: ["unshare", "-m", "sh", "-c", script, "sh"])).Started();
        other.AwaitStatuses("n0=alive n1=alive", Patience);
        string fill = $"/proc/{agent.Process.Id}/root{folder}/fill";
        using (FileStream file = new(fill, FileMode.Create, FileAccess.Write, FileShare.None, 0))
        {
            Assert.Throws<IOException>(() => file.Write(new byte[128 * 1024]));
        }

        string payload = new('x', 400);
        for (int number = 0; number < 40; number++)
        {
            other.Run("event", "-coalesce=false", "item", $"{_sent++} {payload}");
        }

        CliResult refused = agent.Cli("event", "item", payload + payload[..50]);
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("no space left on device", refused.Output + refused.Error, StringComparison.Ordinal);
        File.Delete(fill);
        Await("n1", limit: TimeSpan.FromSeconds(90));
    }

    [Fact]
    public void A_handler_that_fails_is_tried_again_and_the_events_behind_it_wait()
    {
        string script = Write("flaky.sh", $"""
            item=$(cat)
            echo "$item $SERF_EVENT_ATTEMPT $SERF_EVENT_ID" >> '{PathOf("tries")}'
            [ "$item" != 0 ] || [ "$SERF_EVENT_ATTEMPT" = 3 ]
            """);
        Agent agent = Keep(new Agent(
            Binaries.Ours,
            "n0",
            NextAddress(),
            [$"-event-store={PathOf("events")}", $"-event-handler=user:item=sh {script}", $"-config-file={Write("retry.json", """{"handler_retries": 5}""")}"]))
            .Started();
        Send(agent, 2);
        string[][] tries = [.. AwaitRecorded("tries", 4).Select(line => line.Split(' '))];
        Assert.Equal(["0 1", "0 2", "0 3", "1 1"], tries.Select(words => $"{words[0]} {words[1]}"));
        Assert.Single(tries.Take(3).Select(words => words[2]).Distinct());
    }

    [Fact]
    public void A_handler_whose_agent_was_killed_does_not_run_beside_itself()
    {
        string script = Write("long.sh", $"""
            cat >/dev/null
            echo "start $SERF_EVENT_ATTEMPT" >> '{PathOf("runs")}'
            sleep 2
            echo "end $SERF_EVENT_ATTEMPT" >> '{PathOf("runs")}'
            """);
        string address = NextAddress();
        string[] flags = [$"-event-store={PathOf("events")}", $"-event-handler=user:item=sh {script}"];
        Agent agent = Keep(new Agent(Binaries.Ours, "n0", address, flags)).Started();
        Send(agent, 1);
        AwaitRecorded("runs", 1);
        agent.Process.Send(Signal.Kill);
        agent.Process.WaitForExit();
        Keep(new Agent(Binaries.Ours, "n0", address, flags)).Started();
        Assert.Equal(["start 1", "end 1", "start 2", "end 2"], AwaitRecorded("runs", 4, Patience));
    }

    [Fact]
    public void An_event_that_has_expired_does_not_run_on_a_node_that_comes_back()
    {
        Agent[] agents = Cluster();
        End(agents[2], Ending.Stopped);
        agents[0].Run("event", "-expires=1s", "-coalesce=false", "reboot", "old");
        // The event expires while the node is down. No node shows that moment.
        Thread.Sleep(2500);
        agents[2] = Life("n2", agents[0]);
        agents[2].Process.WaitForOutput("has expired: ", Patience);
        Send(agents[0], 1);
        Await("n2");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_worker_gets_every_event_and_stays(bool hasStore)
    {
        string script = Write("worker.sh", $"""
            echo started >> '{PathOf("starts")}'
            while read -r line; do echo "$line" >> '{PathOf("lines")}'; echo ok; done
            """);
        Agent agent = Start(
            "n0", [$"-event-worker=user:item=sh {script}", "-event-store=" + (hasStore ? PathOf("events") : "off")]);
        Send(agent, 30);
        string[] lines = AwaitRecorded("lines", 30);
        for (int number = 0; number < 30; number++)
        {
            Assert.Contains($"\"payload\":\"{number}\"", lines[number], StringComparison.Ordinal);
        }

        Assert.Single(Recorded("starts"));
    }

    [Fact]
    public void Beside_originals_a_node_gets_what_they_still_have()
    {
        Require.Peer();
        Agent other = StartPeer("peer", "-profile=local");
        Agent agent = Life("n0", other);
        other.AwaitStatuses("n0=alive peer=alive", Patience);
        Send(other, 5);
        Await("n0");
        End(agent, Ending.Killed);
        Send(other, 100);
        Life("n0", other);
        Send(other, 5);
        Await("n0");
    }

    private Agent[] Cluster()
    {
        Agent first = Life("n0", null);
        Agent[] agents = [first, Life("n1", first), Life("n2", first)];
        foreach (Agent agent in agents)
        {
            agent.AwaitStatuses("n0=alive n1=alive n2=alive", Patience);
        }

        return agents;
    }

    private Agent Life(string name, Agent? joined, string delay = ":")
    {
        _addresses.TryAdd(name, NextAddress());
        return Keep(new Agent(
            Binaries.Ours,
            name,
            _addresses[name],
            [
                $"-event-store={PathOf(name + "-events")}",
                _usesWorkers
                    ? $"-event-worker=user=sh {WorkerScript(name)}"
                    : $"-event-handler=user={Recorder(name)}; {delay}",
                .. joined is null ? (string[])[] : [$"-join={joined.Gossip}"],
            ])).Started();
    }

    private string WorkerScript(string name) => Write(name + "-worker.sh", $$"""
        while read -r line; do
          number=${line#*'"payload":"'}
          echo "user|item||${number%%'"'*}" >> '{{PathOf(name)}}'
          echo ok
        done
        """);

    private static void End(Agent agent, Ending ending)
    {
        if (ending == Ending.Killed)
        {
            // A handler has written its line before its run ends. A kill in between repeats the run.
            Eventually.True(
                "no handler runs",
                Patience,
                () => JsonNode.Parse(agent.Run("handlers", "-format=json"))!.AsArray()
                    .All(handler => !(bool)handler!["running"]! && (long)handler["waiting"]! == 0),
                () => agent.Run("handlers"));
        }

        if (ending == Ending.Left)
        {
            agent.Run("leave");
        }
        else
        {
            agent.Process.Send(ending == Ending.Killed ? Signal.Kill : Signal.Interrupt);
        }

        agent.Process.WaitForExit();
    }

    private void Send(Agent agent, int count)
    {
        using RpcConnection client = agent.Connect();
        for (int number = 0; number < count; number++)
        {
            string payload = (_sent++).ToString(CultureInfo.InvariantCulture);
            RpcReply reply = client.Call(
                "event", new() { ["Name"] = "item", ["Payload"] = payload, ["Coalesce"] = false });
            Assert.Equal("", reply.Error);
        }
    }

    private void AwaitAll(int mayRepeat = 0)
    {
        foreach (string name in _addresses.Keys)
        {
            Await(name, mayRepeat);
        }
    }

    /// <summary>Every event in the order in which it was sent, and at most some runs repeated.</summary>
    private void Await(string name, int mayRepeat = 0, TimeSpan? limit = null)
    {
        int last = _sent - 1;
        Eventually.True(
            $"{name} handles event {last}",
            limit ?? (_usesWorkers ? 4 * Patience : Patience),
            () => Numbers(name).LastOrDefault(-1) == last,
            () => $"{string.Join(' ', Numbers(name).TakeLast(20))}\n{DescribeAll()}");
        List<int> numbers = [.. Numbers(name)];
        Assert.Equal(Enumerable.Range(0, _sent), numbers.Distinct());
        Assert.InRange(numbers.Count - _sent, 0, mayRepeat);
    }

    private IEnumerable<int> Numbers(string name) => Recorded(name).Select(
        line => int.Parse(line.Split('|')[3].Split(' ')[0], CultureInfo.InvariantCulture));
}
