using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Agent.Configuration;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Configuration;

public sealed class ConfigVariablesTests
{
    private const string Key = "abEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";

    private readonly Dictionary<string, string> _variables = [];

    private AgentMachine Machine => new(() => "host1", _ => true)
    {
        Variable = name => _variables.GetValueOrDefault(name), VariableNames = () => [.. _variables.Keys],
    };

    [Fact]
    public void Every_setting_has_a_variable_of_its_own()
    {
        Assert.All(Settings.All, setting =>
        {
            _variables.Clear();
            _variables[ConfigVariables.NameOf(setting)] = setting switch
            {
                BoolSetting flag => $"{!flag.Default}",
                DurationSetting => "7s",
                SizeSetting => "7MiB",
                MapSetting or SignersSetting => "a=anna:" + Key,
                ListSetting { HasSigners: true } => "anna:" + Key,
                _ => "7",
            };
            Assert.Equal([setting], Settings.All.Where(ConfigVariables.Load(Machine, new(), new()).Has));
        });
    }

    [Theory]
    [InlineData("NODE_NAME", "123", """{"node_name":"123"}""")]
    [InlineData("NODE_NAME", "", "{}")]
    [InlineData("MDNS_DISABLE_IPV6", "1", """{"mdns":{"disable_ipv6":true}}""")]
    [InlineData("RETRY_JOIN", """["a", "b"]""", """{"retry_join":["a","b"]}""")]
    [InlineData("EVENT_HANDLERS", "[ -e a ] && b,c", """{"event_handlers":["[ -e a ] && b,c"]}""")]
    [InlineData("TAGS", "a=b=c, d=,", """{"tags":{"a":"b=c","d":""}}""")]
    [InlineData("TAGS", """{"a":"b,c"}""", """{"tags":{"a":"b,c"}}""")]
    [InlineData("SIGNERS", $"x=a:{Key},x=b:{Key}", $$$"""{"signers":{"x":["a:{{{Key}}}","b:{{{Key}}}"]}}""")]
    [InlineData("RUN_SIGNERS", $"a:{Key}, b:{Key}", $$"""{"run_signers":["a:{{Key}}","b:{{Key}}"]}""")]
    [InlineData("RUN_SIGNERS", $"[\"a,b:{Key}\"]", $$"""{"run_signers":["a,b:{{Key}}"]}""")]
    public void A_variable_means_what_a_file_does(string name, string value, string file)
    {
        _variables["SERF_AGENT_" + name] = value;
        Assert.Equal(
            ConfigFile.Decode(Encoding.UTF8.GetBytes(file), new()).ToJson(),
            ConfigVariables.Load(Machine, new(), new()).ToJson());
    }

    [Theory]
    [InlineData("RETRY_INTERVAL", "5", "did you mean \"5s\"?")]
    [InlineData("REPLAY_ON_JOIN", "yes", "(did you mean true?)")]
    [InlineData("MIN_MEMBERS", Key, "expected type 'int'")]
    [InlineData("MIN_MEMBERS", "-1", "must not be negative")]
    [InlineData("RETRY_JOIN", "[1]", "'retry_join[0]' expected type 'string'")]
    [InlineData("TAGS", "a=b,c", "item 2 is not NAME=VALUE")]
    [InlineData("TAGS", "{a:1}", "invalid character 'a'")]
    [InlineData("EVENT_HANDLERS", "usr=x", "Did you mean \"user\"?")]
    [InlineData("SNAPSHOT_PATH", Key, "expected a path")]
    public void An_error_names_the_variable(string name, string value, string expected)
    {
        _variables["SERF_AGENT_" + name] = value;
        SerfException error = Assert.Throws<SerfException>(() => Load());
        string text = error.Message + error.Hint;
        Assert.Contains("SERF_AGENT_" + name, text, StringComparison.Ordinal);
        Assert.Contains(expected, text, StringComparison.Ordinal);
        Assert.DoesNotContain("line ", text, StringComparison.Ordinal);
        Assert.DoesNotContain(Key, text, StringComparison.Ordinal);
    }

    [Fact]
    public void Flags_override_variables()
    {
        _variables["SERF_AGENT_NODE_NAME"] = "variable";
        _variables["SERF_AGENT_REPLAY_ON_JOIN"] = "true";
        _variables["SERF_AGENT_TAGS"] = "a=1,b=1";
        _variables["SERF_AGENT_ENCRYPT_KEY_FILE"] = "/absent";
        AgentOptions options = Load("-node=flag", "-replay=false", "-tag=b=2", "-encrypt=" + Key);
        Assert.Equal(("flag", false), (options.Get(Settings.NodeName), options.Get(Settings.ReplayOnJoin)));
        Assert.Equal(["1", "2"], options.Get(Settings.Tags).Values);
        Assert.Equal(Key, options.Get(Settings.EncryptKey));
    }

    [Fact]
    public void Unknown_names_are_warned_of_except_service_links()
    {
        foreach (string name in (string[])["NODE", "RETRY_JION", "SERVICE_HOST", "PORT", "HTTP_PORT_80_TCP_ADDR"])
        {
            _variables["SERF_AGENT_" + name] = "secret";
        }

        Assert.Equal(
            [
                "Warning: SERF_AGENT_NODE: there is no such setting; did you mean SERF_AGENT_NODE_NAME?",
                "Warning: SERF_AGENT_RETRY_JION: there is no such setting; did you mean SERF_AGENT_RETRY_JOIN?",
            ],
            Load().WarningLines);
    }

    private AgentOptions Load(params string[] flags) => AgentOptions.Load(Arguments.Of(flags), Machine);
}
