using System;
using System.IO;
using System.Linq;
using System.Text.Json;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary>How `init` and `join` set `run_signers`, and how an agent shows them.</summary>
public sealed class SignerTests : InviteTest
{
    [Fact]
    public void A_new_node_gets_the_current_signers_of_its_inviter_unless_it_declines()
    {
        Machine web1 = Blank("web1");
        (Machine web2, Machine web3, Machine web4) = (Blank("web2"), Blank("web3"), Blank("web4"));
        Succeed(web1.Init($"-signer={Write("anna.pub", Key(1))}", $"-signer=anna:{Key(2)}", $"-signer=../b b:{Key(3)}"));
        string token = web1.Start().Invite("-uses=3");

        string output = Succeed(web2.Join(token));
        Assert.Contains("can run any command on this node", output, StringComparison.Ordinal);
        Assert.Contains($"  anna:{Key(2)} (from the inviting node)\n", output, StringComparison.Ordinal);
        Assert.Equal([$"../b b {Key(3)}", $"anna {Key(1)}, {Key(2)}"], SignersOf(web2.Start()));

        File.Delete(Path.Combine(web1.Folder, "run-signer-anna.json"));
        web1.Run("reload");
        Succeed(web3.Join(token));
        Assert.Equal([$"../b b {Key(3)}"], SignersOf(web3.Start()));

        Assert.DoesNotContain("b b", Succeed(web4.Join(token, "-no-signers", $"-signer=cleo:{Key(4)}")), StringComparison.Ordinal);
        Assert.Equal([$"cleo {Key(4)}"], SignersOf(web4.Start()));
    }

    [Theory]
    [InlineData(256, 256, "these people")]
    [InlineData(257, 0, "has 257 run_signers")]
    public void A_join_says_if_it_has_taken_nobody_over(int count, int takenCount, string expected)
    {
        Machine web1 = First();
        Machine web2 = Blank("web2");
        string[] entries = [.. Enumerable.Range(0, count).Select(number => $"{new string('a', 64)}:{Key(number)}")];
        Write("web1/people.json", JsonSerializer.Serialize(new { run_signers = entries }));
        web1.Run("reload");

        Assert.Contains(expected, Succeed(web2.Join(web1.Invite())), StringComparison.Ordinal);

        JsonNode settings = JsonNode.Parse(web2.Run("agent", "-check", $"-config-dir={web2.Folder}"))!;
        Assert.Equal(entries[..takenCount], settings["run_signers"].Deserialize<string[]>());
    }

    [Fact]
    public void Existing_signers_are_kept_and_named()
    {
        Machine web1 = Blank("web1");
        Directory.CreateDirectory(web1.Folder);
        Write("web1/run-signer-anna.json", $$"""{ "run_signers": ["anna:{{Key(1)}}"] }""");

        string output = Succeed(web1.Init($"-signer=anna:{Key(1)}", $"-signer=anna:{Key(2)}"));

        Assert.Contains($"anna:{Key(1)} ('run_signers' on line 2 of", output, StringComparison.Ordinal);
        Assert.Equal([$"anna {Key(1)}, {Key(2)}"], SignersOf(web1.Start()));
    }

    [Fact]
    public void One_signer_is_removed_unless_a_file_of_the_operator_lists_them()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init($"-signer=anna:{Key(1)}", $"-signer=bob:{Key(2)}", $"-signer=bob:{Key(3)}", $"-signer=cleo:{Key(4)}"));
        Write("web1/serf.json", $$"""{ "signers": { "deploy": ["cleo:{{Key(4)}}"] } }""");
        web1.Start();

        Fail(web1.Init("-remove-signer=cleo"), "serf.json", "Nothing was changed");
        Succeed(web1.Init("-remove-signer=anna", "-remove-signer=bob", $"-signer=bob:{Key(3)}"));

        Assert.Equal([$"bob {Key(3)}", $"cleo {Key(4)}"], SignersOf(web1));
        Succeed(web1.Init("-remove-signer=anna"));
    }

    [Fact]
    public void A_wrong_key_changes_nothing()
    {
        Machine web1 = First();
        Machine web2 = Blank("web2");
        string token = web1.Invite();
        web1.Run("keygen", "-sign", PathOf("anna.key"));

        Fail(web2.Init($"-signer={PathOf("anna.key")}"), "this is a private key");
        Fail(web2.Join(token, $"-signer=anna:{web1.Keys[0]}"), "is a gossip key");

        web2.AssertUntouched();
        Succeed(web2.Join(token));
    }

    [Fact]
    public void The_log_the_statistics_and_the_metrics_follow_a_reload()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init($"-signer=anna:{Key(1)}"));
        Write("web1/http.json", $$"""{ "http_addr": "{{HttpPort.Flag(web1.Address).Split('=')[1]}}" }""");
        web1.Start().Process.WaitForOutput($"[INFO] agent: Signers of commands: anna:{Key(1)}\n");
        using HttpPort port = new(web1.Address);
        Assert.Contains($"serf_run_signer_info{{signer=\"anna\",key=\"{Key(1)}\"}} 1", port.Get("/metrics").Body.Split('\n'));

        File.Delete(Path.Combine(web1.Folder, "run-signer-anna.json"));
        web1.Run("reload");

        web1.Process.WaitForOutput("[INFO] agent: Signers of commands: nobody\n");
        Assert.Empty(SignersOf(web1));
        Eventually.True("the metrics", Patience, () => port.Get("/metrics").Body.Split('\n').Contains("serf_run_signers 0"));
    }

    [Fact]
    public void A_reload_cannot_add_signers_to_an_agent_that_started_without_an_event_store()
    {
        string file = Write("c.json", """{ "event_store": "off" }""");
        Agent agent = Keep(new Agent(Binaries.Ours, "n1", NextAddress(), [$"-config-file={file}"])).Started();
        Write("c.json", $$"""{ "run_signers": ["anna:{{Key(1)}}"], "event_store": "{{PathOf("events")}}" }""");

        Fail(agent.Cli("reload"), "run_signers needs an event store; set one and restart");
    }

    private static string Key(int number) => Convert.ToBase64String([.. BitConverter.GetBytes(number), .. new byte[28]]);

    private static string[] SignersOf(Machine machine) =>
        JsonNode.Parse(machine.Run("info", "-format=json"))!["run_signers"] is JsonObject people
            ? [.. people.Select(person => $"{person.Key} {person.Value}")]
            : [];
}
