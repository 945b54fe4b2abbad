using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>A dry run exits with 0, and warns exactly if the real command then fails.</summary>
public sealed class DryRunTests : DeployCluster
{
    private const string Warning = "Warning: the real command would fail: ";

    [Fact]
    public void It_foresees_a_goal_that_is_out_of_reach()
    {
        const string Handler = "-event-handler=user:hello=true";
        Machine web1 = Server("web1", Web, Handler);
        ShutDown(Server("web2", Web, Handler), web1);

        Compare(web1, "run -n -- true", "at most 1 of 2 nodes can succeed, expected 2. Down: web2");
        Compare(web1, "run -n -batch=1 -- true", "Down: web2");
        Compare(web1, "run -n -expect=alive -- true", null);
        Compare(web1, "run -n -batch=1 -expect=1 -- true", null);
        Compare(web1, "run -n -node=web1 -- true", null);
        Compare(web1, "event -wait hello", "Down: web2");
        Compare(web1, "event -batch=1 hello", "Down: web2");
        Compare(web1, "event -wait -expect=alive typo", "no node has a handler");
        Compare(web1, "event -wait -expect=50% hello", null);
        Compare(web1, "event hello", null);
        Compare(web1, "deploy app v1 -- true", null);
        Compare(web1, "deploy app v2 -- true 2", null);
        Compare(web1, "rollback -expect=2 app", "at most 1 of 1 nodes can succeed, expected 2");
        Compare(web1, "rollback -expect=2 app", "have that version, expected 2");
        Compare(web1, "rollback -expect=1 app", null);
        Compare(web1, "deploy -expect=2 app v3 -- true 3", "expected 2");
    }

    [Fact]
    public void It_foresees_a_key_that_is_missing_or_not_listed()
    {
        Machine web = Server("web", Web);
        Machine.Succeed(CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("stranger")));

        Compare(web, $"deploy -sign={PathOf("typo")} app v1 -- true", "Error reading signing key");
        Compare(web, $"deploy -sign={PathOf("stranger")} app v1 -- true", "the key is not in run_signers on web");
        Compare(web, $"event -sign={PathOf("typo")} hello", "Error reading signing key");
        Compare(web, "deploy app v1 -- true", null);
        AssertEnds(0, Warning + "a command must be signed", web.Cli("deploy", "-dry-run", "app", "v2", "--", "true"));

        // It would have to ask for the passphrase, or to use up the pipe.
        string locked = Write("locked", "serf-signing-key 1 argon2id 3 65536 AAAA\n");
        Assert.DoesNotMatch("would fail", Anna(web, "run", "-n", "-dry-run", $"-sign={locked}", "true").Error);
        Assert.DoesNotMatch("would fail", Anna(web, "run", "-n", "-dry-run", "-sign=fd:0", "true").Error);
    }

    [Fact]
    public void It_foresees_that_the_files_are_gone()
    {
        Machine web1 = Server("web1", Web);
        Machine runner = Server("runner", "-ephemeral");
        Ship(web1, "v1");
        Compare(web1, "deploy -force app v1", null);
        ShutDown(web1, runner);
        runner.Run("tags", "-set", "role=web");

        AwaitMatch(runner, 0, Warning + "no live node has the files", "deploy", "-dry-run", "app", "v1");
    }

    /// <param name="reason">Null if the command succeeds.</param>
    private void Compare(Machine server, string line, string? reason)
    {
        string[] words = line.Split(' ');

        CliResult dry = Anna(server, [words[0], "-dry-run", .. words[1..]]);
        CliResult real = Anna(server, words);

        AssertEnds(0, reason is null ? "Dry run: nothing was sent\n$" : $"{Warning}.*{Regex.Escape(reason)}", dry);
        Assert.True(real.ExitCode == (reason is null ? 0 : 1), $"{line}: {real}");
    }
}
