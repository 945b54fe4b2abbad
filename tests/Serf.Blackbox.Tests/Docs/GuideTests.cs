using System;
using System.IO;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Docs;

/// <summary>
/// Runs blocks of docs/guide.md and the example deployment, with stand-ins for systemd and the application. Each server
/// has a directory for its files. <c>make fleet-test</c> runs the whole page on real systems.
/// </summary>
public sealed class GuideTests : BlackboxTest
{
    private const string SystemPath = "/(etc|srv|usr/local/bin|var/lib)/";

    private readonly Runbook _guide = Runbook.Of("guide.md", "operations.md", "cron.md");
    private readonly PageShell _shell;

    public GuideTests()
    {
        Require.Isolation();
        _shell = Keep(new PageShell(Folder));
        _shell.Run("mkdir bin build; export PATH=$PWD/bin:$PATH SERF_SIGN=$PWD/me.key TMPDIR=$PWD");
        string key = Run("serf keygen -sign=me.key").Trim();
        Write("signers.json", $$"""{ "run_signers": ["me:{{key}}"] }""");
    }

    [Fact]
    public void A_changed_password_restarts_the_application_and_a_new_server_gets_it_first()
    {
        DeployApplication();

        Run("printf \"PGPASSWORD='new one'\" > myapp.env; sh deploy/configure.sh v2 myapp.env");
        Assert.Equal("v2 new one web1\nv2 new one web3\n", Run("tail -qn 1 web?/srv/starts"));

        StartServer(5);
        Run(_guide["add"].Split('\n')[1]);
        Assert.Equal("v2 new one web5\n", Run("cat web5/srv/starts"));
        Assert.Equal(["v2"], Recorded("migrations"));
    }

    [Fact]
    public void A_release_from_a_fresh_checkout_is_the_same_version()
    {
        DeployApplication();
        Run("echo v3 > build/version\n" + _guide["migration"]);

        Run("touch -d yesterday build build/*; chmod -R g+w build deploy; mkdir build/.git\n" + _guide["migration"]);
        Run("serf rollback app");

        Assert.Equal("v2\nv2\n", Versions());
        Run("[ web1/srv/myapp/version -nt build/version ]");
    }

    [Fact]
    public void Uploads_survive_a_release_and_a_rollback()
    {
        DeployApplication();

        Run("echo cat > web1/srv/myapp/media/photo; mkdir build/media; echo dog > build/media/photo");
        Run(_guide["migration"] + "serf rollback app");

        Assert.Equal("cat\n", Run("cat web1/srv/myapp/media/photo"));
    }

    [Fact]
    public void The_worker_follows_releases_and_rollbacks()
    {
        const string SendJobs = "for n in 1 2 3 4; do serf event -wait mail $n; done > /dev/null; sort -u runs; rm runs";
        DeployApplication();
        Write("build/worker", $"version=$(cat version); while read -r job; do echo $version >> '{Folder}/runs'; echo ok; done");

        // With QUEUE, configure.sh would restart the agents, which takes systemd.
        Run("echo \"QUEUE_URL='/v1/event/mail'\" >> myapp.env; sh deploy/configure.sh v2 myapp.env");
        Run("echo \"QUEUE=mail WORKER='sh worker'\" >> deploy/settings.sh");
        foreach (string version in (string[])["v3", "v4"])
        {
            Run($"echo {version} > build/version; sh deploy/release.sh {version}");
            Assert.Equal($"{version}\n", Run(SendJobs));
        }

        Run("serf rollback app");
        Assert.Equal("v3\n", Run(SendJobs));

        Run("serf rollback app v2");
        Assert.DoesNotContain("one:mail", Run("serf handlers"), StringComparison.Ordinal);
    }

    [Fact]
    public void Mistakes_are_named_without_showing_a_secret()
    {
        CopyExample();
        StartServer(1);
        Write("myapp.env", "# A comment\nPGPASSWORD=open sesame\n");

        Assert.Equal(
            "Line 2 of myapp.env must have the form NAME='value', without a single quote in the value\n",
            Run("! " + _guide["config"]));
        Assert.Contains("Run configure.sh first", Run("! " + _guide["migration"]), StringComparison.Ordinal);
        Assert.Equal(
            "JOB_TIME in deploy/settings.sh must be a time of the form HH:MM\n",
            Run("echo JOB_TIME=2.30 >> deploy/settings.sh; ! " + _guide["cron"]));
    }

    [Fact]
    public void A_failed_migration_is_repeated_and_a_trial_is_undone_or_finished()
    {
        DeployApplication();
        Run("echo v3 > build/version; touch build/bad-migration; ! " + _guide["migration"]);
        Assert.Equal("v2\nv2\n", Versions());
        Run("rm build/bad-migration\n" + _guide["migration"] + "serf rollback app");
        Assert.Equal("v2\nv2\n", Versions());

        Run("serf rollback app v3; echo v4 > build/version\n" + _guide["trial"]);
        Assert.Equal("v3\nv4\n", Versions());
        Run(_guide["trial-undo"]);
        Assert.Equal("v3\nv3\n", Versions());
        Run(_guide["trial"] + _guide["trial-finish"]);
        Assert.Equal("v4\nv4\n", Versions());
        Assert.Equal(["v2", "v3", "v3", "v4", "v4"], Recorded("migrations"));
    }

    [Fact]
    public void A_removed_application_is_gone_and_reaches_no_new_server()
    {
        DeployApplication();
        Run(_guide["cron"]);

        // The command would be too long with the test's absolute paths.
        Run(Regex.Replace(_guide["app-removal"], SystemPath, "$1/")
            .Replace("rm -rf", $"cd {Folder}/$SERF_SELF_NAME && rm -rf", StringComparison.Ordinal));
        Run("serf deploy later v1 -- true");
        StartServer(5);
        Run("serf wait -node=web5 -tag=kept.later=v1");

        Assert.Equal("web1/var/lib/myapp\nweb3/var/lib/myapp\n", Run("find web? -name 'myapp*'"));
    }

    [Fact]
    public void Cron_jobs_log_their_errors_and_can_be_repeated_by_hand()
    {
        WriteTool("systemd-cat", """name=$2; shift 2; exec "$@" >> "$name.journal" 2>&1""");
        WriteProgram("build/invoices", "#!/bin/sh\necho sent\n");
        DeployApplication();
        Run(_guide["cron"]);
        _shell.Run("export SERF_SELF_NAME=web1 PATH=$PWD/web1/usr/local/bin:$PATH");

        WriteTool("python3", "echo no room >&2; exit 1");
        Run("! " + CommandAfter("root", Run("cat web1/etc/cron.d/myapp")));
        Assert.Contains("no room", Recorded("cleanup.journal"));

        WriteTool("python3", "echo saved");
        Assert.Equal("saved\n", Run(CommandAfter("sudo", _guide["cron-repeat"])));

        Run(CommandAfter("root", Adapted(_guide["monthly.cron"])));
        Assert.Equal(["sent"], Recorded("invoices.journal"));

        static string CommandAfter(string word, string text) => text.Split($" {word} ")[1];
    }

    [Theory]
    [InlineData(@"sed 's/$/\r/'", "has CRLF")]
    [InlineData(@"tr '\n' '\r'", "has CRLF or CR")]
    [InlineData(@"sed '1s/^/\xef\xbb\xbf/'", "has a byte-order mark")]
    [InlineData("iconv -t UTF-16", "seems to be UTF-16")]
    [InlineData(@"sed '1s/$/\xe4/'", "is not UTF-8")]
    [InlineData("sed d", "is empty")]
    public void A_file_in_another_format_is_refused_with_the_cause(string conversion, string cause)
    {
        CopyExample();
        Write("myapp.env", Examples.Deployment("myapp.env.example"));
        foreach (string file in (string[])["myapp.env", "deploy/settings.sh"])
        {
            Run($"{conversion} < {file} > saved; mv saved {file}");
            Assert.StartsWith($"{file} {cause}", Run("! " + _guide["config"]), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_freeze_stops_releases_until_it_ends()
    {
        DeployApplication();
        Run(OnServers(_guide["freeze"]) + "echo v3 > build/version");
        Assert.Contains("Releases are frozen", Run("! " + _guide["migration"]), StringComparison.Ordinal);
        Assert.Equal("v2\nv2\n", Versions());

        Run(OnServers(_guide["unfreeze"]) + _guide["migration"]);
        Assert.Equal("v3\nv3\n", Versions());

        string OnServers(string command) => Regex.Replace(Adapted(command), " -- (.*)", " -- '$1'");
    }

    [Fact]
    public void Only_the_chosen_server_runs_the_pipes_of_a_cron_job()
    {
        WriteTool("myapp-run", "echo row");
        WriteTool("systemd-cat", "shift 2; exec \"$@\"");
        StartServer(1);
        StartServer(3);
        Run("serf wait -alive=2; serf queue -create myapp-jobs");
        string backup = Adapted(_guide["backup.cron"]).Split(" root ")[1];

        Run("export SERF_SELF_NAME=web1; " + backup);
        Assert.Equal("", Run("export SERF_SELF_NAME=web3 SERF_RPC_ADDR=127.0.0.3:7373; ! " + backup));
        Assert.Equal("web1/srv/db.sql.gz\nrow\n", Run("ls web?/srv/db*; zcat web?/srv/db*"));
        Assert.Equal("600\n", Run("stat -c %a web1/srv/db.sql.gz"));

        Run(_guide["due.cron"].Split(" root ")[1]);
        Assert.Contains("row", Run("serf queue -list myapp-jobs"), StringComparison.Ordinal);
    }

    [Fact]
    public void The_cron_job_for_due_jobs_fails_if_their_listing_does()
    {
        WriteTool("myapp-run", "exit 7");
        WriteTool("systemd-cat", "shift 2; exec \"$@\"");
        StartServer(1);
        Run("serf queue -create myapp-jobs");

        Assert.Contains("exit status 7", Run("! " + _guide["due.cron"].Split(" root ")[1]), StringComparison.Ordinal);
    }

    [Fact]
    public void A_freeze_lets_a_trial_finish_and_a_named_version_return()
    {
        DeployApplication();
        Run("echo v4 > build/version\n" + _guide["trial"]);
        Run("touch web1/etc/myapp.frozen web3/etc/myapp.frozen\n" + _guide["trial-finish"]);
        Assert.Equal("v4\nv4\n", Versions());

        Run("! sh deploy/release.sh v5");
        Assert.Contains("has changed no node", Run("! serf rollback app"), StringComparison.Ordinal);
        Run("serf rollback app v2");
        Assert.Equal("v2\nv2\n", Versions());
    }

    private void CopyExample()
    {
        Run($"cp -r '{Examples.Folder}/deployment' deploy");
        foreach (string file in Directory.GetFiles(PathOf("deploy"), "*", SearchOption.AllDirectories))
        {
            // The check in configure.sh is in double quotes, but only the server knows its name.
            string text = Adapted(File.ReadAllText(file));
            File.WriteAllText(file, Regex.Replace(text, @"(?<=-check=.*)(?=\$SERF_SELF_NAME)", @"\"));
        }

        Run("echo DRAIN_SECONDS=0 PAUSE_SECONDS=0.01 UPTIME_SECONDS=0 DOMAIN=localhost >> deploy/settings.sh");
    }

    /// <summary>Follows the guide up to the release of v2, on web1 and web3.</summary>
    private void DeployApplication()
    {
        WriteTool("systemctl", """
            [ "$1" = restart ] || exit 0
            [ ! -e /etc/myapp.env ] || . /etc/myapp.env
            echo "$(cat /srv/myapp/version) $PGPASSWORD $NODE_NAME" >> /srv/starts
            """);
        WriteTool("curl", "[ -e /srv/starts ]");
        WriteTool("runuser", "shift 3; exec \"$@\"");
        WriteTool("python3", $"""cat version >> '{Folder}/migrations'; [ "$PGPASSWORD" ] && [ ! -e bad-migration ]""");
        WriteTool("useradd", "");
        WriteTool("chown", "");
        CopyExample();
        Write("myapp.env", Examples.Deployment("myapp.env.example"));
        StartServer(1);
        StartServer(3);
        Run("serf wait -alive=2");
        Run("echo v2 > build/version\n" + Adapted(_guide["config"] + _guide["release"]));
    }

    private void StartServer(int number) => Run($"""
        mkdir -p web{number}/srv web{number}/etc/systemd/system web{number}/etc/cron.d web{number}/usr/local/bin
        mkdir -p web{number}/etc/serf web{number}/var/lib/serf; cp signers.json web{number}/etc/serf
        serf agent -node=web{number} -bind=127.0.0.{number} -rpc-addr=127.0.0.{number}:7373 -tag=role=web \
            -config-dir=web{number}/etc/serf -event-store=events{number} \
            {(number == 1 ? "" : "-join=127.0.0.1")} > web{number}.log 2>&1 &
        serf wait -rpc-addr=127.0.0.{number}:7373
        """);

    /// <summary>Moves the paths into the server's directory, and shortens the waits.</summary>
    private string Adapted(string text)
    {
        string moved = Regex.Replace(text, SystemPath, path => $"{Folder}/$SERF_SELF_NAME{path.Value}");
        return Regex.Replace(moved, @"-pause=\w+", "-pause=10ms");
    }

    private void WriteTool(string name, string script) => WriteProgram($"bin/{name}", $"#!/bin/sh\n{Adapted(script)}\n");

    private string Versions() => Run("cat web?/srv/myapp/version");

    /// <summary>Runs commands that must all succeed, and returns their output.</summary>
    private string Run(string commands)
    {
        string output = _shell.Run($"(set -e\n{commands}\n)");
        Assert.False(output.TrimEnd().Split('\n')[^1].StartsWith("status ", StringComparison.Ordinal), $"{commands}\n{output}");
        return output;
    }
}
