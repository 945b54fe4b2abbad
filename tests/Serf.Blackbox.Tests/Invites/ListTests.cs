using System;
using System.IO;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary>A repeated setup drops no tag or handler by accident, and keeps no signer by accident.</summary>
public sealed class ListTests : InviteTest
{
    private const string SshKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g";

    [Theory]
    [InlineData("-tag", "role=web", "zone=a", "add -tag=role=web")]
    [InlineData("-event-handler", "user:purge=cat", "user:purge=tee", "-add-handler")]
    [InlineData("-event-worker", "one:mail=cat", "one:sms=tee", "-add-worker")]
    public void A_list_that_omits_something_needs_an_empty_value_or_a_deploy(
        string flag, string old, string other, string wayToAdd)
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init($"{flag}={old}"));
        string before = File.ReadAllText(web1.Configuration);

        Fail(web1.Init($"{flag}={other}"), old, wayToAdd, $"'{flag}='", "Nothing was changed");
        Assert.Equal(before, File.ReadAllText(web1.Configuration));

        Succeed(web1.Init($"{flag}={old}", $"{flag}={other}"));
        Assert.Contains("Removed the", Succeed(web1.Init($"{flag}=", $"{flag}={other}")), StringComparison.Ordinal);
        Succeed(InDeploy(web1, "batch", $"{flag}={old}"));
        Assert.Equal(before, File.ReadAllText(web1.Configuration));
    }

    [Fact]
    public void A_list_may_change_a_value_or_an_option_and_may_omit_what_it_removes()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init("-tag=role=web", "-event-handler=user:a=cat", "-event-handler=user:b=cat"));

        Succeed(web1.Init("-tag=role=db", "-event-handler=user:a,retries:3=cat", "-remove-handler=user:b"));

        JsonNode settings = JsonNode.Parse(File.ReadAllText(web1.Configuration))!;
        Assert.Equal("db", (string)settings["tags"]!["role"]!);
        Assert.Equal("user:a,retries:3=cat", (string)Assert.Single(settings["event_handlers"]!.AsArray())!);
    }

    [Theory]
    [InlineData("-event-handler=user:purge", "user:purge=COMMAND")]
    [InlineData("-event-worker=one:mail ./mail.py", "one:mail=./mail.py")]
    [InlineData("-add-handler=user:purge ./purge.sh --mode=fast", "would wait for the name")]
    [InlineData("-event-handler=user:purge =cat", "would wait for the name")]
    [InlineData("-add-handler=user=purge=./purge.sh", "user:purge=./purge.sh")]
    [InlineData("-add-handler=user:app-*=cat", "no pattern")]
    [InlineData("-add-handler=user:purge=cat\r", "carriage return")]
    [InlineData("-event-handler=user:=cat", "every name")]
    [InlineData("-event-handler=user:purge=", "no command")]
    public void A_handler_that_the_agent_would_misread_is_refused(string flag, string reason)
    {
        Machine web1 = Blank("web1");

        Fail(web1.Init(flag), reason, "Nothing was changed");

        Assert.False(Directory.Exists(web1.Folder));
    }

    [Fact]
    public void A_kept_deploy_still_sets_such_a_handler()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init());

        Fail(InDeploy(web1, "batch", "-event-handler=user:=cat"), "every name");
        Succeed(InDeploy(web1, "catch-up", "-event-handler=user:=cat"));
    }

    [Fact]
    public void Removing_a_signer_who_was_never_there_fails_unless_a_deploy_is_replayed()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init($"-signer={SshKey} bob@laptop"));

        Fail(web1.Init("-remove-signer=bbo"), "no signer \"bbo\"", "signers are: bob");
        Fail(web1.Init("-remove-signer=bob@desktop"), "no signer");
        Fail(InDeploy(web1, "batch", "-remove-signer=cleo"), "no signer");
        Succeed(InDeploy(web1, "catch-up", "-remove-signer=cleo"));

        Assert.Single(Directory.GetFiles(web1.Folder, "run-signer-*"));
    }

    [Theory]
    [InlineData(SshKey + " bob@laptop", "bob")]
    [InlineData("robert:" + SshKey + " bob@laptop", "robert")]
    [InlineData("bob:" + SshKey, "bob")]
    public void The_comment_of_a_key_names_its_signer_and_the_removal_can_be_repeated(string signer, string name)
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init($"-signer={signer}"));

        Assert.Contains($"Removed the signer {name}", Succeed(web1.Init("-remove-signer=bob@laptop")), StringComparison.Ordinal);

        Assert.Empty(Directory.GetFiles(web1.Folder, "run-signer-*"));
        Succeed(web1.Init("-remove-signer=bob@laptop"));
        Succeed(web1.Init($"-remove-signer={name}"));
    }

    [Fact]
    public void A_join_removes_a_signer_of_its_inviter_and_refuses_an_unknown_one()
    {
        Machine web1 = Blank("web1");
        Machine web2 = Blank("web2");
        Succeed(web1.Init($"-signer={SshKey} bob@laptop"));
        string token = web1.Start().Invite();

        Fail(web2.Join(token, "-remove-signer=bbo"), "signers are: bob");
        Succeed(web2.Join(token, "-remove-signer=bob@laptop"));
        Succeed(web2.Join(token, "-remove-signer=bob@laptop"));

        Assert.Empty(Directory.GetFiles(web2.Folder, "run-signer-*"));
    }

    private static CliResult InDeploy(Machine machine, string step, string flag) => CliResult.Of(
        "env", ["SERF_SELF_NAME=web1", $"SERF_DEPLOY_STEP={step} 1", Binaries.Ours, "init", .. machine.Flags, flag]);
}
