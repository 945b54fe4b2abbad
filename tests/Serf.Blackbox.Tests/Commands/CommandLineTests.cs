using System;
using System.Linq;
using System.Text.Json;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>A command line of <c>serf run</c> or <c>serf event</c> does what was typed, or nothing.</summary>
public sealed class CommandLineTests : CommandCluster
{
    [Fact]
    public void A_slip_is_refused_with_the_right_spelling_and_nothing_runs()
    {
        Agent web = Node("web1", null, AllowsAnna, "-tag=role=web", Handler("user"));
        Node("db1", web, AllowsAnna, "-tag=role=db", Handler("user"));
        string command = $"cd /; {Mark}";
        string second = Write("second.conf", "b");
        (string[] Words, string Advice)[] runs =
        [
            (["-tag=role=", command], @"-tag='role=\^\$'"),
            (["-tag=role=w*", command], @"-tag='role=\^w\.\*\$'"),
            (["-tag=role=*eb", command], @"-tag='role=\^\.\*eb\$'"),
            (["-tag=role=web|", command], "also selects the nodes without that tag"),
            (["-node=,", command], "no member is named"),
            (["-node=web1,wbe2", command], "no member is named 'wbe2'"),
            (["web1", "--", command], "-node=web1"),
            (["root@web1", command], "-node=web1"),
            (["web1,db1", command], "-node=web1,db1"),
            (["wbe1", "--", command], "-node=web1"),
            (["web", "--", command], @"-tag='role=\^web\$'"),
            (["role=web", "touch", "ran"], "Write -tag=role=web"),
            (["\u2013tag=role=web", command], "Write -tag="),
            (["all", "--", command], "runs on all nodes"),
            ([Archive(), second, "--", command], $"-file={second}"),
            (["", command], "Is a variable empty"),
            (["root@web1.example.com", command], "would run as a program"),
            (["webservers", "--", command], "Select nodes with -node or -tag"),
            ([Archive(), "web1:/srv/"], "-node=web1"),
            ([Archive(), second, command], $"-file={second}"),
            (["-h", "web1", "--", command], "did not run"),
            (["--limit=web1", command], "did you mean \"-node\""),
            (["-batch=1", "-after=", command], "-after needs a node name"),
            ([command, "-dry-run"], "-dry-run follows the command"),
            ([command, Archive()], "-file follows the command"),
            (["-batch=1", command, "-check=false"], "-check follows the command"),
            (["-batch=1", command, "-reboot"], "-reboot follows the command"),
        ];
        (string[] Words, string Advice)[] events =
        [
            (["-tag=role=", "deploy"], "has no expression"),
            (["deploy", "-batch=1"], "-batch follows"),
            (["deploy", "--node=web1"], "-node follows"),
            (["deploy", Archive()], "-file follows"),
            (["web1", "--", "deploy"], "-node=web1"),
            ([Archive(), second, "deploy"], $"-file={second}"),
        ];

        Assert.All(runs, slip => AssertEnds(1, slip.Advice, RunAsAnna(web, slip.Words)));
        Assert.All(events, slip => AssertEnds(1, slip.Advice, Deploy(web, slip.Words)));

        AssertEnds(0, "1 of 1", Deploy(web, "-node=db1", "deploy", "--", "-batch=1"));
        Assert.Equal(["db1 -batch=1 1"], Recorded("runs"));
    }

    [Fact]
    public void Two_filters_on_one_tag_both_apply()
    {
        Agent first = Node("both", null, AllowsAnna, "-tag=groups=staging,web", Handler());
        Node("production", first, AllowsAnna, "-tag=groups=production,web", Handler());
        Node("db", first, AllowsAnna, "-tag=groups=staging,db", Handler());
        string[] filters = ["-tag=groups=(.*,)?staging(,.*)?", "-tag=groups=(.*,)?web(,.*)?"];

        AssertEnds(0, "1 of 1", RunAsAnna(first, [.. filters, Mark]));
        AssertEnds(0, "1 of 1", RunAsAnna(first, [.. filters, "-batch=1", Archive(), Mark]));
        AssertEnds(0, "1 of 1", Deploy(first, [.. filters, "deploy", "v1"]));
        AssertEnds(1, "no member matches", RunAsAnna(first, "-tag=groups=production.*", "-tag=groups=.*db", Mark));

        Assert.Equal(["both", "both", "both v1 1"], Recorded("runs"));
    }

    [Fact]
    public void The_flags_of_the_command_and_the_script_of_its_shell_stay_whole()
    {
        Agent web = Webs(1)[0];

        AssertEnds(0, @"web1 \| -h -v --help --version\n", RunAsAnna(web, "echo", "-h", "-v", "--help", "--version"));
        AssertEnds(1, "exit status 3", RunAsAnna(web, "--", "sh", "-ec", "echo \"it's\"; exit 3"));
        AssertEnds(0, "splits 'a  b'", RunAsAnna(web, "echo", "a  b"));
        AssertEnds(0, "Usage: serf run", RunAsAnna(web, "-node", "web1", "-h"));
    }

    [Fact]
    public void Names_that_exceed_the_size_of_an_event_select_their_nodes()
    {
        string[] names = [.. Enumerable.Range(1, 5).Select(number => $"{new string('n', 110)}.{number}.internal")];
        Agent ci = Node("ci", null, AllowsAnna, Handler());
        Array.ForEach(names, name => Node(name, ci, AllowsAnna, Handler()));
        string list = "-node=" + string.Join(',', names[..4]);

        AssertEnds(0, "4 of 4", RunAsAnna(ci, list, Mark));
        AssertEnds(0, "4 of 4", RunAsAnna(ci, list, "-batch=2", Archive(), Mark));
        AssertEnds(0, "4 of 4", Deploy(ci, list, Archive(), "deploy", "v1"));

        Assert.Equal(names[..4], Recorded("runs").Select(line => line.Split(' ')[0]).Distinct().Order());
        AssertEnds(1, "the command is too long: it has 600 bytes", RunAsAnna(ci, list, new string('x', 600)));
    }

    [Fact]
    public void A_dry_run_prints_the_plan_and_sends_nothing()
    {
        Agent[] webs = Webs(3, Handler());
        Node("idle", webs[0]);

        CliResult run = webs[0].Cli("run", "-dry-run", "-batch=2", "-node=web1,web2,web3", Archive(), "sh", "-c", "a b");
        CliResult deploy = webs[0].Cli("event", "-dry-run", "deploy", "v\x1b");
        CliResult json = webs[0].Cli("event", "-dry-run", "-format=json", "-batch=3", "deploy");

        Assert.Equal(
            new CliResult(
                "Command: sh -c 'a b'\nFile: app.tar (700 kB)\nBatch 1 of 2: web1, web2\nBatch 2 of 2: web3\n",
                "Dry run: nothing was sent\nWarning: the real command would fail: a command must be signed. Use -sign=KEY, "
                + "set SERF_SIGN, or start ssh-agent. sudo passes these on only with --preserve-env\n",
                0),
            run);
        Assert.Equal("Event: deploy\nPayload: v\\x1b\nNodes: idle (no handler), web1, web2, web3\n", deploy.Output);
        JsonElement batches = JsonDocument.Parse(json.Output).RootElement.GetProperty("batches");
        Assert.Equal("web3", batches[1][0].GetProperty("node").GetString());
        AssertEnds(1, "no member matches", webs[0].Cli("run", "-dry-run", "-tag=role=db", "true"));
        Assert.Empty(Stored("web1"));
        Assert.DoesNotMatch("deploy|a b", webs[0].Run("history"));
    }
}
