using System;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary>`serf reset`.</summary>
public sealed class ResetTests : InviteTest
{
    [Fact]
    public void A_reset_node_is_retired_and_can_join_again()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init("-event-handler=user=true", "-signer=anna:" + Convert.ToBase64String(new byte[32])));
        Machine web2 = Add("web2", web1.Start());

        web2.Reset();

        Assert.Equal(0, web2.Process.WaitForExit(Patience));
        Assert.False(Directory.Exists(web2.Folder));
        Assert.Contains("1 of 1", web1.Run("event", "-wait=30s", "deploy"), StringComparison.Ordinal);
        Assert.StartsWith("No node is set up", web2.Reset().Output, StringComparison.Ordinal);
        Succeed(web2.Join(web1.Invite()));
        web2.Start().AwaitAlive(2);
    }

    [Fact]
    public void A_node_that_demands_signed_events_leaves_no_file()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init());
        Write("web1/run-signer-anna.json", $$"""{ "signers": { "*": ["anna:{{Convert.ToBase64String(new byte[32])}}"] } }""");

        web1.Start().Reset();

        Assert.False(Directory.Exists(web1.Folder));
    }

    [Fact]
    public void The_files_of_the_operator_stay()
    {
        Machine web1 = First();
        string[] own =
        [
            Write("web1/deploy.sh", "true"), Write("web1/run-signer-rules.json", """{ "log_level": "warn" }"""),
            Write("web1/serf.json", "{ broken"), Write("web1/snapshot.txt", ""),
        ];

        web1.Reset();

        Assert.Equal(0, web1.Process.WaitForExit(Patience));
        Assert.Equal(own, Directory.GetFileSystemEntries(web1.Folder).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void A_directory_without_a_setup_is_left_alone()
    {
        Machine other = Blank("other");
        Directory.CreateDirectory(Path.Combine(other.Folder, "events"));
        Write("other/keyring", "mine");

        other.Reset();

        Assert.Equal(2, Directory.GetFileSystemEntries(other.Folder).Length);
    }

    [Fact]
    public void Without_a_terminal_it_only_warns_of_the_jobs()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init("-event-handler=one:mail=true"));
        web1.Start().Run("queue", "-drain");
        web1.Run("event", "-coalesce=false", "mail", "1");
        Eventually.True("the job waits", Patience, () => web1.Run("queue", "-list").Contains("mail", StringComparison.Ordinal));

        Fail(web1.Cli("reset", $"-dir={web1.Folder}"), "add -yes", "mail has 1 job", "will be lost", web1.Keyring);

        Assert.Contains("alive", web1.Run("members"), StringComparison.Ordinal);
        Assert.True(File.Exists(web1.Keyring));
    }

    [Theory]
    [InlineData("y", true)]
    [InlineData("", false)]
    [InlineData("yesterday", false)]
    public void In_a_terminal_it_asks(string answer, bool isReset)
    {
        Require.Tool("script");
        Machine web1 = Blank("web1");
        Succeed(web1.Init());

        CliResult result = CliResult.Of(
            "/bin/sh", "-c", $"echo {answer} | script -qec '{Binaries.Ours} reset -dir={web1.Folder}' /dev/null");

        Assert.Contains("[y/N]", result.Output, StringComparison.Ordinal);
        Assert.Equal((isReset ? 0 : 1, !isReset), (result.ExitCode, File.Exists(web1.Keyring)));
    }

    [Fact]
    public void A_stopped_node_names_what_remains_to_be_done()
    {
        Machine web2 = Add("web2", First());
        web2.Kill();

        Assert.Contains("serf force-leave -prune web2", web2.Reset().Error, StringComparison.Ordinal);

        Assert.False(Directory.Exists(web2.Folder));
    }

    [Fact]
    public void An_agent_that_cannot_be_reached_keeps_its_files()
    {
        Machine web1 = First();
        File.Delete(web1.Socket);

        Fail(web1.Cli("reset", "-yes", $"-dir={web1.Folder}"), "an agent still uses");

        Assert.True(File.Exists(web1.Keyring));
    }

    [Fact]
    public void The_agent_in_the_variable_is_not_the_one_that_is_reset()
    {
        Machine web1 = First();
        Machine web2 = Add("web2", web1);

        Succeed(web1.Cli("reset", "-yes", $"-dir={web2.Folder}"));

        Assert.Equal(0, web2.Process.WaitForExit(Patience));
        Assert.Contains("web1", web1.Run("members", "-status=alive"), StringComparison.Ordinal);
    }
}
