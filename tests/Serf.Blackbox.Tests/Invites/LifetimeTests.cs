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
    public void A_retired_server_stays_out_until_its_file_is_deleted()
    {
        (Machine web1, Machine web2) = Pair();
        string file = Path.Combine(web1.Folder, "snapshot.retired");

        web1.Run("leave");

        Assert.Equal(0, web1.Process.WaitForExit(Patience));
        AwaitDeploy(web2, "1 of 1");
        CliResult start = web1.Cli("agent", $"-config-dir={web1.Folder}");
        Assert.Equal(78, start.ExitCode);
        Assert.All(
            [web1.Process.Output, start.Output, Check(web1), web1.Join(web2.Invite()).Output],
            text => Assert.Contains($"delete {file} and start", text, StringComparison.Ordinal));

        File.Delete(file);
        web1.Start().AwaitAlive(2);
        AwaitDeploy(web2, "2 of 2");
        Stop(web1);
        Fail(web2.Cli("event", "-wait=3s", "deploy", "2"), "web1", "1 of 2");
    }

    [Fact]
    public void A_retired_machine_can_be_set_up_for_another_cluster()
    {
        Machine web1 = First();
        web1.Run("leave");
        web1.Process.WaitForExit(Patience);
        File.Delete(web1.Configuration);
        File.Delete(web1.Keyring);

        Succeed(web1.Init());

        web1.Start().AwaitAlive(1);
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
