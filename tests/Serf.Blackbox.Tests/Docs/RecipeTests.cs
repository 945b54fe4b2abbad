using System;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Docs;

/// <summary>
/// Runs each recipe in docs/recipes.md with the real tools, in a network namespace. Node N has the address 127.0.0.N.
/// The files come from the page; their absolute paths are moved into the test's directory.
/// </summary>
public sealed partial class RecipeTests : BlackboxTest
{
    private const string Units = "/etc/systemd/system/";

    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);
    private static readonly string _server = Path.Combine(Binaries.RepositoryRoot(), "tests/system/balancer/server.py");

    private readonly Runbook _page = Runbook.Of("recipes.md", "deploys.md");
    private readonly PageShell _shell;

    public RecipeTests()
    {
        _shell = Keep(new PageShell(Folder));
        Run($"PATH={Folder}/usr/local/bin:$PATH; export no_proxy='*'");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_event_deploys_a_commit_also_on_returning_and_new_servers(bool isSigned)
    {
        Require.Isolation("git");
        const string Handler = "/etc/serf/handlers/deploy";
        Install(Handler, _page[Handler].Replace("/srv/site", "/srv/$SERF_SELF_NAME", StringComparison.Ordinal));
        Install("/usr/local/bin/systemctl", "#!/bin/sh\ncp version running\n");
        string flags = $"-tag=role=web -config-file={Install("/etc/serf/deploy-commit.json")} {SignerFlag(isSigned)}";
        Run("git init -q . && git config user.name me && git config user.email me@example.com");
        Commit("v0");
        Run("for n in 1 2 3; do git clone -q . srv/web$n; done");
        Start(1);
        Start(2);
        AwaitMembers(2);

        Commit("v1");
        Run(_page["deploy-commit"]);
        Assert.Equal("v1\nv1\n", Run("cat srv/*/running"));
        Assert.Contains("invalid commit", Run("! serf event -wait deploy origin/HEAD"), StringComparison.Ordinal);
        Run("! serf event -wait deploy 0123456789abcdef");

        Run("kill -KILL $agent2");
        Await("serf members -status=failed | cut -d' ' -f1", "web2");
        Commit("v2");
        Run("! " + _page["deploy-commit"]);
        Start(2);
        Await("cat srv/*/running", "v2", "v2");

        AwaitMembers(2);
        Commit("v3");
        Run(_page["keep-commit"]);
        Start(3);
        Await("cat srv/*/running", "v3", "v3", "v3");

        void Start(int node) => StartAgent(node, $"web{node}", $"-event-store=events{node} {flags}");

        void Commit(string version) => Run($"echo {version} > version && git add version && git commit -qm {version}");
    }

    [Fact]
    public void The_list_of_peers_follows_joins_leaves_and_failures()
    {
        Require.Isolation();
        const string List = "cat srv/peers/list";
        Install("/etc/serf/handlers/add-peers");
        Install("/etc/serf/handlers/remove-peers");
        Run(@"mkdir -p srv/peers; printf 'web\t127.0.0.9\n' > srv/peers/list");
        StartAgent(1, "web", $"-config-file={Install("/etc/serf/peers.json")}");
        StartAgent(2, "'web 2'");
        StartAgent(3, "w.b");
        Await(List, "web\t127.0.0.1", "web 2\t127.0.0.2", "w.b\t127.0.0.3");

        Run("serf leave -rpc-addr=127.0.0.2:7373");
        Await(List, "web\t127.0.0.1", "w.b\t127.0.0.3");

        Run("kill -KILL $agent3");
        Await(List, "web\t127.0.0.1");

        StartAgent(3, "w.b");
        Await(List, "web\t127.0.0.1", "w.b\t127.0.0.3");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_sidecar_passes_events_and_jobs_and_waits_for_its_application(bool isSigned)
    {
        Require.Isolation("python3");
        string flags = $"-config-file={Install("/etc/serf/sidecar.json")} {SignerFlag(isSigned)}";
        StartAgent(1, "n1", $"-event-store=events1 {flags}");
        StartAgent(2, "n2", $"-event-store=events2 {flags}");
        AwaitMembers(2);
        Run("serf event -coalesce=false purge /early");
        Await("grep -l 'connection refused' agent?.log", "agent1.log", "agent2.log");

        // Both agents call this one instance.
        Run($"python3 {Write("app.py", _page["app.py"])} > requests 2> app.log &");
        string output = Run(_page["call-sidecar"]);

        Assert.Equal(3, output.Split('\n').Count(line => line.EndsWith(": done", StringComparison.Ordinal)));
        Await(
            "sort requests | uniq -c | awk '{ print $1, $3, $4 }'",
            "2 /purge /early", "2 /purge /prices", "1 /mail anna@example.com");
    }

    [Fact]
    public void The_receiver_queues_a_signed_web_hook_once_and_refuses_a_wrong_signature()
    {
        Require.Isolation("python3", "curl", "openssl");
        Install("/etc/serf/handlers/hook", "#!/bin/sh\ncat >> hooks\n");
        StartAgent(1, "n1", $"-event-store=events1 -config-file={Install("/etc/serf/hook.json")}");
        AwaitMembers(1);
        Run($"export HOOK_SECRET=sesame; python3 {Write("receiver.py", _page["receiver.py"])} 2> receiver.log &");
        string send = _page["send-hook"];

        Await($"(HOOK_SECRET=wrong\n{send.Replace("main", "forged", StringComparison.Ordinal)})", "401");
        Await(send, "202");
        Assert.Equal("202\n", Run(send));

        Await("cat hooks", """{"ref": "main"}""");
        Assert.Equal("1\n", Run("serf history -name=hook | grep -c 'from n1'"));
    }

    [Fact]
    public void HAProxy_follows_the_members()
    {
        Require.Isolation("haproxy", "curl", "pgrep", "python3");
        StartBalancer();
        StartWebServer(2);
        StartWebServer(3);
        StartAgent(4, "'not valid'", "-tag=role=web");
        StartAgent(5, "db", "-tag=role=db");
        AwaitMembers(5);
        AwaitServers("web2 v1", "web3 v1");

        StartWebServer(6);
        AwaitServers("web2 v1", "web3 v1", "web6 v1");

        // Its application still responds, so only Serf can remove this server.
        Run("kill -KILL $agent2");
        AwaitServers("web3 v1", "web6 v1");

        // The same servers need no reload, unless the last run was interrupted.
        const string Rewrite = "printf 'web3 127.0.0.3:1\\nweb6 127.0.0.6:1\\n' | write-haproxy 2>/dev/null";
        const string ProcessId = "cat run/serf-haproxy/haproxy.pid";
        string before = _shell.Run(ProcessId);
        Run(Rewrite);
        Assert.Equal(before, _shell.Run(ProcessId));
        Run("touch run/serf-haproxy/new.cfg; " + Rewrite);
        Assert.NotEqual(before, _shell.Run(ProcessId));
    }

    [Fact]
    public void A_rolling_deploy_and_its_rollback_lose_no_request_behind_HAProxy_and_nginx()
    {
        Require.Isolation("haproxy", "nginx", "curl", "pgrep", "python3");
        string signers = WriteApplication();
        string filter = _page["filter"].Trim();
        StartBalancer("-event-store=events1", filter);
        StartNginx();
        int[] nodes = [2, 3, 4, 5, 6, 7];
        Array.ForEach(nodes, Start);
        AwaitMembers(7);

        // Both load balancers have the filter before any server has the tag.
        Await("curl -s -o /dev/null -w '%{http_code}\\n' 127.0.0.1", "503");
        Await("curl -s -o /dev/null -w '%{http_code}\\n' 127.0.0.1:81", "502");
        Run(Deploy("v1").Replace("-pause=2s", "", StringComparison.Ordinal));
        AwaitBoth([.. nodes.Select(node => $"web{node} v1")]);
        Run("""
            until [ -e stop ]; do
                curl -s -o /dev/null -o /dev/null -w '%{http_code}\n' 127.0.0.1 127.0.0.1:81
                sleep 0.02
            done > codes & load=$!
            touch web5.breaks-v2
            """);

        string output = _shell.Run(Deploy("v2"));

        Assert.EndsWith("status 1\n", output, StringComparison.Ordinal);
        AwaitBoth("web2 v2", "web3 v2", "web4 v2", "web6 v1", "web7 v1");

        Run(_page["rollback"]);
        Start(8);
        AwaitBoth([.. nodes.Append(8).Select(node => $"web{node} v1")]);

        Run("touch stop; wait $load");
        Assert.Equal(["200"], Recorded("codes").Distinct());
        Assert.Equal(
            ["web2", "web3", "web4", "web5"],
            Recorded("restarts").CountBy(node => node).Where(one => one.Value > 1).Select(one => one.Key)
                .Order(StringComparer.Ordinal));

        void Start(int node) =>
            StartAgent(node, $"web{node}", $"-tag=role=web -event-store=events{node} -config-file={signers}");

        string Deploy(string version) => $"echo {version} > build/version\n" + _page["deploy"].Split("\nEND\n")[1]
            .Replace("-batch=1", "-batch=2", StringComparison.Ordinal)
            .Replace("localhost", "${SERF_RPC_ADDR%:*}", StringComparison.Ordinal)
            .Replace("app v1", $"app {version}", StringComparison.Ordinal);

        void AwaitBoth(params string[] responses)
        {
            AwaitServers(responses);
            Await("grep -c ':8080;' etc/nginx/conf.d/web.conf", $"{responses.Length}");
            Await($"curl -s -w '\\n' 'http://127.0.0.1:81/[1-{2 * responses.Length}]' | sort -u", responses);
        }
    }

    [Fact]
    public void The_work_queue_compresses_every_file()
    {
        Require.Isolation("gzip");
        const int JobCount = 12;
        string handler = Install("/etc/serf/handlers/compress");
        string configuration = Install("/etc/serf/queue.json");
        for (int node = 1; node <= 3; node++)
        {
            StartAgent(node, $"n{node}", $"-event-store=events{node} -config-file={configuration}");
        }

        AwaitMembers(3);
        Run($"mkdir -p srv/jobs; for n in $(seq {JobCount}); do echo $n > srv/jobs/$n.log; done");

        Run(Relocated(_page["submit"]));

        Await("serf history -name=compress | grep 'by n.: ok' | grep -vc 'done twice'", $"{JobCount}");
        Await("zcat srv/jobs/*.gz", [.. Enumerable.Range(1, JobCount).Select(number => $"{number}")]);
        Assert.Equal("invalid file name\nstatus 1\n", _shell.Run($"echo ../1.log | {handler}"));

        Run("echo one > srv/jobs/access.log\n" + _page["submit-one"]);
        Assert.Equal("one\n", Run("zcat srv/jobs/access.log.gz"));
    }

    [Fact]
    public void The_cron_job_runs_on_one_node_while_another_is_down()
    {
        Require.Isolation();
        Install("/usr/local/bin/web-run", "#!/bin/sh\necho done >> backups\n");
        Install("/usr/local/bin/systemd-cat", "#!/bin/sh\nshift 2\nexec \"$@\"\n");
        string line = FromExample("cron/crontab").TrimEnd().Split('\n')[^1];
        string command = string.Join(' ', line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[6..]);
        for (int node = 1; node <= 3; node++)
        {
            StartAgent(node, $"n{node}", $"-event-store=events{node}");
        }

        AwaitMembers(3);
        Run("serf wait -rpc-addr=127.0.0.2:7373 -alive=3 && kill -KILL $agent3");
        DateTime firstDay = DateTime.Now.AddMinutes(-90).Date;

        string output = Run($"(for n in 1 2; do (SERF_RPC_ADDR=127.0.0.$n:7373 {command}; echo $?) & done; wait)");

        // The job's day may end between the two calls.
        bool isSameDay = DateTime.Now.AddMinutes(-90).Date == firstDay;
        int runCount = Recorded("backups").Length;
        Assert.InRange(runCount, 1, isSameDay ? 1 : 2);
        Assert.Equal(runCount == 1 ? ["0", "3"] : ["0", "0"], SortedLines(output));
    }

    [Fact]
    public void Dnsmasq_resolves_the_nodes_and_their_roles()
    {
        Require.Isolation("dnsmasq", "dig", "jq");
        Install("/usr/local/bin/write-hosts");
        StartAgent(1, "dns");
        StartUnit("serf-dns.service");
        Run($"dnsmasq --no-daemon --no-resolv --conf-file={Install("/etc/dnsmasq.d/serf.conf")} > dnsmasq.log 2>&1 &");
        StartAgent(2, "web2", "-tag=role=web");
        StartAgent(3, "web3", "-tag=role=web");
        StartAgent(4, "db", "'-tag=role=not valid'");

        Await(_page["lookup"], "127.0.0.2", "127.0.0.3");
        Await("dig +short @127.0.0.1 dns.node.serf.internal db.node.serf.internal", "127.0.0.1", "127.0.0.4");
        Assert.DoesNotContain("valid", Run("cat var/lib/serf-dns/hosts"), StringComparison.Ordinal);

        Run("kill -KILL $agent2");
        Await(_page["lookup"], "127.0.0.3");
        Await("dig @127.0.0.1 web2.node.serf.internal | grep -o NXDOMAIN", "NXDOMAIN");
    }

    [Fact]
    public void Prometheus_scrapes_the_members_and_keeps_a_failed_one()
    {
        Require.Isolation("prometheus", "curl", "jq");
        const string Job = "/etc/prometheus/prometheus.yml";
        const string Targets = """
            curl -s 127.0.0.1:9090/api/v1/targets |
                jq -r '.data.activeTargets[] | "\(.labels.instance) \(.labels.role) \(.health)"'
            """;
        StartAgent(1, "monitor", $"-config-file={Install("/etc/serf/http.json")}");

        // The agent's own /metrics replaces the node exporter.
        StartAgent(2, "web", "-tag=role=web -http-addr=127.0.0.2:9100");
        StartAgent(3, "db", "-tag=role=db -http-addr=127.0.0.3:9100");
        AwaitMembers(3);
        string configuration = Install(Job, _page[Job].Replace("15s", "1s", StringComparison.Ordinal));
        Run($"prometheus --config.file={configuration} --storage.tsdb.path=data --web.listen-address=127.0.0.1:9090"
            + " > prometheus.log 2>&1 &");

        Await(Targets, "db db up", "monitor null down", "web web up");

        Run("kill -KILL $agent2");
        Await("serf members -status=failed | cut -d' ' -f1", "web");
        Run("serf leave -rpc-addr=127.0.0.3:7373");
        Await(Targets, "monitor null down", "web web down");
    }

    [Fact]
    public void Systemd_accepts_the_unit_files()
    {
        Require.Isolation("systemd-analyze");
        string[] units = [.. _page.Names.Where(name => name.StartsWith(Units, StringComparison.Ordinal))];

        Assert.NotEmpty(units);
        Assert.All(units, unit =>
        {
            string text = _page[unit].Replace("ExecStart=serf", $"ExecStart={Binaries.Ours}", StringComparison.Ordinal);
            string output = Run($"systemd-analyze verify {Write(Path.GetFileName(unit), text)}");
            Assert.DoesNotContain(Path.GetFileName(unit), output, StringComparison.Ordinal);
        });
    }

    private static string[] SortedLines(string text) =>
        [.. text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal)];

    [GeneratedRegex(@"(?<![\w/])/(etc|run|srv|usr/local|var)/")]
    private static partial Regex SystemPath();

    /// <summary>A file of the example deployment, for the recipe's application, which has no <c>config</c>.</summary>
    private static string FromExample(string file) => Examples.Deployment(file)
        .Replace(" -tag=kept.@PREFIX@config=.+", "", StringComparison.Ordinal)
        .Replace("@PREFIX@", "", StringComparison.Ordinal)
        .Replace("@NAME@", "web", StringComparison.Ordinal)
        .Replace("@ROLE@", "web", StringComparison.Ordinal)
        .Replace("@PORT@", "8080", StringComparison.Ordinal)
        .Replace("@DOMAIN@", "_", StringComparison.Ordinal)
        .Replace("@JOB_NAME@", "backup", StringComparison.Ordinal)
        .Replace("@JOB_TIME@", "02:30", StringComparison.Ordinal)
        .Replace("listen 80", "listen 81", StringComparison.Ordinal);

    private string Relocated(string text) => SystemPath().Replace(text, path => Folder + path.Value);

    /// <param name="path">The path on a real machine, which is also the name of the block on the page.</param>
    /// <param name="text">The content, if it does not come from the page.</param>
    /// <returns>The path in this test.</returns>
    private string Install(string path, string? text = null)
    {
        string file = Relocated(path);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        return WriteProgram(file, Relocated(text ?? _page[path]));
    }

    /// <summary>Creates the unit's directories and runs its command, as systemd does.</summary>
    private void StartUnit(string name, string watchFlags = "", string? text = null)
    {
        ILookup<string, string> settings = Relocated(text ?? _page[Units + name])
            .Replace("serf watch", $"serf watch {watchFlags}", StringComparison.Ordinal)
            .Split('\n').Select(line => line.Split('=', 2)).ToLookup(pair => pair[0], pair => pair[^1]);
        foreach (string directory in settings["RuntimeDirectory"].Select(value => $"run/{value}")
            .Concat(settings["StateDirectory"].Select(value => $"var/lib/{value}")))
        {
            Directory.CreateDirectory(PathOf(directory));
        }

        Run($"{settings["ExecStart"].Single().Replace("%%", "%", StringComparison.Ordinal)} > {name}.log 2>&1 &");
    }

    /// <summary>Starts an agent that joins node 1. Its process ID is in the shell variable agentN.</summary>
    private void StartAgent(int node, string name, string flags = "") => Run($"""
        serf agent -node={name} -bind=127.0.0.{node} -rpc-addr=127.0.0.{node}:7373 \
            -retry-join=127.0.0.1 -retry-interval=1s {flags} > agent{node}.log 2>&1 &
        agent{node}=$!
        serf wait -rpc-addr=127.0.0.{node}:7373 -alive={Math.Min(node, 2)}
        """);

    private void StartWebServer(int node)
    {
        Run($"python3 -S '{_server}' 127.0.0.{node} 'web{node} v1' web{node}.pid");
        StartAgent(node, $"web{node}", "-tag=role=web");
    }

    private void StartBalancer(string flags = "", string watchFlags = "")
    {
        // A user namespace has no user haproxy.
        const string Script = "/usr/local/bin/write-haproxy";
        Install(Script, Environment.IsPrivilegedProcess ? null : Regex.Replace(_page[Script], " *(user|group) haproxy\n", ""));
        StartAgent(1, "lb", flags);
        StartUnit("serf-haproxy.service", watchFlags);
    }

    /// <summary>Runs nginx on port 81, and the load balancer's unit with the script for nginx.</summary>
    private void StartNginx()
    {
        string temporary = string.Concat(((string[])["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
            .Select(kind => $"{kind}_temp_path {Folder}/nginx; "));
        Install("/etc/nginx/conf.d/web.conf", "upstream web { server 127.0.0.1:8080 down; }");
        Install("/etc/nginx/conf.d/site.conf", FromExample("balancer/site.conf"));
        string settings = Install("/etc/nginx/nginx.conf", $$"""
            user root root; daemon off; pid {{Folder}}/nginx.pid; events { }
            http {
                access_log off; {{temporary}}
                include conf.d/*.conf;
            }
            """);
        string program = Run("command -v nginx").Trim();
        WriteProgram(Relocated("/usr/local/bin/nginx"), $"#!/bin/sh\nexec {program} -e stderr -c {settings} \"$@\"\n");
        Run("usr/local/bin/nginx > nginx.log 2>&1 &");
        Await("ls nginx.pid", "nginx.pid");
        Install("/usr/local/bin/web-upstream", FromExample("balancer/upstream"));
        StartUnit("web-upstream.service", text: FromExample("balancer/upstream.service"));
    }

    /// <summary>Writes the recipe's script, a build, a signing key, and what stands in for systemd.</summary>
    /// <returns>The configuration that lists the key.</returns>
    private string WriteApplication()
    {
        // This test polls for the drain in place of the script's `sleep`. `make balancer` tests the `sleep` itself.
        Install("/usr/local/bin/drain", """
            #!/bin/sh
            while grep -qs "${SERF_RPC_ADDR%:*}:8080" /run/serf-haproxy/haproxy.cfg /etc/nginx/conf.d/web.conf; do sleep 0.1; done
            until [ "$(pgrep -c -x -r R,S,D haproxy)" -le 1 ]; do sleep 0.1; done
            """);
        Install("/usr/local/bin/systemctl", $$"""
            #!/bin/sh
            [ "$1" = restart ] || exit 0
            cd '{{Folder}}'
            name=$SERF_SELF_NAME
            version=$(cat "srv/$name/version")
            echo "$name" >> restarts
            [ ! -e "$name.pid" ] || { kill "$(cat "$name.pid")"; rm "$name.pid"; }
            while curl -s "${SERF_RPC_ADDR%:*}:8080" > /dev/null; do sleep 0.1; done
            [ ! -e "$name.breaks-$version" ] || exit 1
            exec python3 -S '{{_server}}' "${SERF_RPC_ADDR%:*}" "$name $version" "$name.pid"
            """);
        string deploy = _page["deploy"];
        Run(Relocated(deploy[..deploy.IndexOf("tar -czf", StringComparison.Ordinal)]
            .Replace("sleep 5", "drain", StringComparison.Ordinal)
            .Replace("/etc/systemd/system", "/srv/$SERF_SELF_NAME.service", StringComparison.Ordinal)
            .Replace("/srv/myapp", "/srv/$SERF_SELF_NAME", StringComparison.Ordinal)));
        Run("mkdir srv build; touch build/myapp.service; export SERF_SIGN=$PWD/me.key");
        string key = Run("serf keygen -sign=me.key").Trim();
        return Write("signers.json", $$"""{ "run_signers": ["me:{{key}}"] }""");
    }

    /// <returns>The flag that makes an agent demand this shell's signature for all events, as <c>-root</c> does.</returns>
    private string SignerFlag(bool isSigned)
    {
        if (!isSigned)
        {
            return "";
        }

        string key = Run("export SERF_SIGN=$PWD/me.key; serf keygen -sign=me.key").Trim();
        return "-config-file=" + Write("signers.json", $$"""{ "signers": { "*": ["me:{{key}}"] } }""");
    }

    private void AwaitMembers(int count) => Run($"serf wait -alive={count}");

    /// <summary>Waits until HAProxy has exactly these servers, and each of them responds through it.</summary>
    private void AwaitServers(params string[] responses)
    {
        Await("grep -c '^ *server ' run/serf-haproxy/haproxy.cfg", $"{responses.Length}");
        Await($"curl -s -w '\\n' 'http://127.0.0.1/[1-{2 * responses.Length}]' | sort -u", responses);
    }

    /// <summary>Repeats a command until it prints these lines, in any order.</summary>
    private void Await(string command, params string[] lines)
    {
        string output = string.Empty;
        Eventually.True(
            $"{command} prints {string.Join(", ", lines)}",
            _patience,
            () => SortedLines(output = _shell.Run(command)).SequenceEqual(lines.Order(StringComparer.Ordinal)),
            () => $"It prints:\n{output}\n{Logs()}",
            TimeSpan.FromMilliseconds(200));
    }

    /// <summary>Runs commands that must succeed, and returns their output.</summary>
    private string Run(string commands)
    {
        const string Success = "succeeded\n";
        string output = _shell.Run($"{commands}\n[ $? = 0 ] && echo succeeded");
        return output.EndsWith(Success, StringComparison.Ordinal)
            ? output[..^Success.Length]
            : throw new InvalidOperationException($"{commands}\n{output}\n{Logs()}");
    }

    private string Logs() => _shell.Run("tail -n 20 *.log");
}
