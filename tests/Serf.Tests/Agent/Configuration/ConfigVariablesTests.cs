using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using Serf.Agent.Configuration;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Configuration;

public sealed class ConfigVariablesTests
{
    private const string Key = "abEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE=";
    private const string Ssh = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEB";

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
    [InlineData("NODE_NAME", "\"web1\"\r", """{"node_name":"web1"}""")]
    [InlineData("NODE_NAME", "web1\n", """{"node_name":"web1"}""")]
    [InlineData("NODE_NAME", "''", "{}")]
    [InlineData("MIN_MEMBERS", "\"\"", "{}")]
    [InlineData("MIN_MEMBERS", "'3'", """{"min_members":3}""")]
    [InlineData("REPLAY_ON_JOIN", "\"True\"", """{"replay_on_join":true}""")]
    [InlineData("RETRY_INTERVAL", "\"5s\"", """{"retry_interval":"5s"}""")]
    [InlineData("EVENT_STORE", "'/no where'", """{"event_store":"/no where"}""")]
    [InlineData("RETRY_JOIN", "[::1]", """{"retry_join":["[::1]"]}""")]
    [InlineData("RETRY_JOIN", "[::1]:1 [fe80::1%a]", """{"retry_join":["[::1]:1","[fe80::1%a]"]}""")]
    [InlineData("RETRY_JOIN", "[10.0.0.1]", """{"retry_join":["10.0.0.1"]}""")]
    [InlineData("TAGS", "a=it's b, c=x?y=z", """{"tags":{"a":"it's b","c":"x?y=z"}}""")]
    [InlineData("TAGS", "a=\"b, c=d\",e='f #1'", """{"tags":{"a":"b, c=d","e":"f #1"}}""")]
    [InlineData("RUN_SIGNERS", $"a:{Key}\n# b:{Key}\n", $$"""{"run_signers":["a:{{Key}}"]}""")]
    [InlineData("RUN_SIGNERS", $"a:{Key} b:{Key}", $$"""{"run_signers":["a:{{Key}}","b:{{Key}}"]}""")]
    [InlineData("RUN_SIGNERS", $"a:{Ssh} a@pc\nb:{Key}", $$"""{"run_signers":["a:{{Ssh}} a@pc","b:{{Key}}"]}""")]
    [InlineData("SIGNERS", $"x=a:{Key} y=b:{Key}", $$$"""{"signers":{"x":["a:{{{Key}}}"],"y":["b:{{{Key}}}"]}}""")]
    [InlineData("EVENT_HANDLERS", "\"user:a=x 'y'\"", """{"event_handlers":["user:a=x 'y'"]}""")]
    [InlineData("EVENT_HANDLERS", "user:a=x\r\nquery=y\r\n", """{"event_handlers":["user:a=x","query=y"]}""")]
    [InlineData("EVENT_HANDLERS", "user=cd\nuser=b\nid", """{"event_handlers":["user=cd\nuser=b\nid"]}""")]
    [InlineData("EVENT_HANDLERS", "'/bin/a' 'b'", """{"event_handlers":["'/bin/a' 'b'"]}""")]
    [InlineData("EVENT_WORKERS", "one:a,prefetch:8=x\nuser=y", """{"event_workers":["one:a,prefetch:8=x","user=y"]}""")]
    public void A_variable_means_what_a_file_does(string name, string value, string file)
    {
        ConfigWarnings warnings = new();
        _variables["SERF_AGENT_" + name] = value;
        Assert.Equal(
            ConfigFile.Decode(Encoding.UTF8.GetBytes(file), new()).ToJson(),
            ConfigVariables.Load(Machine, new(), warnings).ToJson());
        Assert.Empty(warnings.Warnings);
    }

    [Theory]
    [InlineData("\"{0},{1}\"")]
    [InlineData("'{0}, {1}'\r")]
    [InlineData("\"{0}\",\"{1}\"")]
    [InlineData("{0} {1}")]
    [InlineData("'{0}' '{1}'")]
    [InlineData("{0}\r\n{1}\r\n")]
    [InlineData("\"{0}\\n{1}\"")]
    [InlineData("# the first\n- {0}\n- \"{1}\"\n")]
    [InlineData("[\"{0}\",\"{1}\"]")]
    [InlineData("'[\"{0}\",\"{1}\"]'")]
    [InlineData("\"[\"{0}\",\"{1}\"]\"")]
    [InlineData("\"[\\\"{0}\\\",\\\"{1}\\\"]\"")]
    [InlineData("['{0}', '{1}']")]
    [InlineData("[{0} {1}]")]
    public void Items_are_read_as_env_files_and_YAML_deliver_them(string form)
    {
        _variables["SERF_AGENT_TAGS"] = string.Format(null, form, "role=web", "zone=a");
        _variables["SERF_AGENT_RETRY_JOIN"] = string.Format(null, form, "10.0.0.1:7946", "seed");
        AgentOptions options = Load();
        Assert.Equal(["role:web", "zone:a"], options.Get(Settings.Tags).Select(tag => $"{tag.Key}:{tag.Value}"));
        Assert.Equal(["10.0.0.1:7946", "seed"], options.RetryJoin);
        Assert.Empty(options.Warnings);
    }

    [Theory]
    [InlineData("RPC_AUTH", "\"hush\"", "quotes or whitespace")]
    [InlineData("RPC_AUTH", "hush\n", "quotes or whitespace")]
    [InlineData("LABEL", "'hush'", "quotes or whitespace")]
    [InlineData("NODE_NAME", "\"hush", "a quote")]
    [InlineData("NODE_NAME", "\u201chush\u201d", "a quote")]
    [InlineData("NODE_NAME", "[\"hush\"]", "a quote")]
    [InlineData("NODE_NAME", "hush # the first", "a comment")]
    [InlineData("NODE_NAME", "hush\nhush", "a line break")]
    [InlineData("TAGS", "a=hush\"", "a quote")]
    [InlineData("TAGS", "a=hush # the first", "a comment")]
    [InlineData("TAGS", "a=hush;b=c", "item 1 seems to be several")]
    [InlineData("TAGS", "a=b,c=hush d=e", "item 2 seems to be several")]
    [InlineData("TAGS", "a=hush b=c d", "item 1 seems to be several")]
    [InlineData("RUN_SIGNERS", $"hush:{Ssh} b:{Ssh}", "item 1 seems to be several")]
    [InlineData("EVENT_HANDLERS", "user:a=hush,user:b=y", "further handlers")]
    [InlineData("EVENT_HANDLERS", "user:a=hush member-join=y", "further handlers")]
    [InlineData("EVENT_HANDLERS", "user:a=hush\ny\nuser:b=z", "further handlers")]
    [InlineData("EVENT_HANDLERS", "\"echo hush\"", "name of a program")]
    [InlineData("EVENT_HANDLERS", "- hush\n- hush", "YAML list")]
    [InlineData("MIN_MEMBERS", "2.5", "treated as 2")]
    public void A_doubtful_value_is_named_at_the_start_but_not_shown(string name, string value, string expected)
    {
        _variables["SERF_AGENT_" + name] = value;
        string warning = Assert.Single(Load("-event-store=events").WarningLines);
        Assert.StartsWith($"Warning: SERF_AGENT_{name}: ", warning, StringComparison.Ordinal);
        Assert.Contains(expected, warning, StringComparison.Ordinal);
        Assert.DoesNotContain("hush", warning, StringComparison.Ordinal);
    }

    [Fact]
    public void What_others_or_the_disk_know_with_its_quotes_or_spaces_keeps_them()
    {
        string path = Directory.CreateTempSubdirectory("serf-variables-").FullName;
        try
        {
            _variables["SERF_EVENT_STORE"] = Directory.CreateDirectory(path + "/events\r").FullName;
            _variables["SERF_AGENT_LABEL"] = _variables["SERF_AGENT_RPC_AUTH"] = "'a'";
            _variables["SERF_ENCRYPT_KEY"] = $"'{Key}'";
            AgentOptions options = Load();
            TextSetting[] settings = [Settings.EventStore, Settings.Label, Settings.RpcAuth, Settings.EncryptKey];
            Assert.Equal([path + "/events\r", "'a'", "'a'", Key], settings.Select(options.Get));
            Assert.Equal(3, options.Warnings.Count);
        }
        finally
        {
            Directory.Delete(path, recursive: true);
        }
    }

    [Fact]
    public void A_start_reviews_the_values_of_variables_only()
    {
        _variables["SERF_AGENT_NODE_NAME"] = "$(POD_NAME)";
        _variables["SERF_AGENT_MIN_MEMBERS"] = "2";
        Assert.Equal(
            "\"$(POD_NAME)\" is used literally: variables are not expanded (SERF_AGENT_NODE_NAME)",
            Assert.Single(SettingReview.OfVariables(Load("-tag=a=${B}").Config)).Text);
    }

    [Theory]
    [InlineData("1G", 1_000_000_000)]
    [InlineData("1Gi", 1L << 30)]
    [InlineData("\"1.5GiB\"", 3L << 29)]
    [InlineData("512m", 512_000_000)]
    [InlineData("2.01 MB", 2_010_000)]
    [InlineData("0.1Mi", 104_000)]
    [InlineData("4096B", 4096)]
    [InlineData("2Ti", 2L << 40)]
    public void A_size_has_the_units_of_Kubernetes_and_a_check_shows_it_exactly(string text, long bytes)
    {
        _variables["SERF_AGENT_FILE_STORE_SIZE"] = text;
        AgentConfig config = Load().Config;
        AgentConfig shown = ConfigFile.Decode(Encoding.UTF8.GetBytes(config.ToJson()), new());
        Assert.Equal((bytes, bytes), (config.Get(Settings.FileStoreSize), shown.Get(Settings.FileStoreSize)));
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
    [InlineData("EVENT_HANDLERS", "['a']", "not a JSON array")]
    [InlineData("FILE_STORE_SIZE", "1073741824", "did you mean \"1GiB\"?")]
    [InlineData("FILE_STORE_SIZE", "64", "is not a number with a unit")]
    [InlineData("FILE_STORE_SIZE", "1,5G", "is not a number with a unit")]
    [InlineData("FILE_STORE_SIZE", Key, "is not a number with a unit")]
    [InlineData("FILE_STORE_SIZE", "0.1k", "must be at least 1kB")]
    [InlineData("FILE_STORE_SIZE", "9999999999T", "is too large")]
    [InlineData("SNAPSHOT_PATH", $"'{Key}'", "expected a path")]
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

    [Theory]
    [InlineData("NODE", "SERF_AGENT_NODE: there is no such setting; did you mean SERF_AGENT_NODE_NAME?")]
    [InlineData("RETRY_JION", "SERF_AGENT_RETRY_JION: there is no such setting; did you mean SERF_AGENT_RETRY_JOIN?")]
    [InlineData("BIND_PORT", "SERF_AGENT_BIND_PORT: there is no such setting; did you mean SERF_AGENT_BIND?")]
    [InlineData("RPC_AUTH: secret", "SERF_AGENT_RPC_AUTH...: there is no such setting; did you mean SERF_AGENT_RPC_AUTH?")]
    [InlineData("GOSSIP_KEY", "SERF_AGENT_GOSSIP_KEY: there is no such setting. Rename or unset the variable")]
    public void An_unknown_name_is_refused(string name, string error)
    {
        _variables["SERF_AGENT_" + name] = "secret";

        Assert.Equal("Error: " + error, Assert.Throws<SerfException>(() => Load()).Message);
    }

    [Fact]
    public void The_variables_of_a_linked_service_stop_nothing()
    {
        foreach (string name in (string[])
            [
                "SERVICE_HOST", "SERVICE_PORT_GOSSIP", "PORT_7946_UDP", "HTTP_PORT_80_TCP_ADDR", "ENV_LANG",
                "PORT_7946_TCP_PORT_START",
            ])
        {
            _variables["SERF_AGENT_" + name] = "1";
        }

        _variables["SERF_AGENT_PORT"] = _variables["SERF_AGENT_HTTP_PORT"] = "tcp://10.0.0.1:80";
        _variables["SERF_AGENT_NAME"] = "/web/serf-agent";
        Assert.Empty(Load().WarningLines);
    }

    private AgentOptions Load(params string[] flags) => AgentOptions.Load(Arguments.Of(flags), Machine);
}
