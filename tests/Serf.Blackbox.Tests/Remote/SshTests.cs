using System.IO;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Remote;

/// <summary>A workstation and a server with the real ssh, sshd and sudo, as machine.sh sets them up.</summary>
public sealed class SshTests : BlackboxTest
{
    private readonly PageShell _shell;

    public SshTests()
    {
        Require.Superuser();
        Require.Isolation("sshd", "ssh", "sudo", "ps", "script", "setpriv", "perl");
        _shell = Keep(new PageShell(Folder));
        Expect(@"\A\z", $". '{Binaries.RepositoryRoot()}/tests/Serf.Blackbox.Tests/Remote/machine.sh'");
    }

    [Fact]
    public void A_rollout_takes_its_files_and_its_key_from_the_workstation()
    {
        Expect(@"web1 \| 3000000\n.*web2 \| 3000000\n2 of 2 nodes succeeded\nlogins: 1\n\z", """
            echo 'ForwardAgent yes' >>anna/.ssh/config
            printf 'printf Welcome; echo "agent=$SSH_AUTH_SOCK" >>seen\n' >admin/.bashrc
            head -c 3000000 /dev/urandom >anna/app.tar
            before=$(logins)
            anna serf run -batch=1 -file=app.tar -- 'wc -c <app.tar' && echo "logins: $(($(logins) - before))"
            """);
        Expect(@"\Aagent=\n\z", "sort -u admin/seen; await has_no_leftovers");
        Expect(@"put -service before the token.*  sudo serf join serf1:", "anna script -qec 'serf invite' /dev/null </dev/null");
    }

    [Fact]
    public void The_agent_that_the_ssh_configuration_names_signs_if_the_usual_one_is_empty() => Expect(
        @"2 of 2 nodes succeeded (?!.*status)",
        "echo 'IdentityAgent ~/agent' >>anna/.ssh/config; anna ssh-agent -a /home/anna/empty serf run -- true");

    [Theory]
    [InlineData("env -u SSH_AUTH_SOCK serf run -- true")]
    [InlineData("ssh-agent -a /home/anna/usual sh -c 'ssh-add -q other; serf run -- true'")]
    public void That_agent_also_signs_if_the_usual_one_is_missing_or_has_another_key(string command) => Expect(
        @"2 of 2 nodes succeeded (?!.*status)",
        $"echo 'IdentityAgent ~/agent' >>anna/.ssh/config; anna ssh-keygen -q -t ed25519 -N '' -f other; anna {command}");

    [Fact]
    public void Of_several_keys_in_the_ssh_agent_the_listed_one_signs() => Expect(
        @"2 of 2 nodes succeeded (?!.*status)",
        "anna ssh-keygen -q -t ed25519 -N '' -f other; anna ssh-add -q other; anna serf run -- true");

    [Fact]
    [Trait("Client", "Native")]
    public void Input_arrives_through_ssh_and_only_an_open_session_needs_a_flag() => Expect(
        @"web2 \| text\n.*web2 \| ended\n.*Add -stdin.*web2 \| declined\n(?!.*status)",
        """
        run='sudo --preserve-env=SSH_AUTH_SOCK serf run -node=web2'
        echo text | anna ssh -A web1 "$run -stdin -- cat"
        anna ssh -A web1 "$run -- echo ended" </dev/null
        await test -e /run/ended | {
            anna ssh -A web1 "$run -- true 2>&1; $run -n -- echo declined"
            touch /run/ended
        }
        """);

    [Fact]
    public void A_silent_login_says_what_it_waits_for() => Expect(
        "Waiting for ssh to log in to web1.*SERF_RPC_ADDR.*web2 .*alive",
        """
        echo 'until grep -q Waiting /run/screen; do sleep 0.1; done' >admin/.bashrc
        anna script -qfec 'serf members' /dev/null </dev/null | tee /run/screen
        """);

    [Fact]
    public void Each_obstacle_is_named_and_polling_gives_up()
    {
        const string Wait = "anna setsid -w serf wait -timeout=1h";
        Expect(@"Permission denied \(publickey\).*status 1", $"{Wait} -rpc-addr=ssh://anna@web1");
        Expect("guest may not open the agent's socket.*status 1", $"{Wait} -rpc-addr=ssh://guest@web1");
        Expect("web2 .*alive", $"""
            {Wait} -rpc-addr=ssh://guest@web1 2>&1 | grep NOPASSWD >/run/line
            cat /run/line >>/etc/sudoers
            {Wait} -rpc-addr=ssh://guest@web1
            """);
        Expect(@"not in the PATH of ssh commands on web1.*status 1", $"echo PATH=/nowhere >admin/.bashrc; {Wait}");
        Expect("Host key verification failed.*status 1", $"rm anna/.ssh/known_hosts; {Wait}");
        Expect(@"\A\z", "await has_no_leftovers");
    }

    [Fact]
    public void A_server_without_a_node_is_explained() => Expect(
        "ssh://web1: .*refused; no agent runs on that server.*'serf join TOKEN' there.*status 1",
        "kill -9 $web1; wait $web1; rm -r /run/serf; anna serf members");

    [Fact]
    public void The_CI_job_of_the_manual_deploys_with_a_restricted_key()
    {
        string page = File.ReadAllText(Path.Combine(Binaries.RepositoryRoot(), "docs", "guide.md"));
        string options = Regex.Match(page, @"^restrict\S* \S*", RegexOptions.Multiline).Value;
        string job = Write("job.sh", Regex.Match(page, "```bash ci-job\n([^`]*)").Groups[1].Value);

        Expect(@"(?s)web2 \| deployed\n.*2 of 2 nodes succeeded\nKept app v2(?!.*status)", $"""
            sed -i 's/^/{options} /' admin/.ssh/authorized_keys
            key=$(cat anna/.ssh/id_ed25519) host=$(cat anna/.ssh/known_hosts)
            rm anna/.ssh/id_ed25519* anna/.ssh/known_hosts
            cp -r '{Docs.Examples.Folder}/deployment' anna/deploy
            echo 'echo deployed' >anna/deploy.sh
            echo 'serf deploy -file=deploy.sh app "$1" -- sh deploy.sh' >anna/deploy/release.sh
            anna env -u SSH_AUTH_SOCK DEPLOY_KEY="$key" HOST_KEY="$host" VERSION=v2 sh -c "$(cat {job})"
            """);
        Expect(@"\Aserf-dial-stdio 1 \S+\n\z", "anna ssh web1 id </dev/null");
        Expect(
            "has chosen the agent at unix:///run/serf/serf.sock.*status 1",
            "anna serf leave -rpc-addr=ssh://web1/run/web2/serf.sock");
    }

    [Theory]
    [InlineData("ControlMaster no")]
    [InlineData("ControlMaster auto")]
    [InlineData(@"ControlMaster auto\nControlPersist 600")]
    [InlineData(@"ProxyCommand perl -MPOSIX -e \047sigprocmask SIG_SETMASK, POSIX::SigSet->new; exec @ARGV\047 ssh -oProxyCommand=none -W %%h:%%p %%n")]
    public void Ctrl_C_in_a_terminal_stops_the_command_on_all_nodes(string settings)
    {
        Expect("Stopped on 2 nodes.*status 1", $$"""
            printf '{{settings}}\nControlPath ~/master\n' >>anna/.ssh/config
            { await test -e /run/web1.runs -a -e /run/web2.runs; printf '\003'; } |
                anna script -qec 'exec serf run -- "touch /run/\$SERF_SELF_NAME.runs; sleep 600"' /dev/null
            """);
        Expect(@"\A\z", "await has_no_leftovers; ! pgrep -fx 'sleep 600'");
    }

    [Fact]
    public void A_passphrase_can_be_typed_and_Ctrl_C_at_its_prompt_restores_the_terminal()
    {
        const string Members = """
            rm -f anna/screen
            { await grep -q passphrase anna/screen; printf "$keys"; await grep -q speed anna/screen; } |
                anna env -u SSH_AUTH_SOCK script -fqec 'trap : INT; serf members; echo "code $?"; stty -a' screen
            await has_no_leftovers
            """;
        Expect(@"\A\z", "anna ssh-keygen -q -p -P '' -N secret -f .ssh/id_ed25519 >/dev/null");
        Expect("web2 .*code 0", $"keys='secret\\n'\n{Members}");
        Expect(@"code [1-9].* echo (?!.*never true)", $"keys='\\003'\n{Members}");
    }

    [Fact]
    public void A_CI_runner_that_signals_the_whole_group_stops_the_command()
    {
        Expect("Stopped on 1 node.*status 1", """
            anna setsid -w sh -c 'echo $$ >group; exec serf run -node=web2 -- "touch /run/runs; sleep 600"' &
            await test -e /run/runs
            kill -TERM "-$(cat anna/group)"
            wait $!
            """);
    }

    [Fact]
    public void A_cut_link_ends_a_rollout_which_can_be_resumed()
    {
        Expect(@"To resume.*lost the connection to ssh://web1.*status 1", """
            anna serf run -batch=1 -- 'echo $SERF_SELF_NAME >>/run/runs; until [ -e /run/go ]; do sleep 0.05; done' &
            await test -e /run/runs
            cut_links
            wait $!
            """);
        Expect(@"\Aweb1\n\z", "touch /run/go; await has_no_leftovers; cat /run/runs");
    }

    [Fact]
    public void A_link_that_is_cut_between_batches_starts_no_further_batch()
    {
        Expect(@"1 not begun.*To resume.*lost the connection to ssh://web1.*status 1", """
            anna serf run -batch=1 -pause=5s -- 'echo $SERF_SELF_NAME >>/run/runs' >/run/rollout.log 2>&1 &
            await grep -q Pausing /run/rollout.log
            cut_links
            wait $!
            status=$?; cat /run/rollout.log; (exit $status)
            """);
        Expect(@"\Aweb1\n\z", "await has_no_leftovers; cat /run/runs");
    }

    [Fact]
    public void A_silent_link_is_given_up_at_the_third_interval_whatever_the_configuration_says() => Expect(
        "serveralivecountmax 2\nserveraliveinterval 15\n",
        """
        echo 'ServerAliveCountMax 100' >>anna/.ssh/config
        mkdir anna/bin
        printf '#!/bin/sh\n%s -G "$@" | grep ^serveralive | sort >&2\n' "$(command -v ssh)" >anna/bin/ssh
        chmod 755 anna/bin anna/bin/ssh
        anna env PATH="/home/anna/bin:$PATH" serf members
        """);

    [Fact]
    public void A_cut_link_during_an_upload_sends_no_command()
    {
        Expect(@"lost the connection to ssh://web1.*No event was sent.*status 1", """
            head -c 3000000 /dev/urandom >anna/app.tar
            sed -i 's/^/command="dd bs=4096 count=200 status=none | serf dial-stdio" /' admin/.ssh/authorized_keys
            anna serf run -file=app.tar -- 'echo once >>/run/runs'
            """);
        Expect(@"\Aonce\n\z", """
            await has_no_leftovers
            cp anna/.ssh/id_ed25519.pub admin/.ssh/authorized_keys
            anna serf run -node=web2 -file=app.tar -- 'echo once >>/run/runs' 2>/dev/null && cat /run/runs
            """);
    }

    [Fact]
    [Trait("Client", "Native")]
    public void A_command_that_polls_survives_a_restart_of_the_server()
    {
        Expect(@"web1 .*role=new", """
            anna serf wait -tag=role=new >/run/wait.log 2>&1 &
            waiter=$!
            await pgrep -u root -fx '/usr/local/bin/serf dial-stdio'
            kill "$(cat /run/sshd.pid)" && kill -9 $web1
            cut_links
            await test ! -e /run/sshd.pid
            start_sshd
            start_web1
            serf tags -set=role=new
            wait $waiter && cat /run/wait.log
            """);
    }

    private void Expect(string pattern, string commands)
    {
        string output = _shell.Run(commands);
        Assert.True(Regex.IsMatch(output, pattern, RegexOptions.Singleline), $"{pattern}\nis not in\n{output}");
    }
}
