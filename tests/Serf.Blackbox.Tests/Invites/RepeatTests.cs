using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Threading;
using System.Threading.Tasks;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary>`init` and `join` on a node that is set up.</summary>
public sealed class RepeatTests : InviteTest
{
    [Fact]
    public void The_same_commands_change_no_file_and_use_no_token()
    {
        (Machine web1, Machine web2) = (Blank("web1"), Blank("web2"));
        string[] flags = ["-tag=role=web", "-event-handler=user:deploy=true"];
        Succeed(web1.Init(flags));
        string used = web1.Start().Invite();
        Succeed(web2.Join(used, flags));
        web2.Start().AwaitAlive(2);
        string before = FilesOf(web1) + FilesOf(web2);
        string fresh = web1.Invite();
        string expired = web1.Invite("-expires=1s");
        Eventually.True("it expires", Patience, () => web1.Invite("-list").Contains("expired", StringComparison.Ordinal));

        Assert.Contains("The agent is running.", Succeed(web1.Init(flags)), StringComparison.Ordinal);
        Assert.All(
            [used, fresh, expired],
            token => Assert.StartsWith("Already admitted", Succeed(web2.Join(token, flags)), StringComparison.Ordinal));
        Add("web3", web1, fresh);
        web1.Kill();
        CliResult unasked = web2.Join(used, flags);

        Succeed(unasked);
        Assert.Contains("untested", unasked.Error, StringComparison.Ordinal);
        Assert.Equal(before, FilesOf(web1) + FilesOf(web2));
    }

    [Fact]
    public void Given_options_replace_their_earlier_values_and_the_rest_stays()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init("-tag=role=web", "-tag=typo=1", "-event-handler=user:deploy=echo first"));
        JsonNode file = JsonNode.Parse(File.ReadAllText(web1.Configuration))!;
        file["mdns"] = new JsonObject { ["disable_ipv6"] = true };
        File.WriteAllText(web1.Configuration, file.ToJsonString());
        string[] keys = web1.Start().Keys;
        string signer = "anna:" + Convert.ToBase64String(new byte[32]);

        string output = Succeed(web1.Init("-tag=", "-tag=role=db", $"-signer={signer}"));

        Assert.DoesNotContain("restart", output, StringComparison.Ordinal);
        Assert.EndsWith("alive  role=db\n", web1.Run("members"), StringComparison.Ordinal);
        Assert.Contains("first", web1.Run("event", "-wait", "deploy"), StringComparison.Ordinal);
        web1.Process.WaitForOutput("Signers of commands: anna");
        Assert.True((bool)SettingsOf(web1)["mdns"]!["disable_ipv6"]!);
        Assert.Equal(keys, web1.Keys);

        Succeed(web1.Init("-event-handler=", "-event-handler=user:deploy=echo second"));
        Assert.Equal(["user:deploy=echo second"], SettingsOf(web1)["event_handlers"].Deserialize<string[]>()!);
    }

    [Fact]
    public void One_handler_is_added_or_removed_and_each_removal_is_named()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init("-event-handler=user:deploy=true", "-add-handler=query:load=uptime", "-tag=role=web"));
        Write("web1/serf.json", """{ "event_handlers": ["user:own=true"] }""");

        Assert.All([1, 2], _ => Succeed(web1.Init("-remove-handler=query:load", "-add-handler=query:load=w")));
        Fail(web1.Init("-remove-handler=user:own"), "serf.json", "Nothing was changed");
        Assert.Contains("no handler", web1.Init("-remove-handler=user:dep").Error, StringComparison.Ordinal);
        Fail(web1.Init("-add-handler=user:backup"), "has no command", "Nothing was changed");
        Succeed(web1.Init("-add-handler=user:start,user:stop=true"));
        Fail(web1.Init("-remove-handler=user:stop"), "only a part of the filter", "Nothing was changed");
        Succeed(web1.Init("-remove-handler=user:start,user:stop"));

        Assert.Equal(["user:deploy=true", "query:load=w", "user:own=true"], SettingsOf(web1)["event_handlers"].Deserialize<string[]>()!);
        Fail(web1.Init("-tag=zone=a", "-tag="), "omits some", "Nothing was changed");
        CliResult replaced = web1.Init("-event-handler=", "-event-handler=query:load=w", "-tag=", "-tag=zone=a");
        Assert.Contains(
            "Removed the handler \"user:deploy=true\".\nRemoved the tag \"role\".\n", Succeed(replaced), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{}", true)]
    [InlineData("""{ "returns_after_stop": false }""", false)]
    [InlineData("""{ "ephemeral": true }""", false)]
    public void A_node_of_an_earlier_release_gets_a_lifetime_unless_its_operator_has_chosen(string own, bool isLasting)
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init());
        Succeed(CliResult.Of("sed", "-i", "/returns_after_stop/d", web1.Configuration));
        Write("web1/serf.json", own);

        Succeed(web1.Init());

        Assert.Equal(isLasting, (bool)SettingsOf(web1)["returns_after_stop"]!);
    }

    [Fact]
    public void An_option_that_needs_a_restart_says_so_and_an_empty_one_is_removed()
    {
        Machine web1 = First();
        string address = $"{web1.Address}:7374";

        Assert.Contains($"'kill {web1.Process.Id}'", Succeed(web1.Init($"-http-addr={address}")), StringComparison.Ordinal);
        Assert.Equal(address, (string?)SettingsOf(web1)["http_addr"]);

        Succeed(web1.Init("-http-addr="));
        Assert.Equal("", (string?)SettingsOf(web1)["http_addr"]);
    }

    [Theory]
    [InlineData("-event-handler=nonsense=true", "nonsense")]
    [InlineData("-iface=missing0", "no such network interface")]
    [InlineData("-advertise=127.0.0.9", "serf.json")]
    public void An_option_that_cannot_work_changes_nothing(string flag, string expected)
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init());
        Write("web1/serf.json", """{ "advertise": "127.0.0.8" }""");
        string before = FilesOf(web1);

        Fail(web1.Init(flag, "-tag=role=db"), expected);

        Assert.Equal(before, FilesOf(web1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_a_valid_token_lets_a_node_with_an_old_or_lost_key_back_in(bool isLost)
    {
        Machine web1 = First();
        string used = web1.Invite();
        Machine web2 = Add("web2", web1, used);
        web2.Process.Send(Signal.Terminate);
        web2.Process.WaitForExit(Patience);
        web1.Run("keys", "-rotate", "-force");
        if (isLost)
        {
            File.Delete(web2.Keyring);
            Fail(web2.Init(), "serf join TOKEN");
        }

        // The first refusal leaves join.key, as an interrupted join does.
        Assert.All([1, 2], _ => Fail(web2.Join(used), "does not work", "was used by web2"));
        Succeed(web2.Join(web1.Invite()));

        Assert.Equal(web1.Keys, web2.Keys);
        web2.Start().AwaitAlive(2);
    }

    [Fact]
    public void The_token_of_another_cluster_names_the_way_and_stays_valid()
    {
        Machine web1 = First();
        Machine other = Blank("other");
        Succeed(other.Init());
        string[] keys = other.Keys;
        string token = web1.Invite();

        Fail(other.Join(token, "-tag=role=db"), "serf reset");

        Assert.Equal(keys, other.Keys);
        Assert.DoesNotContain("role", File.ReadAllText(other.Configuration), StringComparison.Ordinal);
        other.Reset();
        Succeed(other.Join(token));
        other.Start().AwaitAlive(2);
    }

    [Fact]
    public void A_retired_node_is_not_brought_back_by_provisioning()
    {
        Machine web1 = First();
        string token = web1.Invite();
        Machine web2 = Add("web2", web1, token);
        web2.Run("leave");

        Fail(web2.Join(token), "has retired this node", "serf reset");
        Fail(web2.Init(), "has retired this node", "serf reset");
    }

    [Fact]
    public void A_change_that_the_running_agent_lacks_is_named_again()
    {
        Machine web1 = First();

        Assert.All([1, 2], _ => Assert.Contains(
            "needs a restart", Succeed(web1.Init($"-bind={web1.Address}:7950")), StringComparison.Ordinal));
    }

    [Fact]
    public void A_moved_keyring_is_renewed_and_removed_where_it_is()
    {
        Machine web1 = First();
        Machine web2 = Add("web2", web1);
        web2.Process.Send(Signal.Terminate);
        web2.Process.WaitForExit(Patience);
        string moved = PathOf("moved-keyring");
        File.Move(web2.Keyring, moved);
        JsonNode file = JsonNode.Parse(File.ReadAllText(web2.Configuration))!;
        file["keyring_file"] = moved;
        File.WriteAllText(web2.Configuration, file.ToJsonString());
        Succeed(web2.Init());
        web1.Run("keys", "-rotate", "-force");

        Assert.Contains(moved, Succeed(web2.Join(web1.Invite())), StringComparison.Ordinal);
        web2.Start().AwaitAlive(2);
        web2.Reset();

        Assert.Empty(Directory.GetFiles(Folder, "moved-keyring*"));
    }

    [Fact]
    public void A_given_timeout_also_applies_to_a_known_inviter()
    {
        Machine web1 = First();
        string token = web1.Invite();
        Machine web2 = Add("web2", web1, token);
        web1.Kill();
        TimeSpan timeout = TimeSpan.FromSeconds(8);
        Stopwatch watch = Stopwatch.StartNew();

        Assert.Contains("untested", web2.Join(token, $"-timeout={timeout.Seconds + 1}s").Error, StringComparison.Ordinal);

        Assert.True(watch.Elapsed > timeout);
    }

    [Fact]
    public async Task An_advertised_address_behind_a_slow_link_is_accepted()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init());
        Write("web1/serf.json", """{ "profile": "wan" }""");
        Machine web2 = Add("web2", web1.Start());
        web2.AwaitAlive(2);
        using UdpClient link = new(new IPEndPoint(IPAddress.Parse(NextAddress()), 0));
        CancellationToken cancel = TestContext.Current.CancellationToken;

        Task<CliResult> init = Task.Run(() => web2.Init($"-advertise={link.Client.LocalEndPoint}"), cancel);
        UdpReceiveResult ping = await link.ReceiveAsync(cancel).AsTask().WaitAsync(Patience, cancel);
        await Task.Delay(TimeSpan.FromSeconds(1.7), cancel);
        do
        {
            await link.SendAsync(ping.Buffer, IPEndPoint.Parse(web2.Gossip), cancel);
        }
        while (link.Available > 0 && (ping = await link.ReceiveAsync(cancel)).Buffer.Length > 0);

        Succeed(await init);
    }

    private static JsonNode SettingsOf(Machine machine) =>
        JsonNode.Parse(machine.Run("agent", "-check", $"-config-dir={machine.Folder}"))!;

    private static string FilesOf(Machine machine) => string.Concat(Directory.GetFiles(machine.Folder)
        .Where(path => path == machine.Keyring || path.Contains(".json", StringComparison.Ordinal))
        .Order(StringComparer.Ordinal)
        .Select(path => path + File.ReadAllText(path)));
}
