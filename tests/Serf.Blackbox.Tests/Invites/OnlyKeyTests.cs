using System;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary><c>serf init -only-key</c>.</summary>
public sealed class OnlyKeyTests : InviteTest
{
    [Fact]
    public void The_nodes_with_the_new_key_find_each_other_and_leave_the_old_one_and_its_tokens_out()
    {
        Machine web1 = First();
        Machine web2 = Add("web2", web1);
        Machine stolen = Add("web3", web1);
        string token = web1.Invite();
        string[] old = stolen.Keys;

        foreach (Machine good in (Machine[])[web1, web2])
        {
            good.Process.Send(Signal.Terminate);
            good.Process.WaitForExit(Patience);
            Assert.Contains("To start the agent", Succeed(Replace(good, Keys.First)), StringComparison.Ordinal);
            good.Start();
        }

        web1.Run("wait", "-name=web2");
        web2.Run("wait", "-name=web1");
        Assert.All([web1, web2], good => Assert.Equal([Keys.First], good.Keys));
        Fail(stolen.Cli("join", web1.Gossip));
        Fail(Blank("web4").Join(token, "-timeout=1s"));
        Assert.Equal(old, stolen.Keys);
        Add("web5", web1);
    }

    [Fact]
    public void A_mistake_keeps_the_key_and_the_invites()
    {
        Machine web1 = Blank("web1");
        string anna = Succeed(web1.Cli("keygen", $"-sign={PathOf("anna")}")).Trim();
        Fail(Replace(web1, Keys.First), "no node");
        Succeed(web1.Init($"-signer=anna:{anna}"));
        string token = web1.Start().Invite();
        string[] old = web1.Keys;
        string inside = $"echo {Keys.First} | {Binaries.Ours} init -dir={web1.Folder} -only-key=-";

        Fail(Replace(web1, Keys.First), "the agent is running");
        Fail(web1.Cli("run", $"-sign={PathOf("anna")}", inside), "every member may have seen the key");
        web1.Kill();
        Fail(Replace(web1, ""), "empty");
        Fail(Replace(web1, "AAAA"), "must be one key");
        Fail(Replace(web1, token), "must be one key");
        Fail(Replace(web1, anna), "is a gossip key");
        Fail(web1.Cli("init", $"-dir={web1.Folder}", $"-only-key={Keys.First}"), "on stdin");
        Write("web1/open.json", """{"encrypt_verify_incoming": false}""");
        Fail(Replace(web1, Keys.First), "without encryption");
        File.Delete(PathOf("web1/open.json"));

        Assert.Equal(old, web1.Keys);
        Add("web2", web1.Start(), token);
    }

    [Fact]
    public void A_service_restarts_with_the_key()
    {
        Require.Superuser();
        Require.MountNamespaces();
        ServiceMachine machine = Keep(new ServiceMachine(PathOf("web1")));
        machine.Run($"./serf init -service -node=web1 -bind={NextAddress()}:{Agent.GossipPort}; serf invite");
        string replace = $"echo {Keys.First} | serf init -only-key=- 2>&1";
        string invites = machine.Run("serf invite -list");

        Assert.DoesNotContain("Warning", machine.Run(replace), StringComparison.Ordinal);

        Assert.EndsWith($"\n\n{Keys.First}  [1/1]\n", machine.Run("serf keys -list"), StringComparison.Ordinal);
        Assert.NotEqual(invites, machine.Run("serf invite -list"));
        Assert.Contains("has that key already", machine.Run(replace), StringComparison.Ordinal);
    }

    private static CliResult Replace(Machine machine, string key) => CliResult.Of(
        "sh", "-c", "echo \"$1\" | \"$0\" init -dir=\"$2\" -only-key=-", Binaries.Ours, key, machine.Folder);
}
