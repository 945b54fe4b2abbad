using System;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Docs;

/// <summary>
/// Follows docs/setup.md and the recipes that change its configuration, one after the other. Server N has the address
/// 10.0.0.N and the directory webN as its root. Scripts replace sudo, apt, ssh and systemctl, so the sandbox and
/// the polkit rule are left to tests/system/debian/setup.sh.
/// </summary>
public sealed partial class SetupPageTests : BlackboxTest
{
    private const string Systemctl = """
        stop() { [ ! -e pid ] || { kill -INT "$(cat pid)" || :; flock running true; rm pid; }; }
        case $* in
        'disable --now serf') stop ;;
        'restart serf')
            stop
            exec 9>running && flock 9
            serf agent -config-dir=etc/serf -retry-interval=1s >> serf.log 2>&1 &
            echo $! > pid
            serf wait -alive=0 > /dev/null ;;
        esac
        """;

    // Without a service, init and join need to be told the directory, and do not start the agent.
    private const string Sudo = """
        case $1.$2 in
        serf.init | serf.join)
            command=$2
            shift 2
            serf $command -dir=etc/serf -node=web$N -bind=10.0.0.$N "$@" && systemctl restart serf ;;
        *) exec "$@" ;;
        esac
        """;

    private const string Ssh = """
        [ "$1" != -G ] || exit 0
        while [ "${1#-}" != "$1" ]; do shift; done
        cd $1 || exit 255
        export N=${1#web} SERF_RPC_ADDR=unix://$PWD/etc/serf/serf.sock
        unset SSH_AUTH_SOCK
        shift
        exec sh -c "$*"
        """;

    private readonly Runbook _setup = Page("setup.md");
    private readonly Runbook _recipes = Page("recipes.md");
    private readonly PageShell _shell;

    public SetupPageTests() => _shell = Keep(new PageShell(Folder));

    [Fact]
    public void The_setup_the_recipes_and_changes_of_machines_work_in_sequence()
    {
        Require.Isolation("ip", "flock", "gzip", "ssh-agent");
        WriteTools();
        int[] first = [1, 2, 3];
        Array.ForEach(first, Install);
        StartSshAgent();
        OnWorkstation(_setup["cluster"]);
        Array.ForEach(first, AddRights);
        OnWorkstation("serf wait -alive=3");
        OnWorkstation(_setup["deploy"].Replace("/srv/", $"{Folder}/$SERF_SELF_NAME/srv/", StringComparison.Ordinal));
        Assert.Contains("encrypted = true", On(1, "serf info"), StringComparison.Ordinal);
        Assert.Equal("v1\nv1\nv1\n", Run("cat web?/srv/myapp/version"));

        Array.ForEach(first, FollowRecipes);
        OnWorkstation("serf wait -alive=3; serf deploy -tag=role=web -file=deploy.sh app v2 -- sh deploy.sh");
        Assert.Equal("v2\nv2\nv2\n", Run("cat web?/srv/myapp/version"));

        On(2, Page("security.md")["change"]);
        Install(4);
        On(4, "mkdir -p /srv/myapp; chown --reference=. /srv/myapp");
        OnWorkstation(_setup["add"]);
        On(4, "serf wait -name=web4 -tag=kept.app=v2 -alive=1");
        Assert.Equal("v2\n", Run("cat web4/srv/myapp/version"));
        FollowRecipes(4);

        On(3, _setup["retire"]);
        On(1, $"until serf members -status=left | grep -q web3; do sleep 0.1; done\n{_setup["remove"]}");
        On(3, "rm etc/serf/snapshot.retired; systemctl restart serf; until grep -q 'no installed keys' serf.log; do sleep 0.1; done");
        Assert.Equal("web1\nweb2\nweb4\n", On(1, "serf members -status=alive | cut -d' ' -f1"));

        // The queue's own timeout applies, not that of serf.json.
        int[] remaining = [1, 2, 4];
        Array.ForEach(remaining, server => On(server, """echo '{"handler_timeout": "1ms"}' > /etc/serf/serf.json; serf reload"""));
        WriteTool("gzip", "sleep 0.5; PATH=${PATH#*:}; exec gzip \"$@\"");
        On(4, $"echo text > /srv/jobs/a.log\n{_recipes["submit"]}until [ -e /srv/jobs/a.log.gz ]; do sleep 0.1; done");
        Assert.Equal("text\n", Run("gzip -d < jobs/a.log.gz"));
    }

    private static Runbook Page(string name) => new(Path.Combine(Binaries.RepositoryRoot(), "docs", name));

    [GeneratedRegex(@"(?<![\w/])/(etc|srv|var)/")]
    private static partial Regex SystemPath();

    private void WriteTools()
    {
        Run("mkdir bin jobs");
        WriteTool("sudo", Sudo);
        WriteTool("apt", "mkdir -p etc/serf");
        WriteTool("ssh", Ssh);
        WriteTool("systemctl", Systemctl);
    }

    private void WriteTool(string name, string command) => WriteProgram($"bin/{name}", $"#!/bin/sh\n{command}\n");

    private void Install(int server)
    {
        Run($"mkdir web{server}; ip address add 10.0.0.{server}/32 dev lo");
        On(server, _setup["install"]);
    }

    private void AddRights(int server) =>
        On(server, _setup["sandbox"].Replace("-o serf -g serf", "-o $(stat -c %u .)", StringComparison.Ordinal));

    private void StartSshAgent()
    {
        string asUser = TestUser.IsActive ? string.Join(' ', TestUser.Prefix) : "";
        OnWorkstation($"""
            mkdir .ssh
            ssh-keygen -q -t ed25519 -N '' -C anna -f .ssh/id_ed25519
            {asUser} ssh-agent -a "$SSH_AUTH_SOCK"
            ssh-add .ssh/id_ed25519
            """);
    }

    private void OnWorkstation(string commands) =>
        Run($"export HOME=$PWD SSH_AUTH_SOCK=$PWD/ssh-agent.sock SERF_RPC_ADDR=ssh://web1\n{commands}");

    private void FollowRecipes(int server)
    {
        On(server, "mkdir /etc/serf/handlers");
        foreach (string path in _recipes.Names.Where(name => name.StartsWith("/etc/serf/", StringComparison.Ordinal)))
        {
            // The servers share a host.
            string text = _recipes[path].Replace("127.0.0.1", $"127.0.0.{server}", StringComparison.Ordinal);
            On(server, $"cat > {path} <<'FILE'\n{text}FILE\nchmod +x {path}");
        }

        On(server, $"ln -s '{PathOf("jobs")}' /srv/jobs; systemctl restart serf");
    }

    private string On(int server, string commands) => Run($"""
        cd web{server}
        export N={server} SERF_RPC_ADDR=unix://$PWD/etc/serf/serf.sock
        {SystemPath().Replace(commands, path => PathOf($"web{server}") + path.Value)}
        """, $"web{server}");

    /// <summary>Runs commands that must succeed, and returns their output.</summary>
    private string Run(string commands, string where = "the workstation")
    {
        const string Success = "succeeded\n";
        string output = _shell.Run($"(set -e; PATH='{PathOf("bin")}':$PATH\n{commands}\necho succeeded)");
        return output.EndsWith(Success, StringComparison.Ordinal)
            ? output[..^Success.Length]
            : throw new InvalidOperationException($"On {where}: {commands}\n{output}\n{_shell.Run("tail */serf.log")}");
    }
}
