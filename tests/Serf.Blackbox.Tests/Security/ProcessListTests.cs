using System;
using System.IO;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Security;

/// <summary>Keys and tokens of the command line, as other users see them.</summary>
public sealed class ProcessListTests : InviteTest
{
    private const string Key = "5K9OtfP7efFrNKe5WCQvXvnaXJ5cWP0SvXiwe0kkjM4=";

    [Fact]
    public void The_agent_and_a_command_use_their_secrets_and_do_not_show_them()
    {
        Agent agent = Start("a", $"-encrypt={Key}", "-rpc-auth-file=" + Write("token", "sesame"));
        SerfProcess monitor = Keep(new SerfProcess(Binaries.Ours, ["monitor", "-rpc-auth", "sesame", $"-rpc-addr={agent.Rpc}"]));
        monitor.WaitForOutput("Serf agent starting", Machine.Patience);

        Assert.Contains($"\0-encrypt={new string('x', Key.Length)}\0", ArgumentsOf(agent.Process), StringComparison.Ordinal);
        Assert.EndsWith($"\0-rpc-auth\0xxxxxx\0-rpc-addr={agent.Rpc}\0", ArgumentsOf(monitor), StringComparison.Ordinal);
        agent.Run("reload", "-rpc-auth=sesame");
        Assert.Contains(Key, agent.Run("keys", "-rpc-auth=sesame", "-list"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_join_that_waits_for_its_inviter_does_not_show_the_token()
    {
        Machine web = First();
        string token = web.Invite();
        web.Kill();

        SerfProcess join = Keep(new SerfProcess(Binaries.Ours, ["join", .. Blank("web2").Flags, "-timeout=5m", token]));
        Eventually.True("the wait", Machine.Patience, () => join.Error.Contains("Waiting for", StringComparison.Ordinal));

        Assert.DoesNotContain(token, ArgumentsOf(join), StringComparison.Ordinal);
        web.Start();
        Assert.Equal(0, join.WaitForExit(Machine.Patience));
    }

    private static string ArgumentsOf(SerfProcess process) => File.ReadAllText($"/proc/{process.Id}/cmdline");
}
