using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net.Http;
using System.Net.Sockets;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>What the answer to an event means while the agent stops, or is cut off.</summary>
public sealed class AcceptedEventTests : BlackboxTest
{
    private const string OnlyCopy = "the only copy is on this node";

    // Waiting for the clients of both ports would take two seconds.
    private static readonly TimeSpan _stopTimeMax = TimeSpan.FromSeconds(1.5);

    private readonly ConcurrentQueue<string> _confirmed = [];

    [Theory]
    [InlineData("-ephemeral", Signal.Terminate)]
    [InlineData("-ephemeral", Signal.Interrupt)]
    [InlineData("-ephemeral", null)]
    [InlineData("-tag=stop=without-leave", Signal.Terminate)]
    public void A_stopping_agent_confirms_exactly_the_events_that_run(string flag, Signal? signal)
    {
        string script = Write(
            "worker.sh", $"while read -r line; do echo \"$line\" >> {PathOf("runs")}; echo ok; done");
        Agent worker = Start("worker", $"-event-store={PathOf("worker")}", $"-event-worker=user=sh {script}");
        string address = NextAddress();
        string[] flags = [$"-event-store={PathOf("app")}", $"-join={worker.Gossip}", HttpPort.Flag(address)];
        Agent app = Keep(new Agent(Binaries.Ours, "app", address, [flag, .. flags])).Started();
        Thread[] senders = [new(() => SendByHttp(app)), new(() => SendByRpc(app))];
        Array.ForEach(senders, static sender => sender.Start());
        Eventually.True("events are confirmed", Eventually.Patience, () => _confirmed.Count > 50);

        if (signal is { } sent)
        {
            app.Process.Send(sent);
        }
        else
        {
            app.Run("leave");
        }

        app.Process.WaitForExit();
        Array.ForEach(senders, static sender => sender.Join());

        // The next agent sends whatever is in the store, before its own last event.
        app = Keep(new Agent(Binaries.Ours, "app", address, flags)).Started();
        app.Run("event", "-coalesce=false", "item-last");
        Eventually.True("the last event runs", Eventually.Patience, () => NamesOfRuns().Contains("item-last"));
        Assert.Equal(_confirmed.Append("item-last").Order(), NamesOfRuns().Order());
    }

    [Fact]
    public void Silent_clients_do_not_prolong_a_stop() => Eventually.InTime(_stopTimeMax, watch =>
    {
        string address = NextAddress();
        Agent app = Keep(new Agent(Binaries.Ours, "app", address, [HttpPort.Flag(address)])).Started();
        using RpcConnection rpc = app.Connect();
        using RpcConnection http = RpcConnection.Raw(address, HttpPort.Port);
        http.SendBytes("POST /v1/event/half HTTP/1.1\r\n"u8.ToArray());
        app.Run("members");

        watch.Restart();
        app.Process.Send(Signal.Terminate);
        app.Process.WaitForExit();
        Assert.InRange(watch.Elapsed, TimeSpan.Zero, _stopTimeMax);
    });

    [Fact]
    public void Each_way_in_warns_until_the_missing_store_is_removed()
    {
        string lasting = "-config-file=" + Write("lasting.json", """{"returns_after_stop": true}""");
        Agent server = Start("server", $"-event-store={PathOf("server")}", lasting);
        string address = NextAddress();
        string[] flags =
        [
            $"-event-store={PathOf("app")}", lasting, HttpPort.Flag(address),
            "-event-handler=one:mail=true", "-event-handler=user:news=true",
        ];
        Agent app = Keep(new Agent(Binaries.Ours, "app", address, [$"-join={server.Gossip}", .. flags])).Started();
        Assert.Empty(app.Cli("event", "mail").Error);

        server.Process.Send(Signal.Terminate);
        server.Process.WaitForExit();

        // Only here, because a node that has restarted alone delays its jobs.
        AssertWarnings(app, count: 1, "seq 3 | $serf event -stdin -wait mail");

        app.Process.Send(Signal.Terminate);
        app.Process.WaitForExit();
        app = Keep(new Agent(Binaries.Ours, "app", address, flags)).Started();
        AssertWarnings(app, count: 1);

        app.Run("force-leave", "-prune", "server");
        AssertWarnings(app, count: 0);
    }

    private static void AssertWarnings(Agent app, int count, params string[] more)
    {
        Dictionary<string, string> environment = new()
        {
            ["SERF_RPC_ADDR"] = app.Rpc,
            ["PYTHONPATH"] = Path.Combine(Binaries.RepositoryRoot(), "docs/examples"),
            ["serf"] = app.Binary,
        };
        string[] commands =
        [
            "$serf event -wait -expect=alive news",
            "$serf event mail",
            "$serf event -print-id mail",
            "seq 3 | $serf event -stdin mail",
            "seq 3 | $serf event -stdin -node=app news",
            "python3 -Bc \"import serf; serf.Serf().call('event', dict(Name='mail'))\"",
            .. more,
        ];
        foreach (string command in commands)
        {
            CliResult result = CliResult.Of("sh", environment, ["-c", command]);
            Assert.True(result.ExitCode == 0 && CountIn(result.Error) == count, $"{command}: {result}");
        }

        using HttpPort http = new(app.Address);
        foreach (string path in (string[])["/v1/event/mail", "/v1/event/news?wait=1s"])
        {
            (int status, string body) = http.Post(path, "");

            // A wait fails for the member that is missing.
            bool fails = count > 0 && path.Contains("wait", StringComparison.Ordinal);
            Assert.Equal((fails ? 424 : 200, count), (status, CountIn(body)));
        }

        using RpcConnection rpc = app.Connect();
        RpcReply reply = rpc.Call("publish", new() { ["Name"] = "mail" }, hasReplyBody: true);
        Assert.Equal(count, CountIn($"{reply.Body!.GetValueOrDefault("Warning")}"));
    }

    private static int CountIn(string text) => text.Split(OnlyCopy).Length - 1;

    private List<string> NamesOfRuns() =>
        [.. Recorded("runs").SelectMany(static line => line.Split('"')).Where(
            static word => word.StartsWith("item-", StringComparison.Ordinal))];

    private void SendByHttp(Agent app)
    {
        using HttpPort http = new(app.Address);
        try
        {
            for (int number = 0; ; number++)
            {
                if (http.Post($"/v1/event/item-http-{number}?coalesce=false", "").Status == 200)
                {
                    _confirmed.Enqueue($"item-http-{number}");
                }
            }
        }
        catch (Exception exception) when (exception.GetBaseException() is IOException or HttpRequestException
            or SocketException)
        {
            // The agent has stopped.
        }
    }

    private void SendByRpc(Agent app)
    {
        using RpcConnection rpc = app.Connect();
        try
        {
            for (int number = 0; ; number++)
            {
                if (rpc.Call("event", new() { ["Name"] = $"item-rpc-{number}" }).Error.Length == 0)
                {
                    _confirmed.Enqueue($"item-rpc-{number}");
                }
            }
        }
        catch (Exception exception) when (exception is IOException or InvalidDataException)
        {
            // The agent has stopped.
        }
    }
}
