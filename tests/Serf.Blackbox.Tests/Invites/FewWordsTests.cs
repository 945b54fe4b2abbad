using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary>Warnings are true, and people read only what is new.</summary>
public sealed class FewWordsTests : InviteTest
{
    [Fact]
    public void A_second_command_for_a_queue_is_refused_and_an_agent_that_has_one_raises_an_alarm()
    {
        const string Reason = "goes to only one of these handlers";
        Machine web1 = Blank("web1");
        Succeed(web1.Init("-event-handler=one:mail=cat", "-event-handler=one:mail,retries:1=cat", "-event-handler=one:other=./other"));
        Fail(web1.Init("-add-worker=one:mail=./work"), Reason);
        Assert.DoesNotContain("./work", File.ReadAllText(web1.Configuration), StringComparison.Ordinal);

        web1.Start();
        string second = Path.Combine(web1.Folder, "second.json");
        File.WriteAllText(second, """{"event_handlers": ["one:mail=./work"]}""");
        Fail(web1.Cli("reload"), Reason);
        Assert.DoesNotContain("./work", web1.Run("handlers"), StringComparison.Ordinal);

        web1.Kill();
        web1.Start().Process.WaitForOutput(Reason);
        Eventually.True("the alarm begins", Eventually.Patience, HasAlarm);
        web1.Run("reload");
        Succeed(web1.Init("-tag=role=web"));

        File.Delete(second);
        web1.Run("reload");
        Assert.False(HasAlarm());

        bool HasAlarm() => web1.Cli("top", "-format=json").Output.Contains("queue-shared", StringComparison.Ordinal);
    }

    [Fact]
    public void Only_the_check_of_a_whole_configuration_names_the_node_that_it_does_not_use()
    {
        Succeed(Blank("web1", ".serf").Init());
        Dictionary<string, string> home = new() { ["HOME"] = Folder };
        string file = Write("part.json", "{}");

        Assert.DoesNotContain("does not use", Check($"-config-file={file}"), StringComparison.Ordinal);
        Assert.Contains("is not encrypted", Check($"-config-dir={Folder}"), StringComparison.Ordinal);
        Assert.Contains("is not encrypted", Check("-node=other"), StringComparison.Ordinal);

        string Check(string flag) => CliResult.Of(Binaries.Ours, home, ["agent", "-check", "-bind=127.0.0.1", flag]).Error;
    }

    [Theory]
    [InlineData("script -qec '{0}' /dev/null </dev/null")]
    [InlineData("SERF_DEPLOY_NAME=handlers {0} 2>&1")]
    public void A_repeated_init_tells_a_person_only_what_has_changed(string shell)
    {
        Require.Tool("script");
        Machine web1 = Blank("web1");
        string[] flags = ["-allow-unsigned=mail", "-signer=anna:" + Convert.ToBase64String(new byte[32])];
        Assert.Contains("Created an encrypted cluster.", Init(flags), StringComparison.Ordinal);
        Assert.Matches("^Changed: tags.\nTo start the agent, run:\n", Init("-tag=role=web"));
        web1.Start();

        Assert.Equal("Changed: tags.\n", Init([.. flags, "-tag=role=db"]));
        Assert.Equal("This node is already set up, and no setting has changed.\n", Init(flags));
        Assert.Contains("without a signature: \"mail\", \"news\"", Init("-allow-unsigned=news"), StringComparison.Ordinal);
        Assert.EndsWith(
            $"This node is already in a cluster, and keeps its key ('serf reset' starts over). Its address is {web1.Gossip}. The agent is running.\n",
            Succeed(web1.Init(flags)),
            StringComparison.Ordinal);

        string Init(params string[] more)
        {
            string command = string.Join(' ', web1.Flags.Concat(more).Prepend($"{Binaries.Ours} init"));
            string line = shell.Replace("{0}", command, StringComparison.Ordinal);
            return Succeed(CliResult.Of("/bin/sh", "-c", line)).ReplaceLineEndings("\n");
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("-wait")]
    public void The_error_for_a_large_payload_names_the_ways_out(string flag)
    {
        Machine web1 = First();

        CliResult result = CliResult.Of(
            "/bin/sh", "-c", $"{Binaries.Ours} event -rpc-addr=unix://{web1.Socket} {flag} big {new string('x', 9400)} 2>&1");

        Assert.Matches("^Error sending event: .* before encoding. .*-file=.*\n$", result.Output);
    }
}
