using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Security.Cryptography;
using System.Threading.Tasks;
using Serf.Library.Tests.Client;
using Serf.Library.Tests.Hosting;
using Serf.Native;
using Serf.Native.Node;
using Xunit;

namespace Serf.Library.Tests.Embedded;

public sealed class KeyTests
{
    private const string Old = "AQEBAQEBAQEBAQEBAQEBAQ==";
    private const string New = "AgICAgICAgICAgICAgICAg==";
    private const string Other = "AwMDAwMDAwMDAwMDAwMDAw==";

    // The file of version 1, with the hash of the old key.
    private static readonly string _history =
        $"serf-key-history 1\n{Convert.ToHexStringLower(SHA256.HashData(Convert.FromBase64String(Old)))}\n";

    [Theory]
    [InlineData(New + "," + Old)]
    [InlineData(Old + ", " + New + "," + Other)]
    [InlineData("[\n  \"" + Old + "\",\n  \"" + New + "\"\n]\n")]
    public async Task A_node_joins_with_whichever_of_its_keys_the_cluster_has(string keys)
    {
        await using NodeFixture nodes = new();
        ISerfCluster seed = await nodes.StartAsync(Options("seed", New));
        ISerfCluster node = await nodes.StartAsync(Options("app", keys));
        IEventSubscription events = await seed.SubscribeAsync("e");

        Assert.Equal(1, await nodes.RunAsync(node.JoinAsync([NodeFixture.AddressOf(seed)])));

        await node.PublishAsync("e", "readable");
        Assert.Equal("readable", (await nodes.RunAsync(events.FirstAsync(static one => !one.IsGap))).Text);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_removed_key_is_given_up_although_the_node_itself_or_its_twin_accepts_it(bool hasTwin)
    {
        await using NodeFixture nodes = new();
        ISerfCluster seed = await nodes.StartAsync(Options("seed", New));
        IEventSubscription events = await seed.SubscribeAsync("e");
        SerfNodeOptions options = Options("app", Old + "," + New);
        options.Bind = options.Bind.Replace(":0", $":{Random.Shared.Next(10_000, 30_000)}", StringComparison.Ordinal);
        options.Join.Add(
            hasTwin ? NodeFixture.AddressOf(await nodes.StartAsync(Options("twin", Old + "," + New))) : options.Bind);
        options.Join.Add(NodeFixture.AddressOf(seed));

        ISerfCluster node = await nodes.StartAsync(options);

        await TestHost.UntilAsync(() => node.Members.TryGet("seed", out _), "the seed");
        await node.PublishAsync("e", "readable");
        Assert.Equal("readable", (await nodes.RunAsync(events.FirstAsync(static one => !one.IsGap))).Text);
    }

    // The node has saved the old key, and has no address to join.
    [Theory]
    [InlineData(New + "," + Old, Old)]
    [InlineData(New + "," + Old, New)]
    [InlineData(New, Old)]
    public async Task A_node_rejoins_its_last_peer_with_whichever_key_that_has(string configured, string clusterKey)
    {
        await using NodeFixture nodes = new();
        ISerfCluster seed = await nodes.StartAsync(Options("seed", clusterKey));
        string folder = Directory.CreateDirectory(nodes.FolderOf("app")).FullName;
        await File.WriteAllTextAsync(folder + "/keyring", $"[\"{Old}\"]");
        await File.WriteAllTextAsync(folder + "/key-history", _history);
        await File.WriteAllTextAsync(folder + "/snapshot", $"alive: seed {NodeFixture.AddressOf(seed)}\n");
        SerfNodeOptions options = Options("app", configured);
        options.DataDirectory = folder;

        ISerfCluster node = await nodes.StartAsync(options);

        await TestHost.UntilAsync(() => node.State == ClusterState.Joined, "the join");
        Assert.True(node.Members.TryGet("seed", out _));
    }

    [Fact]
    public async Task A_node_without_a_directory_follows_a_rotation_and_is_listed()
    {
        using AgentProcess agent = new(AgentProcess.Ours, "agent");
        await using NodeFixture nodes = new();
        string keyring = agent.Folder + "/keyring";
        await File.WriteAllTextAsync(keyring, $"[\"{Old}\"]");
        await agent.StartAsync("-keyring-file=" + keyring);
        ISerfCluster node = await nodes.StartAsync(Options("app", Old));
        await agent.JoinAsync(NodeFixture.AddressOf(node));

        Assert.Contains("before their next start: app (embedded", await agent.SucceedAsync("keys", "-rotate"));

        string keys = await agent.SucceedAsync("keys", "-list");
        Assert.Contains("[2/2]", keys);
        Assert.DoesNotContain(Old, keys);
        ISerfCluster next = await nodes.StartAsync(Options("next", await File.ReadAllTextAsync(keyring)));
        Assert.Equal(1, await nodes.RunAsync(next.JoinAsync([agent.GossipAddress])));
    }

    // The saved keyring has replaced the old key. Release 1.18 wrote no history.
    [Theory]
    [InlineData(true, Other, Other, true)]
    [InlineData(true, Other, New, true)]
    [InlineData(true, Old, Old, false)]
    [InlineData(false, Old, Old, false)]
    [InlineData(false, Old, New, true)]
    public async Task Only_a_configured_key_that_the_node_has_never_had_is_tried(
        bool hasHistory, string configured, string clusterKey, bool joins)
    {
        await using NodeFixture nodes = new();
        ISerfCluster seed = await nodes.StartAsync(Options("seed", clusterKey));
        string folder = Directory.CreateDirectory(nodes.FolderOf("app")).FullName;
        await File.WriteAllTextAsync(folder + "/keyring", $"[\"{New}\"]");
        if (hasHistory)
        {
            await File.WriteAllTextAsync(folder + "/key-history", _history);
        }

        for (int start = 0; start < 2; start++)
        {
            File.Delete(folder + "/snapshot");
            SerfNodeOptions options = Options("app" + start, configured);
            options.DataDirectory = folder;
            ISerfCluster node = await nodes.StartAsync(options);
            Exception? error = await Record.ExceptionAsync(
                () => nodes.RunAsync(node.JoinAsync([NodeFixture.AddressOf(seed)])));

            Assert.Equal(joins ? null : ClusterError.JoinFailed, (error as ClusterException)?.Error);
            await nodes.RunAsync(node.DisposeAsync());
        }
    }

    [Fact]
    public async Task A_damaged_history_brings_no_key_back_and_one_of_a_later_version_stops_the_start()
    {
        await using NodeFixture nodes = new();
        ISerfCluster seed = await nodes.StartAsync(Options("seed", Old));
        ConcurrentQueue<string> log = [];
        SerfNodeOptions options = Options("app", Old).LogTo(log.Enqueue);
        options.DataDirectory = Directory.CreateDirectory(nodes.FolderOf("app")).FullName;
        string history = options.DataDirectory + "/key-history";
        await File.WriteAllTextAsync(options.DataDirectory + "/keyring", $"[\"{New}\"]");
        await File.WriteAllTextAsync(history, "serf-key-history 2\n");

        ClusterException refusal = await Assert.ThrowsAsync<ClusterException>(() => SerfCluster.StartAsync(options));
        Assert.Equal(ClusterError.StorageFailed, refusal.Error);
        Assert.Contains(history + " is from a later release", refusal.Message);

        await File.WriteAllTextAsync(history, _history[..^9]);
        ISerfCluster node = await nodes.StartAsync(options);
        await Assert.ThrowsAsync<ClusterException>(() => nodes.RunAsync(node.JoinAsync([NodeFixture.AddressOf(seed)])));
        await nodes.UntilAsync(() => log.Any(line => line.Contains(history + " is damaged")), "the report");
        Assert.Equal(_history[..^9], await File.ReadAllTextAsync(history));
    }

    [Theory]
    [InlineData("\uFEFF" + Old + "\u200B,\r\n" + New + "\u001A")]
    [InlineData("\uFEFF[\r\n  \"" + Old + "\",\r\n  \"" + New + "\"\r\n]\r\n")]
    public void Invisible_characters_around_keys_are_ignored_as_in_the_agent(string keys) =>
        Assert.Equal([Old, New], new NodeSettings(Options("a", keys)).Keys.ConvertAll(Convert.ToBase64String));

    [Theory]
    [InlineData(Old + ",", "Key 2 of EncryptionKey has 0 bytes")]
    [InlineData(Old + ",?", "Key 2 of EncryptionKey is not Base64")]
    [InlineData("[]", "EncryptionKey has 0 bytes")]
    public async Task A_bad_list_is_refused_without_showing_it(string keys, string message)
    {
        Exception error = await Assert.ThrowsAsync<ArgumentException>(() => SerfCluster.StartAsync(Options("a", keys)));

        Assert.Contains(message, error.Message);
        Assert.DoesNotContain(Old, error.ToString());
    }

    [Fact]
    public async Task An_invite_token_is_refused_without_showing_it()
    {
        string secret = new('x', 100), token = "serf1:" + secret;
        await using NodeFixture nodes = new();
        ISerfCluster node = await nodes.StartAsync(NodeFixture.Options("app"));
        Func<Task>[] calls =
        [
            () => SerfCluster.StartAsync(new() { Join = { "10.0.0.1," + token } }),
            () => SerfCluster.StartAsync(new() { EncryptionKey = token }),
            () => SerfCluster.StartAsync(new() { Bind = token }),
            () => SerfCluster.StartAsync(new() { Advertise = token }),
            () => SerfCluster.StartAsync(new() { Bind = "127.0.0.1:0", Name = token }),
            () => SerfCluster.StartAsync(new() { Bind = "127.0.0.1:0", Label = token }),
            () => SerfCluster.StartAsync(new() { Bind = "127.0.0.1:0", DataDirectory = nodes.FolderOf(token) }),
            () => SerfCluster.StartAsync(new() { Bind = "127.0.0.1:0", Tags = { ["role"] = token } }),
            async () => await node.UpdateTagsAsync(new Dictionary<string, string?> { [token] = "" }),
            async () => await node.JoinAsync([token]),
        ];

        foreach (Func<Task> call in calls)
        {
            string error = (await Assert.ThrowsAsync<ArgumentException>(call)).ToString();
            Assert.Contains("token from 'serf invite'", error);
            Assert.DoesNotContain(secret, error);
        }
    }

    [Theory]
    [InlineData("Profile")]
    [InlineData("JoinTimeout")]
    [InlineData("AllowUnencrypted")]
    [InlineData("EventSizeLimit")]
    [InlineData("WithdrawalDelay")]
    [InlineData("UseServiceHostName")]
    public async Task A_secret_in_a_setting_that_is_no_text_is_not_shown(string setting)
    {
        foreach (string secret in (string[])["serf1:" + new string('x', 100), Old])
        {
            Exception error = await Assert.ThrowsAsync<InvalidOperationException>(
                () => TestHost.StartAsync("app", null, $"{setting}={secret}"));

            Assert.Contains(setting, error.Message);
            Assert.DoesNotContain(secret[6..], error.ToString());
        }
    }

    private static SerfNodeOptions Options(string name, string keys)
    {
        SerfNodeOptions options = NodeFixture.Options(name);
        options.EncryptionKey = keys;
        return options;
    }
}
