using System;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Lifecycle;
using Xunit;

namespace Serf.Tests.Agent.Configuration;

/// <summary>Warnings of a check about settings that an agent would start with.</summary>
public sealed class SettingReviewTests : IDisposable
{
    private static readonly AgentMachine _machine = new(() => "host1", _ => true);

    private readonly string _folder = Directory.CreateTempSubdirectory("serf-review-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("\"retry_max_attempts\": -2, \"retry_join\": [\"a\"]", "'retry_max_attempts' on line 1 is negative")]
    [InlineData("\"protocol\": 4.7", "'protocol' on line 1 is 4.7, which is treated as 4")]
    [InlineData("\"reconnect_timeout\": \"-3s\"", "'reconnect_timeout' on line 1 is negative")]
    [InlineData("\"tombstone_timeout\": \"0s\"", "is 0, which means not set: using 24h0m0s")]
    [InlineData("\"reconnect_timeout\": \"5s\"", "'reconnect_timeout' is shorter than 'reconnect_interval'")]
    [InlineData("\"event_handlers\": [\"user:deploy=\"]", "The event handler \"user:deploy=\" has no command")]
    [InlineData("\"event_handlers\": [\"member-join\"]", "has no command: add one after the event and \"=\"")]
    [InlineData("\"event_handlers\": [\"user:deploy,query\"]", "has no command: add one after the event")]
    [InlineData("\"event_handlers\": [\"/no/such x\"]", "cannot run: /no/such: no such file or directory")]
    [InlineData("\"event_handlers\": [\"/tmp\"]", "cannot run: /tmp: is a directory")]
    [InlineData("\"event_handlers\": [\"user: x=true\"]", "a name that begins or ends with whitespace")]
    [InlineData("\"event_store\": \"@\", \"event_handlers\": [\"user:a=true\", \"user:a=true\"]", "but runs only once")]
    [InlineData("\"start_join\": [\"10.0.0.0/24\"]", "cannot join \"10.0.0.0/24\": it is a network")]
    [InlineData("\"retry_join\": [\"a:99999\"]", "cannot join \"a:99999\": address 99999: invalid port")]
    [InlineData("\"start_join\": [\"http://a\"]", "expected a host name or IP address, not a URL")]
    [InlineData("\"start_join\": [\"10.0.0.256\"]", "it is neither an IP address nor a host name")]
    [InlineData("\"start_join\": [\"0.0.0.0\"]", "it is a wildcard address")]
    [InlineData("\"start_join\": [\"a,b:0\"]", "cannot join \"b:0\": port 0 is not valid")]
    [InlineData("\"retry_join\": [\"a:7373\"]", "uses the RPC port")]
    [InlineData("\"start_join\": [\"\"]", "cannot join \"\": it is empty")]
    [InlineData("\"tags\": {\"a-b\": \"1\", \"a_b\": \"2\"}", "share one handler variable, SERF_TAG_A_B")]
    [InlineData("\"tags\": {\"a=b\": \"1\"}", "member lists cannot show the tag \"a=b\": its name contains")]
    [InlineData("\"tags\": {\"a\": \"b\\n\"}", "the tag \"a\": its value \"b\\n\" contains control characters")]
    [InlineData("\"node_name\": \"${HOST}\"", "\"${HOST}\" is used literally: variables are not expanded")]
    [InlineData("\"rpc_auth\": \"***\"", "the RPC token is \"***\"")]
    [InlineData("\"rpc_auth\": \"  \"", "the RPC token is only whitespace")]
    [InlineData("\"encrypt_verify_incoming\": false", "'encrypt_verify_incoming' has no effect without an encryption key")]
    [InlineData("\"retry_max_attempts\": 3", "'retry_max_attempts' has no effect without 'retry_join'")]
    [InlineData("\"mdns\": {\"disable_ipv4\": true}", "'mdns.disable_ipv4' has no effect without 'discover'")]
    [InlineData("\"syslog_facility\": \"lokal\"", "invalid syslog facility: LOKAL")]
    [InlineData("\"rpc_addr\": \"127.0.0.1:7946\"", "'rpc_addr' and 'bind' both use port 7946")]
    [InlineData("\"query_size_limit\": 100000", "'query_size_limit' is too large")]
    [InlineData("\"protocol\": 2, \"tags\": {\"a\": \"b\"}", "with protocol 2, other nodes see only the 'role' tag")]
    [InlineData("\"tags_file\": \"/no/such/t\"", "'/no/such/t' is not writable")]
    [InlineData("\"snapshot_path\": \"@/s\", \"tags_file\": \"@/./s\"", "is used for both 'snapshot_path' and 'tags_file'")]
    public void A_setting_that_cannot_mean_what_it_says_is_warned_of(string member, string expected)
    {
        string warning = Assert.Single(WarningsOf("{" + member.Replace("@", _folder, StringComparison.Ordinal) + "}"));

        Assert.StartsWith("Warning: ", warning, StringComparison.Ordinal);
        Assert.Contains(expected, warning, StringComparison.Ordinal);
        Assert.Contains("line 1", warning, StringComparison.Ordinal);
        Assert.Contains("c.json", warning, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("user,user:a=x", false, "\"user\" and \"user:a\"")]
    [InlineData("query:a=x query=x", true, "\"query\" and \"query:a\"")]
    [InlineData("member-join=x x", true, "\"*\" and \"member-join\"")]
    [InlineData("x x", false, "\"*\" and \"*\"")]
    [InlineData("user,user:a=x", true, null)]
    [InlineData("user:a,user:b,query:a=x user=y", false, null)]
    public void Filters_that_run_a_command_twice_are_warned_of(string handlers, bool hasStore, string? filters)
    {
        string[] flags = Array.ConvertAll(handlers.Split(' '), static handler => "-event-handler=" + handler);

        Assert.Equal(
            filters is null ? [] : (string[])
            [
                "Warning: The event handler \"x\" runs twice for an event that matches both of its filters "
                + filters + ": remove one of them",
            ],
            Check([.. flags, "-event-store=" + (hasStore ? _folder : "off")]).WarningLines);
    }

    [Fact]
    public void A_tag_of_a_flag_has_no_place_in_a_file()
    {
        string path = Path.Combine(_folder, "c.json");
        File.WriteAllText(path, """{"tags": {"a": "old", "b": "${B}"}}""");

        string[] warnings = [.. Check("-config-file", path, "-tag", "a=${A}").WarningLines];

        Assert.Equal(
            [
                "Warning: \"${A}\" is used literally: variables are not expanded",
                $"Warning: \"${{B}}\" is used literally: variables are not expanded ('tags' on line 1 of '{path}')",
            ],
            warnings);
    }

    [Fact]
    public void Settings_that_make_sense_are_not_commented_on() => Assert.Empty(WarningsOf(
        """
        {
          "node_name": "web-1.example.com", "tags": {"role": "web", "dc": "a,b"}, "rpc_addr": "0.0.0.0:7373",
          "rpc_auth": "secret",
          "start_join": ["10.0.0.1", "10.0.0.2:7946", "web2", "web3/10.0.0.3", "[::1]:7946", "::1",
                         "10.0.0.4, 10.0.0.5", "web_6.example.com.", "fe80::1%eth0", "localhost"],
          "event_handlers": ["user:deploy=/bin/sh -c true", "member-join,member-leave=deploy.sh", "$HOME/x"],
          "reconnect_interval": "30s", "reconnect_timeout": "72h", "retry_max_attempts": 0, "protocol": 5
        }
        """));

    [Fact]
    public void What_a_check_prints_is_not_commented_on()
    {
        AgentOptions first = Check("-tag=a=b", "-join=x");

        Assert.Empty(first.Warnings);
        Assert.Empty(WarningsOf(first.Config.ToJson()));
    }

    [Fact]
    public void The_number_of_warnings_is_bounded()
    {
        string addresses = string.Concat(System.Linq.Enumerable.Repeat("\"a b\",", 5000));

        string[] warnings = WarningsOf("{\"start_join\": [" + addresses + "\"c\"]}");

        Assert.Equal(101, warnings.Length);
        Assert.Equal("Warning: and 4900 more", warnings[^1]);
    }

    private string[] WarningsOf(string json)
    {
        string path = Path.Combine(_folder, "c.json");
        File.WriteAllText(path, json);
        return [.. Check("-config-file", path).WarningLines];
    }

    private static AgentOptions Check(params string[] flags) =>
        AgentSetup.Check(Arguments.Of(["-check", "-bind=127.0.0.1", .. flags]), _machine);
}
