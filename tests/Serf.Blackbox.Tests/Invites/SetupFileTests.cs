using System;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary>What `init` and `join` write, and what they leave alone.</summary>
public sealed class SetupFileTests : InviteTest
{
    private const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    [Fact]
    public void The_files_are_the_recommended_setup()
    {
        const string Handler = "user:say=echo \"a \\\\ b\"";
        Machine web1 = Blank("web1");
        Machine web2 = Blank("web2");
        string[] flags = ["-tag=role=web", "-tag=note=a\"b", $"-event-handler={Handler}"];

        Assert.Contains($"serf agent -config-dir={web1.Folder}", Succeed(web1.Init(flags)), StringComparison.Ordinal);
        string token = web1.Start().Invite();
        Assert.Contains($"serf agent -config-dir={web2.Folder}", Succeed(web2.Join(token, flags)), StringComparison.Ordinal);
        web2.Start().AwaitAlive(2);

        Assert.Equal(2, web1.Run("event", "-wait", "-tag=note=a\"b", "say").Split(@"): a \").Length - 1);
        Assert.All([web1, web2], machine =>
        {
            Assert.Contains("encrypted = true", machine.Run("info"), StringComparison.Ordinal);
            Assert.Equal(Private, File.GetUnixFileMode(machine.Keyring));
            Assert.Equal(Private, File.GetUnixFileMode(machine.Socket));
            Assert.True(File.Exists(Path.Combine(machine.Folder, "snapshot")));
            Assert.True(Directory.Exists(Path.Combine(machine.Folder, "events")));
            Assert.False(File.Exists(Path.Combine(machine.Folder, "join.key")));
            Assert.Equal("", machine.Cli("agent", "-check", $"-config-dir={machine.Folder}").Error);
        });
        Assert.Equal(Private, File.GetUnixFileMode(web1.Keyring + ".invites"));
    }

    [Fact]
    public void Any_member_invites_and_nodes_rejoin_without_the_one_that_invited_them()
    {
        Machine web1 = First();
        Machine web2 = Add("web2", web1);
        Machine web3 = Blank("web3");
        Succeed(web3.Join(web2.Invite()));
        web2.Kill();

        web3.Start().Run("wait", "-ready", "-name=web1");

        web1.Process.Send(Signal.Terminate);
        web1.Process.WaitForExit(Patience);
        web1.Start().Run("wait", "-name=web3");
    }

    [Fact]
    public void The_new_node_gets_the_label_and_the_profile()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init());
        Write("web1/serf.json", """{ "label": "blue", "profile": "wan" }""");

        Machine web2 = Add("web2", web1.Start());

        JsonNode settings = JsonNode.Parse(web2.Run("agent", "-check", $"-config-dir={web2.Folder}"))!;
        Assert.Equal(("blue", "wan"), ((string?)settings["label"], (string?)settings["profile"]));
    }

    [Fact]
    public void A_node_that_has_a_key_keeps_it()
    {
        Machine web1 = First();
        Machine other = Blank("other");
        Succeed(other.Init());
        string before = File.ReadAllText(other.Keyring) + File.ReadAllText(other.Configuration);
        string token = web1.Invite();
        Machine keyed = Blank("keyed");
        Directory.CreateDirectory(keyed.Folder);
        string file = Write("keyed/serf.json", $$"""{ "encrypt_key": "{{Harness.Keys.First}}" }""");

        Assert.Contains("already", Succeed(other.Init()), StringComparison.Ordinal);
        Fail(other.Join(token), other.Folder);
        Fail(keyed.Join(token), file);

        Assert.Equal(before, File.ReadAllText(other.Keyring) + File.ReadAllText(other.Configuration));
        Assert.Equal([file], Directory.GetFiles(keyed.Folder));
        Succeed(Blank("web2").Join(token));
    }

    [Fact]
    public void Simultaneous_inits_in_one_directory_leave_one_working_node()
    {
        Machine web1 = Blank("web1");
        SerfProcess[] inits = [.. Enumerable.Range(0, 8).Select(_ => Keep(new SerfProcess(Binaries.Ours, ["init", .. web1.Flags])))];
        Array.ForEach(inits, init => init.WaitForExit(Patience));

        Assert.Single(inits, init => init.Output.Contains("Created", StringComparison.Ordinal));
        Add("web2", web1.Start());
    }

    [Theory]
    [InlineData("-tag=role")]
    [InlineData("-bind=127.0.0.1:99999")]
    [InlineData("-advertise=127.0.0.1:99999")]
    [InlineData("-event-handler=nonsense=true")]
    public void A_flag_with_which_no_agent_would_start_writes_nothing_and_uses_nothing_up(string flag)
    {
        string token = First().Invite();
        Machine web2 = Blank("web2");

        Fail(web2.Init(flag));
        Fail(web2.Join(token, flag, "-timeout=2s"));

        web2.AssertUntouched();
        Succeed(Blank("web3").Join(token));
    }

    [Fact]
    public void An_unencrypted_agent_makes_no_token_and_joins_by_address_as_before()
    {
        Agent first = Start("first");
        Agent second = Start("second");

        Fail(first.Cli("invite"), "encrypt");
        Assert.Equal("Successfully joined cluster by contacting 1 nodes.\n", second.Run("join", first.Gossip));
        first.AwaitStatuses("first=alive second=alive");
    }

    [Fact]
    public void The_original_is_a_member_with_a_copy_of_the_keyring()
    {
        Require.Peer();
        Machine web1 = First();
        File.Copy(web1.Keyring, PathOf("copy"));
        Agent original = StartPeer(
            "original", $"-keyring-file={PathOf("copy")}", $"-join={web1.Gossip}", $"-event-handler=user={Recorder("seen")}");

        Machine web2 = Add("web2", web1);
        original.AwaitStatuses("original=alive web1=alive web2=alive", Patience);
        web2.Run("event", "-coalesce=false", "deploy", "v1");

        Assert.EndsWith("|v1", Assert.Single(AwaitRecorded("seen", 1, Patience)), StringComparison.Ordinal);
    }

    [Fact]
    public void Other_users_cannot_open_the_socket_even_in_an_open_directory()
    {
        Require.Superuser();
        Machine web1 = First();
        CopyProgram(Binaries.Ours, PathOf("serf"));
        Succeed(CliResult.Of("chmod", "755", Folder, web1.Folder, PathOf("serf")));

        Fail(
            CliResult.Of("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", PathOf("serf"), "invite", $"-dir={web1.Folder}"),
            "permission denied");
    }
}
