using System;
using System.Collections.Generic;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Keys;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Configuration;

public sealed class MissingKeyTests : IDisposable
{
    private const string Key = "-encrypt=AAECAwQFBgcICQoLDA0ODw==";

    private readonly string _folder = Directory.CreateTempSubdirectory("serf-key-").FullName;
    private readonly Dictionary<string, string> _variables = [];
    private string _address = "10.0.0.5";

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("203.0.113.7", "-node=a", "-bind=203.0.113.7")]
    [InlineData("203.0.113.7", "-bind=0.0.0.0:7000", "-bind=203.0.113.7")]
    [InlineData("2001:db8::7", "-bind=[::]", "-bind=[2001:db8::7]")]
    public void A_public_address_needs_a_key_or_to_be_named(string address, string flag, string advice)
    {
        _address = address;

        Assert.EndsWith(advice, RefusalOf(flag), StringComparison.Ordinal);
        Assert.All(
            [advice, Key, "-iface=eth0", "-advertise=203.0.113.8"], (string way) => Assert.Null(RefusalOf(flag, way)));
    }

    [Fact]
    public void A_private_address_needs_neither() => Assert.Null(RefusalOf());

    [Theory]
    [InlineData("SERF_ENCRYPT_KEY", "")]
    [InlineData("SERF_AGENT_ENCRYPT_KEY", "\"\"")]
    [InlineData("SERF_AGENT_KEYRING_FILE", "")]
    public void An_empty_variable_is_refused_unless_there_is_another_key(string name, string value)
    {
        _variables[name] = value;

        Assert.StartsWith($"Error: {name} is set but empty", RefusalOf("-bind=10.0.0.5"), StringComparison.Ordinal);
        Assert.Null(RefusalOf(Key));
    }

    [Theory]
    [InlineData("b.json", "{\"tags\": {}},\n\"encrypt_key\": \"secret\"}", "the settings end on line 1")]
    [InlineData("b.json", "{\"encrypt_key\": \"secret\",\n\"encrypt_key\": \"\"}", "is replaced on line 2")]
    [InlineData("b.json.dpkg-old", "{\"Encrypt_Key\":\"secret\"}", "does not end in")]
    [InlineData("b.yaml", "keyring_file: /secret", "does not end in")]
    [InlineData("b.hcl", "encrypt_key = \"secret\"", "does not end in")]
    public void A_key_that_is_skipped_is_refused_unless_there_is_another(string name, string text, string reason)
    {
        File.WriteAllText($"{_folder}/a.json", "{}");
        File.WriteAllText($"{_folder}/{name}", text);

        string? refusal = RefusalOf("-bind=10.0.0.5");

        Assert.Contains($"'{_folder}/{name}'", refusal, StringComparison.Ordinal);
        Assert.Contains(reason, refusal, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", refusal, StringComparison.Ordinal);
        Assert.Null(RefusalOf(Key));
    }

    [Theory]
    [InlineData("a.json.bak", "{\"encrypt_key\": \"secret\"}")]
    [InlineData("b.json", "{}\n// \"encrypt_key\": \"secret\"")]
    [InlineData("b.conf", "{\"encrypt_key\": \"\", \"keyring_file\": null}")]
    [InlineData("rotate.sh", "#!/bin/sh\nencrypt_key=$1")]
    [InlineData("README", "Set encrypt_key before you start.")]
    public void Backups_comments_and_scripts_are_no_skipped_keys(string name, string text)
    {
        File.WriteAllText($"{_folder}/a.json", "{}");
        File.WriteAllText($"{_folder}/{name}", text);

        Assert.Null(RefusalOf());
    }

    private string? RefusalOf(params string[] flags)
    {
        Assert.True(NodeAddress.TryParseIp(_address, 0, out NodeAddress address));
        AgentMachine machine = new(() => "host1", _ => true)
        {
            Variable = _variables.GetValueOrDefault,
            DefaultAddress = () => address,
        };
        AgentOptions options = AgentOptions.Load(Arguments.Of([$"-config-dir={_folder}", .. flags]), machine);
        return Record.Exception(() => MissingKey.Refuse(options, machine)) is { } refusal
            ? Assert.IsType<SerfException>(refusal).Message
            : null;
    }
}
