using System;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary>Stopped, retired and short-lived nodes that `init` and `join` have set up.</summary>
public sealed class LifetimeTests : InviteTest
{
    private const string Handler = "-event-handler=user:deploy=true";

    [Fact]
    public void A_stopped_server_fails_a_deploy_until_it_is_back()
    {
        (Machine web1, Machine web2) = Pair();

        Stop(web2);

        Fail(web1.Cli("event", "-wait=3s", "deploy", "1"), "web2", "1 of 2");
        web2.Start().AwaitAlive(2);
        AwaitDeploy(web1, "2 of 2");
    }

    [Fact]
    public void The_service_of_a_retired_server_stays_out_until_its_file_is_deleted()
    {
        Require.Tool("script");
        (Machine web1, Machine web2) = Pair();
        string file = Path.Combine(web1.Folder, "snapshot.retired");

        web1.Run("leave");

        Assert.Equal(0, web1.Process.WaitForExit(Patience));
        AwaitDeploy(web2, "1 of 1");
        string[] agent = [Binaries.Ours, "agent", $"-config-dir={web1.Folder}"];
        CliResult start = CliResult.Of("setsid", ["-w", .. agent]);
        Assert.Equal(78, start.ExitCode);

        // As under cron or runit, another process leads the group. A service may also have a terminal.
        Assert.Equal(78, CliResult.Of("setsid", ["-w", "sh", "-c", "\"$@\"; exit $?", "sh", .. agent]).ExitCode);
        string service = $"NOTIFY_SOCKET={web1.Folder}/notify {string.Join(' ', agent)}";
        Assert.Equal(78, CliResult.Of("script", "-qec", service, "/dev/null").ExitCode);
        Assert.All(
            [web1.Process.Output, start.Output, Check(web1), web1.Join(web2.Invite()).Error],
            text => Assert.Contains($"delete {file} and start", text, StringComparison.Ordinal));

        File.Delete(file);
        web1.Start().AwaitAlive(2);
        AwaitDeploy(web2, "2 of 2");
        Stop(web1);
        Fail(web2.Cli("event", "-wait=3s", "deploy", "2"), "web1", "1 of 2");
    }

    [Fact]
    public void A_start_from_a_terminal_ends_a_retirement_and_keeps_the_server_drained()
    {
        Require.Tool("script");
        Require.Tool("setpriv");
        (Machine web1, Machine web2) = Pair();
        web1.Run("tags", "-set", "drain=yes");
        Retire(web1);

        // Without setpriv, the agent would outlive script: it takes the hangup for a reload.
        const string InTerminal = "exec script -qfec \"exec setpriv --pdeathsig=KILL $*\" /dev/null";
        web1.Start("sh", "-c", InTerminal, "sh").AwaitAlive(2);

        web2.AwaitAlive(2);
        Assert.StartsWith("web1 ", web2.Run("members", "-status=alive", "-tag=drain=yes"), StringComparison.Ordinal);
        web1.Process.WaitForOutput("had retired this node", Patience);
        Assert.False(File.Exists(Path.Combine(web1.Folder, "snapshot.retired")));
    }

    [Fact]
    public void A_server_that_returns_from_retirement_counts_its_last_peers()
    {
        (Machine web1, Machine web2) = Pair();
        Assert.Equal("", Retire(web1));
        Stop(web2);
        File.Delete(Path.Combine(web1.Folder, "snapshot.retired"));

        web1.Start();

        Fail(web1.Cli("event", "-wait=3s", "deploy"), "web2", "1 of 2");
        Fail(web1.Cli("keys", "-rotate"), "web2");
    }

    [Fact]
    public void A_node_that_has_never_joined_waits_and_rotates_no_key()
    {
        (Machine web1, Machine web2) = (First(), Blank("web2"));
        Succeed(web2.Join(web1.Invite(), Handler));
        Stop(web1);
        Stop(web2.Start());
        string[] keys = web2.Keys;

        web2.Start().Process.WaitForOutput("[WARN] agent: Join failed", Patience);

        Fail(web2.Cli("event", "-wait=1s", "deploy"), "has not joined");
        Fail(web2.Cli("keys", "-rotate"), "has not joined", "-force");
        Assert.Equal(keys, web2.Keys);
        web2.Run("keys", "-rotate", "-force");
        Assert.NotEqual(keys, web2.Keys);
    }

    [Fact]
    public void The_last_server_is_ready_after_a_reboot_although_its_inviter_has_retired()
    {
        (Machine web1, Machine web2) = Pair();
        Retire(web1);
        AwaitDeploy(web2, "1 of 1");

        // The second start reads a file that was written without meeting anybody.
        for (int boot = 0; boot < 2; boot++)
        {
            Stop(web2);
            web2.Start().Run("wait", "-ready");
            AwaitDeploy(web2, "1 of 1");
            web2.Process.WaitForOutput("[INFO] agent: Join failed", Patience);
        }
    }

    [Fact]
    public void A_server_that_has_rejoined_stays_ready_when_it_is_alone_again()
    {
        (Machine web1, Machine web2) = Pair();
        Machine web3 = Blank("web3");
        Succeed(web3.Join(web1.Invite(), Handler));
        web3.Start().AwaitAlive(3);
        web1.AwaitAlive(3);
        Stop(web2);
        Stop(web1);
        web1.Start().AwaitAlive(2);

        Stop(web3);

        Eventually.True("web3 has stopped", Patience, () => web1.Run("members", "-status=alive").Split('\n').Length == 2);
        web1.Run("wait", "-ready", "-timeout=1s");
        web1.Run("event", "-wait", "-expect=alive", "deploy");
    }

    [Fact]
    public void A_leave_that_nobody_hears_says_how_to_remove_the_node()
    {
        (Machine web1, Machine web2) = Pair();
        Stop(web1);
        Eventually.True("web1 has stopped", Patience, () => web2.Run("members").Contains("(stopped)", StringComparison.Ordinal));

        Assert.EndsWith("run there: serf force-leave -prune web2\n", Retire(web2), StringComparison.Ordinal);
    }

    [Fact]
    public void A_retired_machine_can_be_set_up_for_another_cluster()
    {
        Machine web1 = Pair().First;
        Retire(web1);
        File.Delete(web1.Configuration);
        File.Delete(web1.Keyring);

        Succeed(web1.Init(Handler));

        web1.Start().Run("wait", "-ready");
        AwaitDeploy(web1, "1 of 1");
    }

    [Fact]
    public void The_configuration_of_an_earlier_release_keeps_its_meaning_and_gets_a_hint()
    {
        (Machine web1, Machine web2) = Pair();
        Stop(web2);
        Succeed(CliResult.Of("sed", "-i", "/returns_after_stop/d", web2.Configuration));
        Assert.Contains("Set 'returns_after_stop'", Check(web2), StringComparison.Ordinal);
        web2.Start().AwaitAlive(2);
        AwaitDeploy(web1, "2 of 2");

        web2.Run("leave");
        web2.Process.WaitForExit(Patience);
        web2.Start().AwaitAlive(2);
        AwaitDeploy(web1, "2 of 2");

        Stop(web2);
        AwaitDeploy(web1, "1 of 1");
    }

    [Theory]
    [InlineData(true, Signal.Kill)]
    [InlineData(false, Signal.Kill)]
    [InlineData(true, Signal.Terminate)]
    public void An_ephemeral_node_that_is_gone_fails_no_deploy(bool isByInvite, Signal end)
    {
        (Machine web1, Machine web2) = Pair();
        Machine runner = Blank("runner");
        string token = isByInvite ? web1.Invite("-ephemeral") : web1.Invite();

        // The invite is read from its file.
        web1.Start().AwaitAlive(2);
        Assert.Equal(isByInvite, web1.Run("invite", "-list").Contains("ephemeral", StringComparison.Ordinal));
        Succeed(isByInvite ? runner.Join(token, Handler) : runner.Join(token, Handler, "-ephemeral"));
        Assert.Equal("", Check(runner));
        runner.Start();
        AwaitDeploy(web2, "3 of 3");

        runner.Process.Send(end);

        AwaitDeploy(web2, "2 of 2");
    }

    private static string Check(Machine machine) =>
        machine.Cli("agent", "-check", $"-config-dir={machine.Folder}").Error;

    private static void Stop(Machine machine)
    {
        machine.Process.Send(Signal.Terminate);
        Assert.Equal(0, machine.Process.WaitForExit(Patience));
    }

    /// <returns>What the command has printed on stderr.</returns>
    private static string Retire(Machine machine)
    {
        CliResult leave = machine.Cli("leave");
        Assert.Equal("Graceful leave complete\n", Succeed(leave));
        machine.Process.WaitForExit(Patience);
        return leave.Error;
    }

    private static void AwaitDeploy(Machine sender, string count) => Eventually.True(
        $"a deploy succeeds on {count} nodes",
        Patience,
        () => sender.Cli("event", "-wait=3s", "-coalesce=false", "deploy") is { ExitCode: 0 } result
            && (result.Output + result.Error).Contains(count, StringComparison.Ordinal));

    private (Machine First, Machine Second) Pair()
    {
        (Machine web1, Machine web2) = (Blank("web1"), Blank("web2"));
        Succeed(web1.Init(Handler));
        Succeed(web2.Join(web1.Start().Invite(), Handler));
        web2.Start().AwaitAlive(2);
        web1.AwaitAlive(2);
        return (web1, web2);
    }
}
