using System;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary><c>serf run</c>: who may run a command, where it runs, and what is printed.</summary>
public sealed class RunTests : CommandCluster
{
    [Fact]
    public void Output_goes_to_stdout_failures_to_stderr_and_every_node_records_who_ran_what()
    {
        Agent[] webs = Webs(3, "-tag=role=web");
        Node("db", webs[0], AllowsAnna);
        const string Command = "cat; ls; echo $SERF_SIGNER; [ $SERF_SELF_NAME != web2 ] || { printf no >&2; exit 3; }";

        CliResult result = RunAsAnna(webs[0], "-tag=role=web", "--", Command);

        Assert.Equal(["web1 | anna", "web2 | anna", "web2 | no", "web3 | anna"], result.Output.Split('\n')[..^1].Order());
        Assert.Matches(@"^web2: failed: exit status 3 after \S+\n2 of 3 nodes succeeded \(\d+-\w{16}\)\n$", result.Error);
        Assert.Equal(1, result.ExitCode);
        webs[1].Process.WaitForOutput($"of anna: exit status 3: \"{Command}\"");
        AwaitOutput(webs[2], $"{Command}: ok", "history");
        Assert.Contains("signed by anna", webs[2].Run("history"), StringComparison.Ordinal);
        Assert.Equal(0, RunAsAnna(webs[0], "-tag=role=web", "-expect=2", Command).ExitCode);
    }

    [Fact]
    public void Only_run_signers_allows_a_command_and_no_handler_receives_it()
    {
        string handler = $"-event-handler=user={Recorder("events")}";
        Agent web = Node("web", null, AllowsAnna, handler, $"-event-handler=one:run={Recorder("events")}");
        Node("star", web, Setting($"\"signers\": {{\"*\": [\"anna:{AnnasKey}\"]}}"), handler);
        Joined(new Agent(Binaries.Ours, "bare", NextAddress(), []), web);
        NewKey("bob");

        CliResult anna = RunAsAnna(web, Mark);
        AssertEnds(1, "star: refused: run_signers is not set", anna);
        AssertEnds(1, "bare: refused: run_signers is not set", anna);
        AssertEnds(1, "web: refused: the key is not in run_signers", web.Cli("run", $"-sign={PathOf("bob")}", Mark));
        AssertEnds(1, "must be signed", CliResult.Of("env", "-u", "SSH_AUTH_SOCK", Binaries.Ours, "run", Mark));
        Assert.Equal(["web"], Recorded("runs"));
        Assert.Empty(Recorded("events"));

        // An ordinary event of that name is no command, whoever signs it.
        AssertEnds(0, "star: ok", Deploy(web, $"-sign={PathOf("anna")}", "run", Mark));
        Assert.Equal(["web"], Recorded("runs"));
    }

    [Fact]
    public void A_signer_takes_the_right_of_another_away_with_a_command()
    {
        string directory = Directory.CreateDirectory(PathOf("config")).FullName;
        Write("config/bob.json", $"{{\"run_signers\": [\"bob:{NewKey("bob")}\"]}}");
        Agent web = Node("web", null, AllowsAnna, $"-config-dir={directory}");
        Assert.Equal(0, web.Cli("run", $"-sign={PathOf("bob")}", "true").ExitCode);

        AssertEnds(0, "1 of 1", RunAsAnna(web, $"rm {directory}/bob.json && {Binaries.Ours} reload"));

        AssertEnds(1, "the key is not in run_signers", web.Cli("run", $"-sign={PathOf("bob")}", Mark));
        Assert.Empty(Recorded("runs"));
    }

    [Fact]
    public void A_batch_gets_its_own_copies_of_the_files_and_a_failure_stops_the_rollout()
    {
        Agent[] webs = Webs(3);
        string script = Write("install", $"""
            #!/bin/sh -e
            cmp app.tar {PathOf("app.tar")}
            echo changed >> app.tar
            pwd >> {PathOf("directories")}
            [ $SERF_SELF_NAME != web2 ]
            """);
        string[] files = [$"-file={script}", Archive()];

        AssertEnds(1, "(?s)1 of 2 nodes succeeded, 1 not begun.*serf run .*-after=web2", RunAsAnna(webs[0], [.. files, "-batch=1", "./install"]));
        AssertEnds(1, "2 of 3 nodes succeeded", RunAsAnna(webs[0], [.. files, "./install"]));

        Assert.Equal(5, Recorded("directories").Distinct().Count());
        Eventually.True("the directories are removed", Patience, () => !Recorded("directories").Any(Directory.Exists));
    }

    [Fact]
    public void Equal_outputs_are_printed_once()
    {
        Agent[] webs = Webs(3);

        CliResult result = RunAsAnna(webs[0], "-group", "echo same; [ $SERF_SELF_NAME != web1 ] || echo more; false");

        Assert.Equal("web2, web3 (2 nodes)\n  | same\nweb1\n  | same\n  | more\n", result.Output);
        Assert.StartsWith("web1, web2, web3: failed: exit status 1\n0 of 3", result.Error, StringComparison.Ordinal);
        AssertEnds(0, "web2, web3: no output\n3 of 3", RunAsAnna(webs[0], "-group", "[ $SERF_SELF_NAME != web1 ] || echo more"));
        Assert.StartsWith("3 of 3", RunAsAnna(webs[0], "-group", "true").Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_stop_with_a_wrong_ID_says_so() =>
        AssertEnds(1, "Not known to 2 nodes: web1, web2; the ID is wrong", RunAsAnna(Webs(2)[0], "-stop=1-52c0a1be77d3f219"));

    [Fact]
    public void A_ninth_command_is_refused_and_never_starts()
    {
        Agent web = Webs(1)[0];
        SerfProcess[] running = [.. Enumerable.Range(0, 8).Select(_ => BeginAsAnna(web, $"{Mark}; {Await("go")}"))];
        AwaitRecorded("runs", 8, Patience);

        AssertEnds(1, "refused: busy", RunAsAnna(web, Mark));
        Write("go", "");

        Assert.All(running, process => Assert.Equal(0, process.WaitForExit(Patience)));
        Assert.Equal(0, RunAsAnna(web, "true").ExitCode);
        Assert.Equal(8, Recorded("runs").Length);
    }

    [Fact]
    public void Bad_command_lines_send_nothing()
    {
        Agent web = Webs(1)[0];

        AssertEnds(1, "too long.*-file=", RunAsAnna(web, "echo", new string('x', 600)));
        AssertEnds(1, "-node follows the command", RunAsAnna(web, "reboot", "-node=web9"));
        AssertEnds(1, "no member is named 'web9'", RunAsAnna(web, "-node=web9", "true"));
        AssertEnds(1, "A command must be specified", RunAsAnna(web, " "));
        AssertEnds(1, "-timeout must be positive", RunAsAnna(web, "-timeout=0", "true"));
        AssertEnds(1, "Invalid ID", RunAsAnna(web, "-stop=last"));
        Assert.DoesNotContain("anna", web.Run("history"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_node_with_a_full_disk_refuses_the_command()
    {
        Require.MountNamespaces();
        Agent web = Webs(1)[0];
        NodeWithSmallDisk("small", web, AllowsAnna);

        // Output that the disk has no room for is kept in memory.
        CliResult filled = RunAsAnna(web, "-node=small", "cat /dev/zero > ../../../filler 2> /dev/null; seq 5000");
        Assert.Equal(5000, Regex.Count(filled.Output, @"small \| \d+\n"));

        // The last pages of its files still have room for a few commands.
        int count = 0;
        CliResult result;
        while ((result = RunAsAnna(web, "-node=small", Mark)).ExitCode == 0 && count < 200)
        {
            count++;
        }

        AssertEnds(1, "small: refused: .*no space left", result);
        Assert.Equal(count, Recorded("runs").Length);
    }

    [Fact]
    [Trait("Client", "Native")]
    public void The_recipe_deploys_an_application_to_three_fresh_servers()
    {
        Require.Isolation("ip");
        Runbook page = new(Path.Combine(Binaries.RepositoryRoot(), "docs", "deploys.md"));
        Runbook setup = new(Path.Combine(Binaries.RepositoryRoot(), "docs", "setup.md"));
        Servers servers = Keep(new Servers(Folder, 3));
        string token = Regex.Match(servers.On(1, setup["first"]), @"serf1:\S+").Value;
        string others = setup["others"].Replace("TOKEN", token, StringComparison.Ordinal);
        Assert.All([2, 3], n => Assert.Matches(@"\bme\b", servers.On(n, others)));
        Assert.All([1, 2, 3], n => servers.On(n, "serf tags -set role=web"));
        servers.On(1, "serf wait -alive=3 -tag=role=web; mkdir build; echo 1.2.3 > build/VERSION; touch build/myapp.service");

        // `make fleet-test` runs the page as written, with systemd.
        string output = servers.On(1, "export SERF_SIGN=me.key\n" + page["deploy"]
            .Replace("/srv/myapp", "~/app", StringComparison.Ordinal)
            .Replace("/etc/systemd/system", "~", StringComparison.Ordinal)
            .Replace("sleep 5", "sleep 0", StringComparison.Ordinal)
            .Replace("-pause=2s", "-pause=10ms", StringComparison.Ordinal)
            .Replace("curl -fsS localhost:8080", "cat ~/app/VERSION", StringComparison.Ordinal)
            .Replace("systemctl", "true", StringComparison.Ordinal));

        Assert.Contains("3 of 3 nodes succeeded\n", output, StringComparison.Ordinal);
        Assert.Contains("Kept app v1.", output, StringComparison.Ordinal);
        Assert.All([1, 2, 3], n => Assert.Equal("1.2.3\n", servers.On(n, "cat app/VERSION")));
    }
}
