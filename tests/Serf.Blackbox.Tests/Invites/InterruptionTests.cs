using System;
using System.Buffers.Binary;
using System.IO;
using System.Linq;
using System.Net;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary>Joins during which a process dies or the key changes. No use is lost, and none is gained.</summary>
public sealed class InterruptionTests : InviteTest
{
    [Fact]
    public void Uses_are_counted_across_kills_of_the_inviter()
    {
        Machine web1 = First();
        string token = web1.Invite("-uses=2");

        foreach (string name in new[] { "web2", "web3" })
        {
            web1.Start();
            Succeed(Blank(name).Join(token));
        }

        web1.Start();
        Fail(Blank("web4").Join(token), "was used by web3");
    }

    [Fact]
    public void An_inviter_that_dies_at_any_step_of_an_admission_admits_the_node_after_its_restart()
    {
        Require.Tool("strace");
        Machine web1 = First();

        // The snapshot's directory is synced at each start.
        string snapshot = Path.Combine(Directory.CreateDirectory(Path.Combine(web1.Folder, "state")).FullName, "snapshot");
        File.WriteAllText(Path.Combine(web1.Folder, "state.json"), $$"""{"snapshot_path": "{{snapshot}}"}""");
        string fresh = web1.Keyring + ".invites.new";
        (string Call, string File)[] steps = [("write", fresh), ("fsync", fresh), ("/^rename", fresh), ("fsync", web1.Folder)];
        foreach ((int index, (string call, string file)) in steps.Index())
        {
            string token = web1.Invite();
            web1.Start(KillAt(call, 1, "-D", "-P", file));
            Machine machine = Blank($"n{index}");
            using SerfProcess join = new(Binaries.Ours, ["join", .. machine.Flags, token]);
            web1.Process.WaitForExit(Patience);
            Assert.False(File.Exists(machine.Keyring));

            web1.Start();

            Assert.True(join.WaitForExit(Patience) == 0, join.Describe());
            Fail(Blank($"late{index}").Join(token), $"was used by n{index}");
        }
    }

    [Fact]
    public void A_join_that_dies_at_any_step_is_finished_by_the_same_command()
    {
        Require.Tool("strace");
        Machine web1 = Blank("web1");
        Succeed(web1.Init("-signer=anna:" + Convert.ToBase64String(new byte[32])));
        web1.Start();
        int killCount = 0;
        foreach (string call in new[] { "fsync", "/^rename", "/^unlink", "sendto" })
        {
            for (int number = 1; DiesAndIsRepeated(web1, Blank($"{call.Trim('/', '^')}{number}"), call, number); number++)
            {
                killCount++;
            }
        }

        Assert.InRange(killCount, 12, 100);
    }

    [Fact]
    public void A_lost_answer_is_repeated_only_for_the_node_that_asked()
    {
        Machine web1 = First();
        Machine web2 = Blank("web2");
        string token = web1.Invite();
        StopBeforeAnswer(web1, web2, token).Send(Signal.Kill);
        web1.Start();

        Fail(Blank("web2", "twin").Join(token), "was used by web2");
        Succeed(web2.Join(token));

        web2.Start().AwaitAlive(2);
    }

    [Fact]
    public void A_rotation_during_a_join_gives_the_node_the_new_key()
    {
        Machine web1 = First();
        Machine web2 = Blank("web2");
        string[] old = web1.Keys;
        SerfProcess join = StopBeforeAnswer(web1, web2, web1.Invite());

        web1.Run("keys", "-rotate");
        join.Send(Signal.Continue);

        Assert.True(join.WaitForExit(Patience) == 0, join.Describe());
        Assert.NotEqual(old, web2.Keys);
        web2.Start().AwaitAlive(2);
    }

    [Fact]
    public void A_removed_machine_that_kept_its_token_and_its_join_key_does_not_get_the_new_key()
    {
        Machine web1 = First();
        Machine web2 = Blank("web2");
        Machine copy = Blank("web2", "copy");
        string token = web1.Invite();
        SerfProcess join = StopBeforeAnswer(web1, web2, token);
        Succeed(CliResult.Of("cp", "-a", web2.Folder, copy.Folder));
        join.Send(Signal.Continue);
        Assert.True(join.WaitForExit(Patience) == 0, join.Describe());
        web2.Start();
        web1.AwaitAlive(2);

        web2.Run("leave");
        web1.Run("force-leave", "-prune", "web2");
        web1.Run("keys", "-rotate");
        web1.Start();

        Fail(copy.Join(token), "was used by web2");
        copy.AssertUntouched();
    }

    /// <summary>A command prefix that kills a program when it makes a system call for the given time.</summary>
    private static string[] KillAt(string call, int number, params string[] flags) =>
        ["strace", "-f", "-o", "/dev/null", .. flags, "-e", $"trace={call}", "-e", $"inject={call}:signal=KILL:when={number}"];

    /// <returns>False if the join makes the call less often.</returns>
    private static bool DiesAndIsRepeated(Machine inviter, Machine machine, string call, int number)
    {
        string token = inviter.Invite();
        string[] words = [.. KillAt(call, number), Binaries.Ours, "join", .. machine.Flags, token];
        CliResult first = CliResult.Of(words[0], null, words[1..], Patience);
        Assert.True(first.ExitCode is 0 or 128 + (int)Signal.Kill, first.Output + first.Error);
        Assert.True(!File.Exists(machine.Configuration) || File.Exists(machine.Keyring));

        // Once join.key is deleted, the join is complete.
        if (!File.Exists(machine.Configuration) || File.Exists(Path.Combine(machine.Folder, "join.key")))
        {
            Succeed(machine.Join(token));
        }

        Assert.Equal(inviter.Keys, machine.Keys);
        string signer = Path.Combine(machine.Folder, "run-signer-anna.json");
        Assert.Equal(
            [machine.Configuration, machine.Keyring, machine.Keyring + ".cluster-id", signer],
            Directory.GetFiles(machine.Folder).Order(StringComparer.Ordinal));
        Succeed(machine.Cli("agent", "-check", $"-config-dir={machine.Folder}"));
        return first.ExitCode != 0;
    }

    /// <returns>A stopped join, which the inviter has admitted, and which has not read the answer.</returns>
    private SerfProcess StopBeforeAnswer(Machine inviter, Machine machine, string token)
    {
        inviter.Process.Send(Signal.Stop);
        SerfProcess join = Keep(new SerfProcess(Binaries.Ours, ["join", .. machine.Flags, token]));
        Eventually.True("the request is sent", Patience, () => HasUnreadBytes(inviter, column: 1), join.Describe);
        join.Send(Signal.Stop);
        inviter.Process.Send(Signal.Continue);
        Eventually.True("the answer is sent", Patience, () => HasUnreadBytes(inviter, column: 2), inviter.Process.Describe);
        return join;
    }

    /// <param name="machine">One end of the connection is its gossip port.</param>
    /// <param name="column">1 for that end, and 2 for the other.</param>
    private static bool HasUnreadBytes(Machine machine, int column)
    {
        const string Listening = "0A";
        uint address = BinaryPrimitives.ReadUInt32LittleEndian(IPAddress.Parse(machine.Address).GetAddressBytes());

        // The end of a stream counts as one byte.
        return File.ReadLines("/proc/net/tcp").Concat(File.Exists("/proc/net/tcp6") ? File.ReadLines("/proc/net/tcp6") : [])
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Any(fields => fields[column].EndsWith($"{address:X8}:{Agent.GossipPort:X4}", StringComparison.Ordinal)
                && fields[3] != Listening && Convert.ToInt32(fields[4].Split(':')[1], 16) > 1);
    }
}
