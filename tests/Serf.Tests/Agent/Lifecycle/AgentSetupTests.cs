using System;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Lifecycle;
using Serf.Agent.Logging;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Xunit;

namespace Serf.Tests.Agent.Lifecycle;

public sealed class AgentSetupTests : IDisposable
{
    private static readonly AgentMachine _machine = new(() => "host1", name => name == "eth0");

    private readonly string _folder = Directory.CreateTempSubdirectory("serf-setup-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(54321, false)]
    [InlineData(54322, true)]
    public void A_check_warns_of_an_rpc_group_that_the_user_is_not_in(int group, bool warns)
    {
        AgentOptions options = AgentSetup.Check(
            Arguments.Of(["-bind=127.0.0.1", $"-rpc-addr=unix://{_folder}/rpc", $"-rpc-group={group}"]),
            _machine with { MayUseGroup = static one => one == 54321 });

        Assert.Equal(warns, Array.Exists(
            [.. options.Warnings], static one => one.Line.Contains("member of rpc_group", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_cluster_name_that_multicast_cannot_bear_is_found_by_a_check()
    {
        string name = new('a', 64);

        Assert.Equal(
            $"Error starting mDNS listener: the cluster name '{name}' does not fit into a DNS name",
            RefusalOf("-discover", name));
    }

    [Fact]
    public void A_socket_file_without_a_place_is_found_by_a_check()
    {
        string other = Path.Combine(_folder, "file");
        File.WriteAllText(other, "");

        Assert.Equal(
            "Error starting RPC listener: listen unix /no/such/s: bind: no such file or directory",
            RefusalOf("-rpc-addr=unix:///no/such/s"));
        Assert.Equal(
            $"Error starting RPC listener: listen unix {other}: bind: address already in use: not a socket",
            RefusalOf($"-rpc-addr=unix://{other}"));
        Assert.Empty(Check($"-rpc-addr=unix://{_folder}/s").Warnings);
    }

    [Theory]
    [InlineData("missing/events", "no such file or directory")]
    [InlineData("file/events", "not a directory")]
    [InlineData("file", "not a directory")]
    public void An_event_store_without_a_place_is_found_by_a_check(string name, string reason)
    {
        File.WriteAllText(Path.Combine(_folder, "file"), "");

        Assert.EndsWith(
            $"Failed to set up the event store: create {_folder}/{name}: {reason}",
            RefusalOf($"-event-store={_folder}/{name}"),
            StringComparison.Ordinal);
        Assert.Empty(Check($"-event-store={_folder}/events/").Warnings);
        Assert.False(Directory.Exists(_folder + "/events"));
    }

    [Theory]
    [InlineData("-rpc-addr=0.0.0.0:7373", "0.0.0.0:7373 can control this agent")]
    [InlineData("-rpc-addr=:7373", "can control this agent")]
    [InlineData("-rpc-addr=10.0.0.5:7373", "10.0.0.5:7373 can control this agent")]
    public void A_port_for_clients_that_other_hosts_can_use_is_a_warning(string flag, string warning)
    {
        string token = Path.Combine(_folder, "token");
        File.WriteAllText(token, "secret");

        Assert.Contains(Check(flag).WarningLines, text => text.Contains(warning, StringComparison.Ordinal));
        Assert.DoesNotContain(
            Check(flag, "-rpc-auth-file", token).WarningLines,
            text => text.Contains("Anyone who can reach", StringComparison.Ordinal));
    }

    [Fact]
    public void What_a_start_would_only_log_is_a_warning_of_a_check()
    {
        string path = Path.Combine(_folder, "c.json");
        File.WriteAllText(path, """{ "statsd_addr": "nowhere", "statsite_addr": "127.0.0.1:0" }""");

        AgentOptions options = Check(
            "-config-file", path, "-discover=c", "-mdns-disable-ipv4", "-mdns-disable-ipv6");

        Assert.Equal(
            [
                "Warning: mDNS cannot query over IPv4 or IPv6: no nodes will be found",
                "Warning: Failed to start statsite sink. Got: address 127.0.0.1:0: missing port in address",
                "Warning: Failed to start statsd sink. Got: address nowhere: missing port in address",
            ],
            options.WarningLines);
    }

    [Fact]
    public void Settings_that_stand_for_others_are_shown_as_what_is_in_effect()
    {
        AgentConfig shown = Check("-handler-timeout=0", "-handler-concurrency=0", "-profile=wan").Config;

        Assert.Equal(
            (TimeSpan.Zero, 0, TimeSpan.FromSeconds(16)),
            (shown.Get(Settings.HandlerTimeout), shown.Get(Settings.HandlerConcurrency), shown.Get(Settings.LeaveTimeout)));
    }

    // The start's own lines are JSON then, and the one that counts the rest is no exception.
    [Fact]
    public void Held_lines_that_were_too_many_are_counted_in_the_form_of_the_log()
    {
        AgentLog log = new(Stream.Null, LogLevel.Info);
        log.Console.IsJson = true;
        for (int index = 0; index <= ConsoleWriter.LineCountMax / 2; index++)
        {
            log.Write(LogLevel.Info, "agent: x");
        }

        string[] lines = log.Console.SpillLog().Split('\n');

        Assert.All(lines[..^1], static line => Assert.StartsWith("{\"time\":", line, StringComparison.Ordinal));
        Assert.EndsWith(
            "\"message\":\"1 more startup log lines were dropped\"}", lines[^2], StringComparison.Ordinal);
        log.Console.Dispose();
    }

    private static string RefusalOf(params string[] flags) =>
        Assert.Throws<SerfException>(() => Check(flags)).Message;

    private static AgentOptions Check(params string[] flags) =>
        AgentSetup.Check(Arguments.Of(["-bind=127.0.0.1", .. flags]), _machine);
}
