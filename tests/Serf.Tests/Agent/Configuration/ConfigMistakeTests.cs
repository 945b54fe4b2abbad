using System;
using System.IO;
using System.Text;
using Serf.Agent.Configuration;
using Serf.Agent.Lifecycle;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Agent.Configuration;

/// <summary>Files as people type and save them: what is accepted, and what is said about the rest.</summary>
public sealed class ConfigMistakeTests : IDisposable
{
    private static readonly AgentMachine _machine = new(() => "host1", name => name == "eth0");

    private readonly string _folder = Directory.CreateTempSubdirectory("serf-mistakes-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    public void Every_file_is_read_whatever_encoding_it_was_saved_with(string encoding)
    {
        string key = Save("key", " T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s= \r\n", encoding);
        string token = Save("token", "\tp\u00e4ssword \r\n\r\n", encoding);
        string settings = Save("c.json", "{\r\n\"node_name\": \"Z\u00fcrich\" }\r\n", encoding);
        string ring = Save("ring", "[\"AAECAwQFBgcICQoLDA0ODw==\"]\r\n", encoding);
        string tags = Save("tags", "{\"a\": \"\u00fc\"}\r\n", encoding);

        AgentOptions options = Check("-config-file", settings, "-encrypt-file", key, "-rpc-auth-file", token);
        AgentOptions others = Check("-keyring-file", ring, "-tags-file", tags);
        Tags loaded = AgentSetup.LoadTags(others, new SilentLog()).Tags;

        Assert.Equal("Z\u00fcrich", options.Get(Settings.NodeName));
        Assert.Equal("p\u00e4ssword", options.Get(Settings.RpcAuth));
        Assert.Equal("T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=", options.Get(Settings.EncryptKey));
        Assert.Equal("\u00fc", Encoding.UTF8.GetString(loaded["a"u8].Span));
        Assert.Empty(options.Warnings);
        Assert.Empty(others.Warnings);
    }

    [Theory]
    [InlineData(@"\ud83d\ude00 \\ud800", "\U0001F600 \\ud800")]
    [InlineData(@"\ude00\ud83d\ud83d\ude00\ud83d", "\uFFFD\uFFFD\U0001F600\uFFFD")]
    public void Half_of_a_surrogate_pair_loads_as_with_the_original(string written, string expected) => Assert.Equal(
        expected, Start("-config-file", Save("c.json", $"{{\"rpc_auth\":\"{written}\"}}")).Get(Settings.RpcAuth));

    [Fact]
    public void A_token_in_UTF_16_without_a_mark_is_refused() =>
        Assert.EndsWith("save the file as UTF-8", RefusalOf("-rpc-auth-file", Save("token", "a\0b\0")), StringComparison.Ordinal);

    [Fact]
    public void Another_encoding_is_refused_by_a_check_and_warned_of_by_a_start()
    {
        byte[] latin = Encoding.Latin1.GetBytes("{\n\"node_name\": \"caf\u00e9\"\n}");
        string path = PathOf("c.json");
        File.WriteAllBytes(path, latin);
        const string Fault = "line 2 contains the byte 0xe9, which is not UTF-8: save the file as UTF-8";

        Assert.Equal($"Error decoding '{path}': {Fault}", RefusalOf("-config-file", path));
        Assert.StartsWith(
            $"Warning: '{path}': {Fault}",
            Assert.Single(Start("-config-file", path).WarningLines),
            StringComparison.Ordinal);
        Assert.Contains(Fault, RefusalOf("-rpc-auth-file", path), StringComparison.Ordinal);
    }

    [Fact]
    public void Text_behind_the_settings_is_refused_by_a_check_and_loudly_ignored_by_a_start()
    {
        string path = Save("c.json", "{\n \"tags\": {\n  \"a\": \"b\"\n }},\n \"encrypt_key\": \"x\", \"rpc_auth\": \"y\"\n}");

        Assert.Equal(
            $"Error decoding '{path}': invalid character ',' after top-level value (line 4, column 4); the settings end "
            + "on line 4, and the agent ignores the rest, including encrypt_key, rpc_auth",
            RefusalOf("-config-file", path));
        AgentOptions started = Start("-config-file", path);
        Assert.Equal(
            [$"Warning: '{path}': the settings end on line 4: the rest is ignored, including encrypt_key, rpc_auth"],
            started.WarningLines);
        Assert.Equal("", started.Get(Settings.EncryptKey));
    }

    [Theory]
    [InlineData("{\n// x\n}", "line 2, column 1: JSON does not allow comments")]
    [InlineData("{\"a\":1, # x\n}", "line 1, column 9: JSON does not allow comments")]
    [InlineData("{\"a\":1,\n}", "line 2, column 1: remove the comma before it")]
    [InlineData("{\"start_join\":[\"a\",]}", "line 1, column 20: remove the comma before it")]
    [InlineData("{\"a\":1\n \"b\":2}", "line 2, column 2: a comma is missing before it")]
    [InlineData("{'a':1}", "line 1, column 2: strings and keys need double quotes")]
    [InlineData("{\u201ca\u201d:1}", "line 1, column 2: this is a curly quote; JSON needs straight quotes")]
    [InlineData("{a:1}", "line 1, column 2: keys need double quotes")]
    [InlineData("{\"a\"=1}", "line 1, column 5: expected a colon after the key")]
    [InlineData("{\"a\":True}", "line 1, column 6: true, false and null must be lowercase; strings need double quotes")]
    [InlineData("{\"a\":lan}", "line 1, column 6: strings need double quotes")]
    [InlineData("{\"a\":007}", "line 1, column 7: numbers cannot have leading zeros")]
    [InlineData("{\"a\":\"C:\\serf\"}", "line 1, column 10: a backslash in a string must be doubled")]
    [InlineData("{\"a\":\"x\n}", "line 1, column 8: the closing quote is missing")]
    [InlineData("{\"a\":[1}", "line 1, column 8: this bracket does not match the opening one")]
    [InlineData("{\"a\":{}\n", "line 2, column 1: the file ends with an unclosed quote or bracket")]
    [InlineData("", "line 1, column 1: the file is empty")]
    [InlineData("node_name = x", "line 1, column 2: this is not JSON")]
    [InlineData("{\"a\":1;\"b\":2}", "line 1, column 7: separate settings with commas")]
    [InlineData("{\"a\":[\"b\":1]}", "line 1, column 10: key-value pairs belong in braces, not in a list")]
    [InlineData("{\"a\":30s}", "line 1, column 8: strings need double quotes")]
    [InlineData("{\"a\":127.0.0.1}", "line 1, column 11: strings need double quotes")]
    [InlineData("{\"a\":{{ name }}}", "line 1, column 7: this looks like an unfilled placeholder")]
    [InlineData("{\"a\":$(hostname)}", "line 1, column 6: this looks like an unfilled placeholder")]
    [InlineData("{\u00ab", "line 1, column 2: this is a curly quote; JSON needs straight quotes")]
    [InlineData("{\u200b\"a\":1}", "line 1, column 2: this is an invisible character, perhaps pasted from a web page")]
    [InlineData("{\u3000\"a\":1}", "line 1, column 2: JSON does not allow this whitespace character")]
    [InlineData("{\"a\":\"x\\ny\",\n\"b\":node}", "line 2, column 6: strings need double quotes")]
    [InlineData("{\r\n\"a\":1.}", "line 2, column 7: the number lacks a digit")]
    [InlineData("{\0}\0", "line 1, column 2: the file may be UTF-16 without a byte-order mark; save it as UTF-8")]
    [InlineData("\"a\": 1}", "line 1: the opening brace is missing")]
    [InlineData("[\"KEY\"]", "line 1: settings must be in braces; this looks like a keyring file")]
    public void A_slip_in_the_syntax_is_named_with_its_place(string json, string expected) =>
        Assert.Contains($" ({expected}", RefusalOf("-config-file", Save("c.json", json)), StringComparison.Ordinal);

    [Theory]
    [InlineData("{\n\"nodename\":\"x\"}", "line 2: \"nodename\" is unknown; did you mean \"node_name\"?")]
    [InlineData("{\"encrypt\":\"x\"}", "line 1: \"encrypt\" is unknown; did you mean \"encrypt_key\"?")]
    [InlineData("{\"retry-join\":[]}", "line 1: \"retry-join\" is unknown; did you mean \"retry_join\"?")]
    [InlineData("{\"leave_on_interrupt\":true}", "did you mean \"skip_leave_on_interrupt\"?")]
    [InlineData("{\"mdns\":{\"disable_ip4\":true}}", "did you mean \"disable_ipv4\"?")]
    [InlineData("{\"event_scripts\":[]}", "did you mean \"event_handlers\"?")]
    [InlineData("{\"port\":7946}", "did you mean \"bind\"?")]
    [InlineData("{\"zz\":1}", "line 1: \"zz\" is unknown")]
    [InlineData("{\n\"node_name\":1}", "got unconvertible type 'float64' (line 2; did you mean \"1\"?)")]
    [InlineData("{\"tags\":{\n\"a\":8080}}", "(line 2; did you mean \"8080\"?)")]
    [InlineData("{\"tags\":{\"a\":true}}", "(line 1; did you mean \"true\"?)")]
    [InlineData("{\"tags\":{\"a\":[]}}", "got unconvertible type '[]interface {}' (line 1)")]
    [InlineData("{\"protocol\":\"5\"}", "(line 1; did you mean 5?)")]
    [InlineData("{\"protocol\":\"new\"}", "got unconvertible type 'string' (line 1)")]
    [InlineData("{\"leave_on_terminate\":\"yes\"}", "(line 1; did you mean true?)")]
    [InlineData("{\"leave_on_terminate\":0}", "(line 1; did you mean false?)")]
    [InlineData("{\"mdns\":{\"disable_ipv4\":\"true\"}}", "(line 1; did you mean true?)")]
    [InlineData("{\"start_join\":\"10.0.0.1\"}", "(line 1; did you mean [\"10.0.0.1\"]?)")]
    [InlineData("{\"retry_interval\":30}", "(line 1; did you mean \"30s\"?)")]
    [InlineData("{\"rpc_auth\":12345}", "got unconvertible type 'float64' (line 1)")]
    [InlineData("{\"retry_interval\":\"3w\"}", "(line 1: 'retry_interval'; did you mean \"21d\"?)")]
    [InlineData("{\"reconnect_timeout\":\"x\"}", "(line 1: 'reconnect_timeout')")]
    public void A_wrong_key_or_value_is_named_with_its_place(string json, string expected) =>
        Assert.EndsWith(expected, RefusalOf("-config-file", Save("c.json", json)), StringComparison.Ordinal);

    [Theory]
    [InlineData("{\n\"profile\":\"LAN\"}", "See 'profile' on line 2 of '@'. Did you mean \"lan\"?")]
    [InlineData("{\"log_level\":\"warning\"}", "See 'log_level' on line 1 of '@'. Did you mean \"warn\"?")]
    [InlineData("{\"interface\":\"eth9\"}", "See 'interface' on line 1 of '@'")]
    [InlineData("{\"advertise\":\"127.0.0.0/8\"}", "See 'advertise' on line 1 of '@'")]
    [InlineData("{\"protocol\":9}", "See 'protocol' on line 1 of '@'")]
    [InlineData("{\"node_name\":\"a\\nb\"}", "See 'node_name' on line 1 of '@'")]
    [InlineData("{\"user_event_size_limit\":9999}", "See 'user_event_size_limit' on line 1 of '@'")]
    [InlineData("{\"leave_timeout\":\"-1s\"}", "See 'leave_timeout' on line 1 of '@'")]
    [InlineData("{\"keyring_file\":\"/nowhere\"}", "See 'keyring_file' on line 1 of '@'")]
    [InlineData("{\"snapshot_path\":\"/nowhere/keyring\"}", "See 'snapshot_path' on line 1 of '@'")]
    [InlineData("{\"encrypt_key\":\"x\"}",
        "See 'encrypt_key' on line 1 of '@'. Create a key with 'serf keygen'")]
    [InlineData("{\"rpc_addr\":\"/run/x\"}", "See 'rpc_addr' on line 1 of '@'. Did you mean \"unix:///run/x\"?")]
    [InlineData("{\"event_handlers\":[\n\"member-joined=x\"]}",
        "See 'event_handlers' on line 2 of '@'. Did you mean \"member-join\"?")]
    [InlineData("{\"event_handlers\":[\"A=1 x\"]}",
        "See 'event_handlers' on line 1 of '@'. Did you mean \"*=A=1 x\"?")]
    [InlineData("{\"encrypt_key_file\":\"@\"}", "See '@'. Create a key with 'serf keygen'")]
    public void A_value_that_is_refused_has_a_hint_at_its_place(string json, string expected)
    {
        string path = Save("c.json", json.Replace("@", PathOf("c.json"), StringComparison.Ordinal));

        Assert.Equal(
            expected.Replace("@", path, StringComparison.Ordinal), Refused("-config-file", path).Hint);
    }

    [Theory]
    [InlineData("-tags-file")]
    [InlineData("-keyring-file")]
    public void A_slip_in_another_file_has_a_hint_at_its_place(string flag)
    {
        string path = Save("file", "\n// x");

        Assert.Equal($"See '{path}', line 2, column 1: JSON does not allow comments", Refused(flag, path).Hint);
    }

    [Theory]
    [InlineData("-tags-file", "{\n\"a\":1}", "line 2: expected {\"role\": \"web\"}, with string values only")]
    [InlineData("-tags-file", "[]", "line 1: expected {\"role\": \"web\"}, with string values only")]
    [InlineData("-keyring-file", "{\"keys\":[]}", "line 1: expected [\"KEY\", \"KEY\"]")]
    public void A_file_of_another_form_has_a_hint_at_the_right_one(string flag, string json, string expected)
    {
        string path = Save("file", json);

        Assert.Equal($"See '{path}', {expected}", Refused(flag, path).Hint);
    }

    [Theory]
    [InlineData("x")]
    [InlineData("AAECAw==")]
    public void A_key_of_a_keyring_that_cannot_be_used_is_told_by_its_number(string key)
    {
        string path = Save("ring", $"[\"AAECAwQFBgcICQoLDA0ODw==\", \"{key}\"]");

        Assert.Equal($"See key 2 in '{path}'", Refused("-keyring-file", path).Hint);
    }

    [Fact]
    public void What_nobody_sees_around_a_secret_does_not_count()
    {
        const string Key = "T9jncgl9mbLus+baTTa7q7nPSUrXwbDi2dhbtqir37s=";
        string key = Save("key", $"\u200b{Key}\u00a0\ufeff\r\n\u001a");
        string token = Save("token", "a b\0\0");

        AgentOptions options = Check("-encrypt-file", key, "-rpc-auth-file", token);

        Assert.Equal((Key, "a b"), (options.Get(Settings.EncryptKey), options.Get(Settings.RpcAuth)));
    }

    [Fact]
    public void What_editors_and_systems_leave_in_a_folder_is_no_configuration()
    {
        Save("a.json", "{\"node_name\":\"x\"}\n\u001a");
        Save("a.json~", "old");
        Save(".a.json.swp", "b0VIM");
        File.WriteAllBytes(PathOf("._a.json"), [0, 5, 22, 7, 0, 2, 0, 0]);
        File.CreateSymbolicLink(PathOf(".#a.json"), "me@host.1234:5678");

        AgentOptions options = Check("-config-dir", _folder);

        Assert.Equal("x", options.Get(Settings.NodeName));
        Assert.Empty(options.Warnings);
    }

    [Fact]
    public void A_link_that_leads_nowhere_is_an_error()
    {
        File.CreateSymbolicLink(PathOf("a.json"), "nowhere");

        Assert.Contains("no such file or directory", RefusalOf("-config-dir", _folder), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("serf.conf")]
    [InlineData("serf.JSON")]
    [InlineData("serf.json.txt")]
    public void A_folder_whose_settings_have_another_ending_is_warned_of(string name)
    {
        Save(name, "{\"encrypt_key\":\"x\"}");
        string expected = $"Warning: '{_folder}': '{name}' is skipped: its name does not end in \".json\"";

        Assert.Equal([expected], Start("-config-dir", _folder).WarningLines);
        Assert.Equal([expected], Check("-config-dir", _folder).WarningLines);
    }

    [Fact]
    public void Only_a_check_mentions_a_folder_without_settings()
    {
        Save("deploy.sh", "");
        Save("serf.json.example", "{}");
        Directory.CreateDirectory(PathOf("folder.json"));

        Assert.Empty(Start("-config-dir", _folder).Warnings);
        Assert.Equal(
            [$"Warning: '{_folder}': no file name ends in \".json\""],
            Check("-config-dir", _folder).WarningLines);
    }

    [Fact]
    public void The_hints_for_retry_and_for_a_store_that_is_false_can_be_followed()
    {
        Assert.Equal("Did you mean \"retries:3\"?", Refused("-event-handler=user:a,retry:3=cat").Hint);
        Assert.Contains(
            "did you mean \"off\"?",
            RefusalOf("-config-file", Save("c.json", "{\"event_store\": false}")),
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_value_of_a_flag_is_not_looked_for_in_a_file()
    {
        string path = Save("c.json", "{\"profile\":\"wan\"}");

        Assert.Equal("Did you mean \"lan\"?", Refused("-config-file", path, "-profile=LAN").Hint);
        Assert.Null(Refused("-config-file", path, "-profile=moon").Hint);
        Assert.Equal("See -retry-interval. Did you mean \"10s\"?", Refused("-retry-interval=10").Hint);
    }

    [Fact]
    public void Keys_that_are_given_twice_are_warned_of_by_a_check_and_by_a_start()
    {
        string path = Save(
            "c.json", "{\"event_handlers\":[\"a\"],\n\"event_handlers\":[\"b\"],\n\"tags\":{\"x\":\"1\",\n\"x\":\"2\"}}");
        string[] expected =
        [
            $"Warning: '{path}': 'event_handlers' is set twice, on lines 1 and 2: the last value is used",
            $"Warning: '{path}': 'tags.x' is set twice, on lines 3 and 4: the last value is used",
        ];

        Assert.Equal(expected, Start("-config-file", path).WarningLines);
        Assert.Equal(expected, Check("-config-file", path).WarningLines);
    }

    private static AgentOptions Check(params string[] flags) =>
        AgentSetup.Check(Arguments.Of(["-check", "-bind=127.0.0.1", .. flags]), _machine);

    private static AgentOptions Start(params string[] flags) => AgentOptions.Load(Arguments.Of(flags), _machine);

    private static string RefusalOf(params string[] flags) => Refused(flags).Message;

    private static SerfException Refused(params string[] flags) =>
        Assert.Throws<SerfException>(() => Check(flags));

    private sealed class SilentLog : ILog
    {
        public void Write(LogLevel level, string text)
        {
        }
    }

    private string PathOf(string name) => Path.Combine(_folder, name);

    private string Save(string name, string text, string? encodingName = null)
    {
        Encoding? encoding = encodingName is null ? null : Encoding.GetEncoding(encodingName);
        byte[] bytes = encoding is null
            ? Encoding.UTF8.GetBytes(text)
            : [.. encoding.GetPreamble(), .. encoding.GetBytes(text)];
        File.WriteAllBytes(PathOf(name), bytes);
        File.SetUnixFileMode(PathOf(name), UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return PathOf(name);
    }
}
