using System;
using System.Buffers.Text;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using static Serf.Blackbox.Invites.Machine;
using Xunit;

namespace Serf.Blackbox.Invites;

/// <summary>Whom a token admits, and what `join` says when it does not.</summary>
public sealed class TokenTests : InviteTest
{
    [Fact]
    public void A_token_admits_one_machine_and_tells_the_next_who_used_it()
    {
        Machine web1 = First();
        string token = web1.Invite();
        Assert.Matches(@"\Aserf1:[\w-]+\z", token);
        Machine web2 = Add("web2", web1, token);

        Machine web3 = Blank("web3");
        Fail(web3.Join(token), "was used by web2");
        web3.AssertUntouched();

        // The name of the admitted node does not help without the key that its join made.
        web2.Run("leave");
        Machine twin = Blank("web2", "twin");
        Fail(twin.Join(token), "was used by web2");
        twin.AssertUntouched();
        Assert.Matches($"admit +web2: at {web2.Gossip}, with invite [0-9a-f]{{8}}\n", web1.Run("history"));
        web1.Process.WaitForOutput("agent: Audit: admit web2");
    }

    [Fact]
    public void An_expired_token_admits_nobody()
    {
        Machine web1 = First();
        string token = web1.Invite("-expires=1s");
        Eventually.True("the invite expires", Patience, () => web1.Invite("-list").Contains("expired", StringComparison.Ordinal));
        Machine web2 = Blank("web2");

        Fail(web2.Join(token), "the token expired");
        web2.AssertUntouched();
    }

    [Fact]
    public void A_canceled_token_stays_canceled_and_others_still_work()
    {
        Machine web1 = First();
        string canceled = web1.Invite("-uses=5");
        string id = Regex.Match(web1.Invite("-list"), @"\b[0-9a-f]{8,}\b").Value;
        string kept = web1.Invite();
        Fail(web1.Cli("invite", "-cancel=00000000"));

        web1.Invite($"-cancel={id}");
        web1.Start();

        Machine web2 = Blank("web2");
        Fail(web2.Join(canceled), "the token was canceled");
        web2.AssertUntouched();
        Succeed(web2.Join(kept));
    }

    [Fact]
    public void The_ID_comes_with_the_token_and_the_token_cancels_its_invite()
    {
        Machine web1 = First();
        string kept = web1.Invite();
        CliResult made = web1.Cli("invite");
        string id = Regex.Match(made.Error, "Invite ([0-9a-f]{8}):").Groups[1].Value;

        Fail(web1.Cli("invite", $"-cancel={made.Output[..40]}"), "incomplete");
        Assert.StartsWith($"{id}  canceled", web1.Invite($"-cancel={made.Output}"), StringComparison.Ordinal);

        Succeed(Blank("web2").Join(kept));
    }

    [Fact]
    public void What_invite_prints_in_a_terminal_can_be_piped_to_join()
    {
        Require.Tool("script");
        Machine web1 = First();
        Machine web2 = Blank("web2");

        Succeed(CliResult.Of("/bin/sh", "-c", $"script -qec '{Binaries.Ours} invite -dir={web1.Folder}' /dev/null "
            + $"< /dev/null | {Binaries.Ours} join {string.Join(' ', web2.Flags)} -"));

        Assert.Equal(web1.Keys, web2.Keys);
    }

    [Fact]
    public void A_damaged_token_is_recognized_before_anything_is_written()
    {
        string token = First().Invite();
        Machine web2 = Blank("web2");
        string changed = token[..40] + (token[40] == 'A' ? 'B' : 'A') + token[41..];

        Assert.All(
            [token[..^1], token[..60], token[..12], changed, token + "AAAA"],
            damaged => Fail(web2.Join(damaged), "copy it again"));

        Assert.False(Directory.Exists(web2.Folder));
    }

    [Fact]
    public void Another_machine_takes_the_name_of_a_stopped_server_only_after_its_removal()
    {
        Machine web1 = First();
        Machine web2 = Add("web2", web1);
        web2.Process.Send(Signal.Terminate);
        Eventually.True("web2 has stopped", Machine.Patience, () => web1.Run("members", "-status=left").Length > 1);
        string token = web1.Invite();
        Machine twin = Blank("web2", "twin");

        Fail(twin.Join(token), "ago and is expected back", "force-leave");
        web1.Run("force-leave", "web2");

        Succeed(twin.Join(token));
    }

    [Fact]
    public void The_name_of_a_live_member_is_refused_and_the_token_stays_valid()
    {
        Machine web1 = First();
        Add("web2", web1);
        string token = web1.Invite();
        Machine twin = Blank("web2", "twin");

        Fail(twin.Join(token), "web2 already exists", "-node");
        Fail(twin.Join(token, "-node=web1"), "web1 already exists", "-node");
        twin.AssertUntouched();

        Succeed(twin.Join(token, "-node=web3"));
    }

    [Fact]
    public void An_inviter_that_is_down_is_named_and_one_that_returns_is_waited_for()
    {
        Machine web1 = First();
        string token = web1.Invite();
        Machine web2 = Blank("web2");
        web1.Kill();

        Fail(web2.Join(token, "-timeout=1s"), web1.Gossip);
        web2.AssertUntouched();

        using SerfProcess join = new(Binaries.Ours, ["join", .. web2.Flags, token]);
        Eventually.True("join waits", Patience, () => join.Error.Contains("Waiting for", StringComparison.Ordinal));
        web1.Start();
        Assert.True(join.WaitForExit(Patience) == 0, join.Describe());
    }

    [Fact]
    public void Another_cluster_at_the_address_of_the_token_cannot_answer_it()
    {
        Machine web1 = First();
        Machine other = Blank("other");
        Succeed(other.Init());
        other.Start().Invite();
        Machine web2 = Blank("web2");

        Fail(web2.Join(web1.Invite($"-address={other.Gossip}"), "-timeout=2s"), "does not know this token");
        web2.AssertUntouched();
    }

    [Fact]
    public void The_original_at_the_address_of_the_token_is_explained()
    {
        Require.Peer();
        Agent original = StartPeer("original");
        string token = First().Invite($"-address={original.Gossip}");

        Fail(Blank("web2").Join(token, "-timeout=2s"), "runs an older Serf");
        Assert.Equal("original=alive", original.Statuses());
    }

    [Fact]
    public void A_hundred_simultaneous_joins_on_ten_uses_admit_ten()
    {
        Machine web1 = First();
        string token = web1.Invite("-uses=10");
        Machine[] machines = [.. Enumerable.Range(0, 100).Select(number => Blank($"n{number}"))];

        // The joins pile up in front of the stopped agent.
        web1.Process.Send(Signal.Stop);
        SerfProcess[] joins =
            [.. machines.Select(machine => Keep(new SerfProcess(Binaries.Ours, ["join", .. machine.Flags, token])))];
        web1.Process.Send(Signal.Continue);

        ILookup<bool, int> outcomes = Enumerable.Range(0, 100).ToLookup(index => joins[index].WaitForExit(Patience) == 0);
        Assert.Equal(10, outcomes[true].Count());
        Assert.All(outcomes[false], index =>
        {
            Fail(new CliResult(joins[index].Output, joins[index].Error, joins[index].ExitCode), "was used");
            machines[index].AssertUntouched();
        });
        Assert.All(outcomes[true], index => machines[index].Start());
        web1.AwaitAlive(11);
    }

    [Fact]
    public void A_token_does_not_contain_the_key_and_the_inviter_does_not_keep_the_token()
    {
        Machine web1 = First();
        string token = web1.Invite();

        byte[] bytes = Base64Url.DecodeFromChars(token.AsSpan("serf1:".Length));
        Assert.Equal(-1, bytes.AsSpan().IndexOf(Convert.FromBase64String(web1.Keys[0]).AsSpan(0, 8)));
        Assert.Equal(-1, File.ReadAllBytes(web1.Keyring + ".invites").AsSpan().IndexOf(bytes.AsSpan(32, 8)));
    }
}
