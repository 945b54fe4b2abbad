using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>Applications, load balancers and Prometheus at the HTTP port.</summary>
public sealed class HttpTests : BlackboxTest
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    [Fact]
    public void An_application_sees_a_new_member_before_the_handlers_do()
    {
        // Handlers get a member event a second later.
        Eventually.InTime(TimeSpan.FromSeconds(0.9), SeeMemberFirst);
    }

    private void SeeMemberFirst(Stopwatch watch)
    {
        string address = NextAddress();
        Agent first = Keep(new Agent(
            Binaries.Ours, "first", address,
            [HttpPort.Flag(address), "-tag=role=web", $"-event-handler=member-join={Recorder(address)}"])).Started();
        AwaitRecorded(address, 1);
        using HttpPort port = new(address);
        port.Follow("/v1/events?members=true");
        JsonNode members = JsonNode.Parse(port.Await("\"members\""))!;
        Assert.Equal("web", members["members"]![0]!["tags"]!["role"]!.GetValue<string>());

        watch.Start();
        Agent second = Start("second", $"-join={first.Gossip}");
        JsonNode join = JsonNode.Parse(port.Await("member-join"))!;
        int joinCount = Recorded(address).Length;
        watch.Stop();
        Assert.Equal(second.Gossip, join["members"]![0]!["addr"]!.GetValue<string>());
        Assert.Equal(1, joinCount);

        second.Process.Send(Signal.Kill);
        Assert.Contains("\"reason\":\"connection refused", port.Await("member-failed"), StringComparison.Ordinal);
        JsonNode failed = JsonNode.Parse(port.Get("/v1/members?status=failed").Body)!;
        Assert.Equal("second", failed["members"]![0]!["name"]!.GetValue<string>());
    }

    [Fact]
    public void A_stream_goes_on_at_another_node_after_the_first_one_is_dead()
    {
        Agent[] agents = [StartWithPort("a", []), StartWithPort("b", [])];
        agents[0].Run("join", agents[1].Gossip);
        agents[1].AwaitStatuses("a=alive b=alive", _patience);
        using HttpPort first = new(agents[0].Address);
        first.Follow("/v1/events?type=user");
        first.Post("/v1/event/item?coalesce=false", "1");
        string id = JsonNode.Parse(first.Await("\"payload\":\"1\""))!["id"]!.GetValue<string>();
        agents[0].Process.Send(Signal.Kill);

        using HttpPort second = new(agents[1].Address);
        Eventually.True(
            "the event reaches b", _patience, () => agents[1].Run("history").Contains(id, StringComparison.Ordinal));
        second.Post("/v1/event/item?coalesce=false", "2");
        second.Post("/v1/event/item?coalesce=false", "3");
        second.Follow("/v1/events?type=user", id);
        second.Post("/v1/event/item?coalesce=false", "4");
        second.Await("\"payload\":\"4\"");
        Assert.Equal(
            ["2", "3", "4"],
            second.Records.Select(record => JsonNode.Parse(record)!["payload"]!.GetValue<string>()));
    }

    [Fact]
    public void A_reader_that_pauses_gets_every_event_from_the_store()
    {
        const int Count = 20_000;
        Agent agent = StartWithPort("a", []);
        using Socket reader = new(SocketType.Stream, ProtocolType.Tcp);
        reader.Connect(IPAddress.Parse(agent.Address), HttpPort.Port);
        reader.Send(Encoding.ASCII.GetBytes("GET /v1/events?type=user HTTP/1.0\r\n\r\n"));
        using (RpcConnection sender = agent.Connect())
        {
            Dictionary<string, object?> body = new() { ["Name"] = "e", ["Payload"] = new byte[400], ["Coalesce"] = false };
            for (int number = 0; number < Count; number++)
            {
                Assert.Equal(string.Empty, sender.Call("event", body).Error);
            }
        }

        using StreamReader lines = new(new NetworkStream(reader));
        ulong last = 0;
        while (last < Count)
        {
            string line = lines.ReadLine()!;
            if (line.StartsWith("data: ", StringComparison.Ordinal))
            {
                ulong time = JsonNode.Parse(line["data: ".Length..])!["ltime"]!.GetValue<ulong>();
                Assert.Equal(last + 1, time);
                last = time;
            }

            Assert.DoesNotContain("\"gap\"", line, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_node_is_ready_when_it_has_joined_what_it_should()
    {
        // The first node of a cluster: other names do not resolve yet, and one is its own.
        string alone = NextAddress();
        Keep(new Agent(Binaries.Ours, "alone", alone,
            [HttpPort.Flag(alone), $"-retry-join={alone}:{Agent.GossipPort}", "-retry-join=nobody.invalid"])).Started();
        using HttpPort first = new(alone);
        AwaitReady(first, 200);

        string address = NextAddress();
        string absent = NextAddress();
        Keep(new Agent(Binaries.Ours, "late", address,
            [
                HttpPort.Flag(address), $"-retry-join={address}:{Agent.GossipPort}",
                $"-retry-join={absent}:{Agent.GossipPort}", "-retry-interval=100ms",
            ])).Started();
        using HttpPort port = new(address);
        Eventually.True(
            "the reason is named", _patience,
            () => port.Get("/readyz") is (503, string reason) && reason.Contains($"{absent}:", StringComparison.Ordinal),
            () => port.Get("/readyz").Body);
        Assert.Equal((200, "ok\n"), port.Get("/healthz"));
        Keep(new Agent(Binaries.Ours, "absent", absent, [])).Started();
        AwaitReady(port, 200);
    }

    [Fact]
    public void A_socket_file_has_the_mode_that_is_asked_for()
    {
        string path = PathOf("http.sock");
        Agent agent = Start("a", $"-http-addr=unix://{path}", "-http-mode=0660");
        Assert.Equal(
            UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead | UnixFileMode.GroupWrite,
            File.GetUnixFileMode(path));
        using HttpPort port = new(path);
        Assert.Equal((200, "ready\n"), port.Get("/readyz"));
        agent.Run("leave");
        agent.Process.WaitForExit();
        Assert.False(File.Exists(path));
    }

    [Fact]
    public void The_check_accepts_a_port_for_other_hosts_and_refuses_a_wrong_mode()
    {
        CliResult open = CliResult.Of(Binaries.Ours, "agent", "-check", "-http-addr=0.0.0.0:7374");
        Assert.Equal(0, open.ExitCode);
        Assert.DoesNotContain("0.0.0.0:7374", open.Error, StringComparison.Ordinal);
        CliResult wrong = CliResult.Of(Binaries.Ours, "agent", "-check", "-http-addr=unix:///tmp/a", "-http-mode=rw");
        Assert.Equal(1, wrong.ExitCode);
        Assert.Contains("\"rw\" is not a file mode", wrong.Output + wrong.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_client_of_a_full_port_waits_until_an_idle_one_gives_way()
    {
        // Half of these descriptors are for the port.
        string limited = WriteProgram("limited", $"#!/bin/sh\nulimit -n 1024\nexec '{Binaries.Ours}' \"$@\"\n");
        string address = NextAddress();
        Agent agent = Keep(new Agent(limited, "a", address, [HttpPort.Flag(address)])).Started();
        for (int number = 0; number < 512; number++)
        {
            Keep(Connect(address));
        }

        using HttpPort port = new(address);
        Assert.Equal((200, "ok\n"), port.Get("/healthz"));
        agent.Process.WaitForOutput("agent.http: Too many clients, new ones have to wait");
        agent.Process.WaitForOutput("agent.http: Too many clients, closed a silent one");
    }

    [Fact]
    public void Prometheus_accepts_the_metrics()
    {
        Agent agent = StartWithPort("a", ["-event-handler=user=exit 3"]);
        agent.Run("event", "-wait=20s", "-expect=0", "deploy");
        using HttpPort port = new(agent.Address);
        Eventually.True(
            "the failure is counted", _patience,
            () => port.Get("/metrics").Body.Contains("serf_handler_failures_total{command=\"exit 3\"} 1\n", StringComparison.Ordinal));
        string metrics = port.Get("/metrics").Body;
        Assert.Contains("\nserf_events_total{name=\"deploy\"} 1\n", metrics, StringComparison.Ordinal);
        Assert.All(metrics.TrimEnd('\n').Split('\n'), line => Assert.Matches(
            """^(# (HELP|TYPE) [a-z_]+ .+|[a-z_]+(\{([a-z]+="([^"\\]|\\.)*",?)+\})? [0-9.E+-]+)$""", line));
        if (Missing.Tool("promtool") is null)
        {
            CliResult check = CliResult.Of("sh", "-c", $"promtool check metrics < '{Write("metrics", metrics)}'");
            Assert.True(check.ExitCode == 0, check.Output + check.Error);
        }
    }

    private static void AwaitReady(HttpPort port, int status) => Eventually.True(
        $"the readiness is {status}", _patience, () => port.Get("/readyz").Status == status,
        () => port.Get("/readyz").Body);

    private static Socket Connect(string address)
    {
        Socket socket = new(SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(IPAddress.Parse(address), HttpPort.Port);
        return socket;
    }

    private Agent StartWithPort(string name, string[] flags)
    {
        string address = NextAddress();
        return Keep(new Agent(
            Binaries.Ours, name, address,
            [HttpPort.Flag(address), $"-event-store={PathOf(name)}", .. flags])).Started();
    }
}
