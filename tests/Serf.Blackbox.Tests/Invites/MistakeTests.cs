using System;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary>A repeated setup with a wrong token or option does no harm.</summary>
public sealed class MistakeTests : InviteTest
{
    [Fact]
    public void The_token_of_a_node_that_has_missed_a_rotation_does_not_undo_it()
    {
        Machine web1 = First();
        (Machine web2, Machine web3) = (Add("web2", web1), Add("web3", web1));
        web2.AwaitAlive(3);
        web3.AwaitAlive(3);
        Stop(web1);
        Eventually.True("web1 has left", Patience, () => web2.Run("members", "-status=left").Length > 0);
        web2.Run("keys", "-rotate", "-force");
        string[] keys = web2.Keys;
        Assert.Contains("reaches none of the members", web1.Start().Init().Error, StringComparison.Ordinal);
        Assert.DoesNotContain("reaches none", web2.Init().Error, StringComparison.Ordinal);

        // As after a rotation by an earlier release.
        File.Delete(web3.Keyring + ".removed");
        Fail(web3.Join(web1.Invite()), "works with other members", "nothing tells");
        Stop(web2);
        Fail(web2.Join(web1.Invite()), "has had and removed", "is the one with the stale key");

        Assert.All([web2, web3], machine => Assert.Equal(keys, machine.Keys));
        Assert.Contains("Replaced the keys", Succeed(web1.Join(web3.Invite())), StringComparison.Ordinal);
        Assert.Equal(keys, web1.Keys);
        web1.Start();
        web2.Start().AwaitAlive(3);
        web2.Reset();
        Assert.False(Directory.Exists(web2.Folder));
    }

    [Fact]
    public void A_stopped_node_without_a_record_of_the_old_key_asks_its_last_peers()
    {
        Machine web1 = First();
        (Machine web2, Machine web3) = (Add("web2", web1), Add("web3", web1));
        web2.AwaitAlive(3);
        web3.AwaitAlive(3);
        Stop(web1);
        Eventually.True("web1 has left", Patience, () => web2.Run("members", "-status=left").Length > 0);
        web2.Run("keys", "-rotate", "-force");
        Stop(web3);
        File.Delete(web3.Keyring + ".removed");
        string token = web1.Start().Invite();

        Fail(web3.Join(token), "works with other members", "Recover a node that has an old key");

        Assert.Equal(web2.Keys, web3.Keys);
        File.Delete(web3.Keyring);
        Succeed(web3.Join(web1.Invite()));
        Assert.Equal(web1.Keys, web3.Keys);
    }

    [Fact]
    public void The_first_version_of_the_file_of_removed_keys_is_read_and_a_damaged_one_lets_no_key_in()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init());
        File.WriteAllText(web1.Keyring, $"[\"{Convert.ToBase64String(new byte[32])}\"]");
        Machine web2 = Add("web2", web1.Start());
        Stop(web2);
        File.Delete(web2.Keyring);
        Write("web2/keyring.removed", "serf-removed-keys-1\n89eb0d6a8a691dae2cd15ed0369931ce0a949ecafa5c3f93f8121833646e15c3\n");

        Fail(web2.Join(web1.Invite()), "has had and removed");

        // The line that is lost may have been this key's.
        Write("web2/keyring.removed", "serf-removed-keys-1\n89eb0d6a");
        Fail(web2.Join(web1.Invite()), "keyring.removed is damaged");
    }

    [Fact]
    public void A_renewal_gives_a_revoked_signer_nothing_back()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init(Anna(1)));
        Machine web2 = Add("web2", web1.Start());
        string file = Path.Combine(web2.Folder, "run-signer-anna.json");
        Stop(web2);
        File.Delete(file);
        web1.Run("keys", "-rotate", "-force");
        string token = web1.Invite();

        // A renewal that is interrupted is no first join either.
        Directory.CreateDirectory(web2.Keyring + ".new/obstacle");
        Fail(web2.Join(token), "cannot write");
        Directory.Delete(web2.Keyring + ".new", recursive: true);
        Succeed(web2.Join(token));

        Assert.Equal(web1.Keys, web2.Keys);
        Assert.False(File.Exists(file));
    }

    [Fact]
    public void A_name_or_an_address_that_cannot_work_is_not_saved()
    {
        Machine web1 = First();
        Machine web2 = Add("web2", web1);
        web2.AwaitAlive(2);
        string before = File.ReadAllText(web2.Configuration);

        Fail(web2.Init("-node=web1"), "web1 is the name of another member");
        Fail(web2.Init("-bind=192.0.2.1"), "192.0.2.1", "-bind");
        Fail(web2.Init($"-bind={web1.Gossip}"), "address already in use");
        Fail(web2.Init($"-http-addr={web1.Gossip}"), "-http-addr", "address already in use");
        Fail(web2.Init($"-advertise={NextAddress()}"), "cannot reach this node");
        Fail(web2.Init($"-advertise={web1.Gossip}"), "cannot reach this node");
        Stop(web2);
        Fail(web2.Init("-node=web1"), "web1 is the name of another member");

        Assert.Equal(before, File.ReadAllText(web2.Configuration));
        web2.Start().AwaitAlive(2);
        Succeed(web2.Init($"-advertise={web2.Gossip}"));
        Succeed(web2.Init($"-bind={web2.Address}", "-advertise="));
    }

    [Fact]
    public void An_address_that_nobody_can_test_gets_a_warning()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init());

        Assert.Contains("not an address of this host", web1.Init("-advertise=192.0.2.1").Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void After_a_wrong_address_the_same_token_works_and_so_does_a_new_one(bool usesNew)
    {
        Machine web1 = First();
        Machine web2 = Blank("web2");
        (string first, string second) = (web1.Invite(), web1.Invite());
        Fail(web2.Join(first, $"-advertise={NextAddress()}"), "with the same token");
        Fail(web2.Join(second, $"-advertise={NextAddress()}"), "with the same token");

        Succeed(web2.Join(usesNew ? web1.Invite() : first));

        web2.Start().AwaitAlive(2);
    }

    [Fact]
    public void A_node_that_takes_its_name_back_does_not_stop_a_rotation()
    {
        Machine web1 = First();
        Machine web2 = Add("web2", web1);
        foreach ((string from, string to) in ((string, string)[])[("web2", "db2"), ("db2", "web2")])
        {
            Succeed(web2.Init($"-node={to}"));
            Stop(web2);
            web2.Start();
            web1.Run("wait", $"-name={to}");
            Eventually.True(
                "the name is removed", Patience, () => !web1.Run("members").Contains(from, StringComparison.Ordinal));
        }

        web1.Run("keys", "-rotate");
    }

    [Fact]
    public void All_keys_of_a_person_are_in_one_file()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init(Anna(1)));

        Succeed(web1.Init(Anna(2)));

        string file = Assert.Single(Directory.GetFiles(web1.Folder, "run-signer-*"));
        Assert.All([1, 2], number => Assert.Contains(Anna(number)[8..], File.ReadAllText(file), StringComparison.Ordinal));
    }

    [Fact]
    public void A_missing_token_is_named_briefly()
    {
        CliResult result = Blank("web2").Cli("join", "-service", "-root");

        Fail(result, "end the command with -");
        Assert.DoesNotContain("Usage", result.Output + result.Error, StringComparison.Ordinal);
        Fail(CliResult.Of("/bin/sh", "-c", $"true | '{Binaries.Ours}' join -dir='{Folder}' -"), "'serf invite' has succeeded");
    }

    [Fact]
    public void Reset_takes_plain_events_for_no_jobs()
    {
        Machine web1 = First();
        web1.Run("event", "deploy");

        Assert.DoesNotContain("the queue", web1.Reset().Error, StringComparison.Ordinal);
    }

    private static string Anna(int number) => "-signer=anna:" + Convert.ToBase64String([(byte)number, .. new byte[31]]);

    private static void Stop(Machine machine)
    {
        machine.Process.Send(Signal.Terminate);
        machine.Process.WaitForExit(Patience);
    }
}
