using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using System.Text.Json;
using Serf.Agent.Configuration;
using Xunit;

namespace Serf.Tests.Agent.Configuration;

/// <summary>The table of settings, and what is made of it.</summary>
public sealed class SettingsTests
{
    [Fact]
    public void Keys_flags_and_wrong_names_belong_to_one_setting_each()
    {
        Assert.All(Settings.All, setting =>
        {
            Assert.Same(setting, Settings.Find(setting.Key));
            Assert.All(setting.WrongNames, name => Assert.Same(setting, Settings.Find(name)));
            Assert.Same(setting.Flag.Length > 0 ? setting : null, Settings.Find(setting.FlagName));
        });
    }

    [Fact]
    public void Every_setting_is_explained_under_a_known_topic()
    {
        Assert.All(Settings.All, setting => Assert.Contains(setting.Topic, Settings.Topics));
        Assert.All(Settings.All, setting => Assert.EndsWith(".", setting.Help, StringComparison.Ordinal));
        Assert.All(Settings.Topics, topic => Assert.Contains(Settings.All, setting => setting.Topic == topic));
    }

    [Fact]
    public void Every_key_is_printed_once_and_in_the_order_of_the_table()
    {
        using JsonDocument printed = JsonDocument.Parse(new AgentConfig().ToJson());
        IEnumerable<string> keys = printed.RootElement.EnumerateObject().SelectMany(member => member.Name == "mdns"
            ? member.Value.EnumerateObject().Select(inner => "mdns." + inner.Name)
            : [member.Name]);

        Assert.Equal(Settings.All.Select(setting => setting.Key), keys);
    }

    // Every value is unique, so a value that was read into another setting shows.
    [Fact]
    public void A_printed_configuration_is_a_file_that_says_the_same_again()
    {
        StringBuilder file = new("{");
        int number = 1;
        using JsonDocument defaults = JsonDocument.Parse(new AgentConfig().ToJson());
        foreach (JsonProperty member in defaults.RootElement.EnumerateObject())
        {
            string value = member.Name == "signers"
                ? """{"deploy":["anna:AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE="]}"""
                : member.Name == "run_signers" ? """["bob:AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE="]"""
                : Other(member.Value, number);
            file.Append(file.Length == 1 ? "" : ",").Append($"\"{member.Name}\":").Append(value);
            number++;
        }

        string printed = Decode(file.Append('}').ToString()).ToJson();

        Assert.Equal(printed, Decode(printed).ToJson());
        using JsonDocument expected = JsonDocument.Parse(file.ToString());
        using JsonDocument actual = JsonDocument.Parse(printed);
        foreach (JsonProperty member in actual.RootElement.EnumerateObject())
        {
            string wanted = member.Name is "encrypt_key" or "rpc_auth" or "rpc_read_auth" or "join_token"
                ? "\"***\""
                : expected.RootElement.GetProperty(member.Name).GetRawText();
            Assert.Equal((member.Name, wanted), (member.Name, JsonSerializer.Serialize(member.Value)));
        }
    }

    [Fact]
    public void A_secret_that_is_not_set_is_shown_as_empty()
    {
        string printed = new AgentConfig().ToJson();

        Assert.Contains("\"encrypt_key\": \"\"", printed, StringComparison.Ordinal);
        Assert.Contains("\"rpc_auth\": \"\"", printed, StringComparison.Ordinal);
    }

    [Fact]
    public void A_changed_setting_needs_a_restart_unless_a_reload_takes_it_up()
    {
        AgentConfig running = Decode("""{ "encrypt_key": "one", "rpc_auth": "same" }""");
        AgentConfig loaded = Decode("""
            {
              "encrypt_key": "two", "rpc_auth": "same", "bind": "127.0.0.1", "start_join": ["127.0.0.2"],
              "mdns": { "interface": "lo" }, "log_level": "DEBUG", "tags": { "a": "b" }, "role": "web",
              "event_handlers": ["x"], "handler_timeout": "1s", "handler_concurrency": 1, "leave_on_terminate": true,
              "leave_timeout": "1s", "skip_leave_on_interrupt": true, "retry_join": ["x"], "retry_interval": "2s",
              "retry_max_attempts": 3, "replay_on_join": true
            }
            """);

        Assert.Equal(["bind", "encrypt_key", "start_join", "mdns.interface"], loaded.NeedingRestart(running));
        Assert.Empty(running.NeedingRestart(running));
    }

    private static AgentConfig Decode(string json) => ConfigFile.Decode(Encoding.UTF8.GetBytes(json), new());

    // A value that is not the default, nor that of another key.
    private static string Other(JsonElement value, int number) => value.ValueKind switch
    {
        JsonValueKind.True => "false",
        JsonValueKind.False => "true",
        JsonValueKind.Number => $"{number + 100}",
        JsonValueKind.Array => $"[\"a{number}\",\"b\"]",
        JsonValueKind.Object when value.EnumerateObject().Any() =>
            "{" + string.Join(',', value.EnumerateObject().Select(
                (member, place) => $"\"{member.Name}\":" + Other(member.Value, number + (1000 * place)))) + "}",
        JsonValueKind.Object => $"{{\"k{number}\":\"v\"}}",
        _ when value.GetString()!.EndsWith('s') => $"\"{1 + (number % 59)}.5s\"",
        _ when value.GetString()!.EndsWith("iB", StringComparison.Ordinal) => $"\"{number + 100}MiB\"",
        _ => $"\"text{number}\"",
    };
}
