using System;
using System.IO;
using System.Linq;
using System.Text;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Invites;

/// <summary>`-service`, `-root` and `serf install`.</summary>
public sealed class ServiceTests : InviteTest
{
    private const string Program = "/usr/local/bin/serf";
    private const string Unit = "/usr/local/lib/systemd/system/serf.service";
    private const string RootDropIn = "/etc/systemd/system/serf.service.d/10-root.conf";
    private const string Signer = "-signer=anna:$(./serf keygen -sign=key 2>/dev/null)";

    [Fact]
    public void Without_a_service_the_setup_says_that_nothing_starts_at_boot()
    {
        CliResult joined = Blank("web2").Join(First().Invite());

        Assert.All(
            (CliResult[])[joined, Blank("other").Init()],
            result => Assert.Contains("Nothing starts the agent at boot", result.Error, StringComparison.Ordinal));
        Machine.Fail(Blank("web3").Init("-service"), "cannot be combined with -dir");
    }

    [Fact]
    public void The_way_from_the_home_directory_of_root_to_a_service_is_not_refused()
    {
        ServiceMachine machine = Bare();
        string reset = $"serf reset -dir={machine.PathOf(".serf")}";

        CliResult result = machine.Try($"./serf init {Node("web1")}");

        Assert.Contains($"'{reset}', and set it up again with -service", result.Error, StringComparison.Ordinal);
        Assert.Contains(
            "The agent is running", machine.Run($"./{reset} -yes; ./serf init -service {Node("web1")}"), StringComparison.Ordinal);
    }

    [Fact]
    public void Without_systemd_the_setup_does_not_advise_a_service()
    {
        CliResult result = Bare().Try($"rmdir /run/systemd/system; ./serf init {Node("web1")}");

        Assert.Contains("have your init system run: serf agent -config-dir=", result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("-service", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void Init_installs_the_program_and_the_unit_of_the_package_and_can_be_repeated()
    {
        ServiceMachine machine = Bare();
        string init = $"./serf init -service {Node("web1")}";

        Assert.Contains("The agent is running", machine.Run(init), StringComparison.Ordinal);
        string keys = machine.Run("cat /var/lib/serf/keyring.json");
        machine.Run(init);

        string packaged = File.ReadAllText(Path.Combine(Binaries.RepositoryRoot(), "dist/serf.service"));
        Assert.Equal(packaged.Replace("/usr/bin/serf", Program, StringComparison.Ordinal), machine.Run($"sed 1d {Unit}"));
        Assert.Equal("755\n755\n755\n644\n", machine.Run($"stat -c %a /etc/serf /usr/local/bin {Program} {Unit}"));
        Assert.Equal(keys, machine.Run("cat /var/lib/serf/keyring.json"));
        machine.Run($"cmp serf {Program}; grep -x 'enable serf' calls; test -e /etc/user; test ! -e {RootDropIn}");
        machine.Run("grep -rx ConditionPathExists=/etc/serf/00-cluster.json /etc/systemd/system/serf.service.d");
    }

    [Fact]
    public void A_root_node_runs_no_unsigned_handler_even_without_its_last_signer()
    {
        ServiceMachine machine = Bare();
        machine.Run($"./serf init -service -root {Node("web1")} {Signer} -event-handler=user=true -event-handler=member-join=id");

        Machine.Fail(machine.Try("serf event -wait deploy"), "not signed");
        machine.Run("serf event -wait -sign=key deploy");
        string warnings = machine.Try("serf agent -check -config-dir=/etc/serf").Error;
        machine.Run("rm /etc/serf/run-signer-anna.json; serf install");

        Machine.Fail(machine.Try("serf event -wait deploy"), "refused");
        Machine.Fail(machine.Try("serf event -wait -sign=key deploy"), "refused");
        Assert.Contains("\"member-join=id\" runs as root", warnings, StringComparison.Ordinal);
        Assert.DoesNotContain("user=true", warnings, StringComparison.Ordinal);
    }

    [Fact]
    public void A_root_node_opens_single_names_but_never_all()
    {
        const string Refusal = "cannot allow unsigned events";
        ServiceMachine machine = Bare();
        machine.Run($"./serf init -service {Node("web1")} {Signer} -event-handler=user=true '-allow-unsigned=*'");
        Machine.Fail(machine.Try("serf install -root"), Refusal);
        Machine.Fail(machine.Try("serf init -root"), Refusal);

        string output = machine.Run("serf init -root -allow-unsigned= -allow-unsigned=queue -add-worker=one:mail,prefetch:8=cat");

        Assert.Contains("as root:\n  user=true\n", output, StringComparison.Ordinal);
        machine.Run("serf event -wait queue; serf agent -check -config-dir=/etc/serf");
        Machine.Fail(machine.Try("serf init '-allow-unsigned=*'"), Refusal);
        Machine.Fail(machine.Try("""echo '{"signers": {"*": ["unsigned"]}}' >/etc/serf/all.json; serf reload"""), Refusal);
        Machine.Fail(machine.Try("serf event -wait deploy"), "not signed");
    }

    [Fact]
    public void Root_is_chosen_on_each_machine_and_can_be_undone()
    {
        ServiceMachine first = Bare();
        ServiceMachine second = Bare("web2");
        first.Run($"./serf init -service -root {Node("web1")} {Signer}");
        second.Run($"./serf join -service {Node("web2")} {first.Run("serf invite")}");
        string before = second.Run("tail /etc/serf/*");
        Assert.False(second.Has(RootDropIn));

        Assert.Contains("anna may run any command here, as root", second.Run("serf install -root"), StringComparison.Ordinal);
        second.Run($"newer/serf install; test -e {RootDropIn}; grep -F '\"*\"' /etc/serf/run-signer-anna.json");
        second.Run("serf install -root=false");

        Assert.False(second.Has(RootDropIn));
        Assert.Equal(before, second.Run("tail /etc/serf/*"));
    }

    [Fact]
    public void The_drop_in_for_root_undoes_each_restriction_of_the_unit()
    {
        ServiceMachine machine = Bare();
        machine.Run($"./serf init -service -root {Node("web1")} {Signer}");
        string[] sandbox = machine.Run($"sed -n '/^CapabilityBoundingSet/,/^$/p' {Unit}").Trim().Split('\n');
        string[] undone = machine.Run($"cat {RootDropIn}").Split('\n');

        Assert.Equal(
            ["AmbientCapabilities", "KeyringMode", "SystemCallErrorNumber"],
            sandbox.Select(KeyOf).Except(undone.Except(sandbox).Select(KeyOf)));

        static string KeyOf(string line) => line.Split('=')[0];
    }

    [Fact]
    public void Root_needs_full_encryption_and_a_signer()
    {
        ServiceMachine machine = Bare();
        Machine.Fail(machine.Try($"./serf init -service -root {Node("web1")}"), "needs a signer");
        Machine.Fail(machine.Try("./serf install -root"), "needs full encryption");
        Assert.Empty(machine.Try("./serf install -root").Output);
        Assert.False(machine.Has(Program));

        machine.Run($"./serf init -service {Node("web1")}");
        Machine.Fail(machine.Try("serf install -root"), "needs a signer");
        machine.Run("echo '{\"encrypt_verify_incoming\": false}' >/etc/serf/open.json");
        Machine.Fail(machine.Try("serf install -root"), "needs full encryption");
        Assert.False(machine.Has(RootDropIn));
    }

    [Theory]
    [InlineData("SERF_ARGS=-retry-join a b", "-retry-join=b")]
    [InlineData("SERF_AGENT_ENCRYPT=key", "did you mean SERF_AGENT_ENCRYPT_KEY")]
    public void An_upgrade_finds_a_word_or_a_variable_that_the_agent_would_refuse(string line, string correction)
    {
        ServiceMachine machine = Bare();
        machine.Run($"./serf init -service {Node("web1")}; mkdir /etc/default; echo '{line}' >/etc/default/serf");

        Machine.Fail(machine.Try("newer/serf install"), correction, "Nothing was changed");

        machine.Run($"cmp serf {Program}");
    }

    [Theory]
    [InlineData("ExecStart=\nExecStart=/usr/local/bin/serf agent \\\n# two seeds\n -retry-join a b", "-retry-join=b")]
    [InlineData("Environment='SEEDS=a b'\nExecStart=\nExecStart=nice serf agent -retry-join $SEEDS", "-retry-join=b")]
    [InlineData("ExecStart=\nExecStart=serf agent -config-file=%E/wide.conf", "wide.conf")]
    [InlineData("Environment=A=1 SERF_AGENT_ENCRYPT=key", "did you mean SERF_AGENT_ENCRYPT_KEY")]
    [InlineData("EnvironmentFile=-/etc/*.env", "SERF_AGENT_COLOUR")]
    public void An_upgrade_checks_what_the_drop_ins_give_the_agent(string lines, string correction)
    {
        ServiceMachine machine = WithDropIn(lines);
        File.WriteAllText(machine.PathOf("etc/more.env"), "SERF_AGENT_COLOUR=red\n");
        File.WriteAllBytes(machine.PathOf("etc/wide.conf"), Encoding.Unicode.GetBytes("{}"));

        Machine.Fail(machine.Try("newer/serf install"), correction, "Nothing was changed");

        machine.Run($"cmp serf {Program}");
    }

    [Theory]
    [InlineData("ExecStart=\nExecStart=serf agent -config-dir=%E/serf \"-event-handler=user=echo 100%% $$HOME\"")]
    [InlineData("Environment='TAG=a=b c'\nExecStart=\nExecStart=serf agent -config-dir=/etc/serf -tag=${TAG} $UNSET")]
    [InlineData("Environment=SERF_AGENT_OLD=1\nUnsetEnvironment=SERF_AGENT_OLD")]
    [InlineData("[Unit]\nEnvironment=SERF_AGENT_OLD=1")]
    public void An_upgrade_reads_quotes_and_variables_as_systemd_does(string lines) =>
        WithDropIn(lines).Run($"newer/serf install; cmp newer/serf {Program}");

    [Theory]
    [InlineData("", "-retry-join a b", "-retry-join=b")]
    [InlineData("SERF_AGENT_COLOUR=red", "", "SERF_AGENT_COLOUR")]
    public void An_upgrade_checks_the_running_agent_if_a_script_starts_it(string variable, string flags, string correction)
    {
        ServiceMachine machine = WithDropIn("ExecStart=\nExecStart=/opt/start-serf");

        // A shell stands in for an agent of release 1.24, until the end of its input.
        CliResult result = machine.Try($"""
            echo 'echo $$ >/run/old; read -r line' >agent
            ( until [ -s /run/old ]; do sleep 0.1; done
              sed -i "1a echo MainPID=$(cat /run/old)" bin/systemctl
              newer/serf install >&2 || touch refused
            ) | {variable} sh agent {flags} || :
            [ ! -e refused ]
            """);

        Machine.Fail(result, correction, "The running agent", "Nothing was changed");
    }

    [Fact]
    public void An_upgrade_checks_first_and_does_not_wait_for_the_restart_inside_a_command()
    {
        ServiceMachine machine = Bare();
        machine.Run($"./serf init -service -root {Node("web1")} {Signer}");
        machine.Run("mkdir /etc/default; echo \"SERF_ARGS=\\\"-tag='a=b c' -log-level=loud\\\"\" >/etc/default/serf");
        Machine.Fail(machine.Try("newer/serf install"), "rejects the configuration", "Nothing was changed");
        machine.Run($"cmp serf {Program}; sed -i s/loud/info/ /etc/default/serf");

        string output = machine.Run("serf run -n -sign=key -batch=1 -file=newer/serf -- ./serf install");

        Assert.Contains("'serf run -restart' waits", output, StringComparison.Ordinal);
        Assert.Equal("--no-block restart serf\n", machine.Run($"cmp newer/serf {Program}; tail -n 1 calls"));
    }

    [Theory]
    [InlineData("/etc/systemd/system", "ExecStart=/usr/bin/serf agent", "-dir")]
    [InlineData("/usr/local/lib/systemd/system", "RuntimeDirectory=serf", "leaves it")]
    [InlineData("/usr/lib/systemd/system", "RuntimeDirectory=serf", "apt")]
    public void A_unit_of_somebody_else_is_neither_replaced_nor_removed(string folder, string line, string advice)
    {
        ServiceMachine machine = Bare();
        Assert.SkipUnless(Directory.Exists("/usr/lib/systemd"), "The test has nowhere to mount the units of packages.");
        machine.Run($"mkdir -p {folder}; echo {line} >{folder}/serf.service");

        Machine.Fail(machine.Try("./serf install"), advice);
        Machine.Fail(machine.Try("./serf install -remove"), advice);

        Assert.Equal(line + "\n", machine.Run($"cat {folder}/serf.service"));
        Assert.False(machine.Has(Program));
    }

    [Fact]
    public void A_failing_tool_is_named()
    {
        ServiceMachine machine = Bare();
        machine.WriteTool("useradd", "echo no free ID >&2; exit 4");
        Machine.Fail(machine.Try("./serf install"), "useradd", "no free ID", "-dir");
        Machine.Fail(machine.Try("rm -r /run/systemd; ./serf install"), "does not run systemd");
        Assert.False(machine.Has(Unit));
    }

    [Fact]
    public void Removing_stops_the_agent_and_keeps_configuration_and_state()
    {
        ServiceMachine machine = Bare();
        machine.Run($"./serf init -service -root {Node("web1")} {Signer}");

        machine.Run("serf install -remove; ./serf install -remove");

        Assert.DoesNotContain((string[])[Program, Unit, RootDropIn, "/etc/serf/00-root.json", "/run/pid"], machine.Has);
        Machine.Fail(machine.Try("unset SERF_RPC_ADDR; ./serf members"), "serf init -service");
        Assert.All((string[])["/etc/serf/00-cluster.json", "/var/lib/serf/keyring.json"], path => Assert.True(machine.Has(path)));
    }

    [Fact]
    public void A_plain_join_works_after_a_refused_one_with_root()
    {
        ServiceMachine machine = Bare("web2");
        Machine web1 = First();
        string token = web1.Invite();
        Machine.Fail(machine.Try($"./serf join -service -root {Node("web1")} {token}"), "already exists");

        machine.Run($"./serf join {Node("web2")} {token}");

        Assert.True(machine.Has("/etc/user"));
    }

    [Fact]
    public void An_option_with_which_the_service_does_not_start_is_taken_back()
    {
        ServiceMachine machine = Bare();
        string output = machine.Run($"./serf init -service -root {Node("web1")} {Signer}");
        string before = machine.Run("cp bin/systemctl bin/working; cat /etc/serf/00-cluster.json");
        machine.WriteTool("journalctl", "echo '==> Error starting HTTP listener: denied'; echo Failed to start");
        machine.WriteTool("systemctl", """
            if [ "$1" = restart ] && grep -q db1 /etc/serf/00-cluster.json; then working stop serf; exit 1; fi
            exec working "$@"
            """);

        Machine.Fail(machine.Try("serf init -node=db1"), "HTTP listener: denied", "the agent runs with it");

        Assert.Equal(before, machine.Run("cat /etc/serf/00-cluster.json"));
        Assert.Contains("web1", machine.Run("serf members"), StringComparison.Ordinal);
        Assert.DoesNotContain("the agent's user", output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_user_unit_is_not_mistaken_for_the_service_nor_left_without_its_node()
    {
        Require.Tool("setpriv");
        ServiceMachine machine = Bare();
        machine.Run($"""
            ./serf init -service {Node("web1")}
            ./serf init -dir=/run/anna/.serf {Node("web2")}
            mkdir -p /run/anna/.config/systemd/user
            cp {Unit} /run/anna/.config/systemd/user
            """);

        Machine.Fail(machine.Try("serf reset -yes -dir=/run/anna/.serf"), "user unit", "without sudo");
        machine.Run("rm -r /run/anna/.serf; chown -R 1000 /run/anna");
        Machine.Fail(
            machine.Try($"HOME=/run/anna setpriv --reuid=1000 {Program} install"), "runs as the machine's service");
    }

    [Fact]
    public void A_repeated_setup_neither_undoes_an_upgrade_nor_restarts_the_agent()
    {
        ServiceMachine machine = Bare();
        string init = $"./serf init -service -root {Node("web1")}";
        string process = machine.Run($"({init} {Signer}; newer/serf install) >/dev/null; cat /run/pid");

        Assert.Contains("'serf install' replaces it", machine.Run(init), StringComparison.Ordinal);

        Assert.Equal(process, machine.Run($"cmp newer/serf {Program}; cat /run/pid"));
    }

    [Fact]
    public void A_change_of_the_mode_restarts_the_agent_also_after_an_interruption()
    {
        ServiceMachine machine = Bare();
        string process = machine.Run($"./serf init -service -root {Node("web1")} {Signer} >/dev/null; cat /run/pid");
        machine.Run("cp bin/systemctl bin/working");
        machine.WriteTool("systemctl", """[ "$1" != enable ] && exec working "$@" """);
        Machine.Fail(machine.Try("serf init -root=false"), "enable");

        machine.Run("mv bin/working bin/systemctl; serf init -root=false");

        Assert.NotEqual(process, machine.Run("cat /run/pid"));
    }

    [Fact]
    public void A_changed_file_keeps_its_group_and_its_link()
    {
        ServiceMachine machine = Bare();
        machine.Run($"""
            ./serf init -service {Node("web1")}
            mv /etc/serf/00-cluster.json /etc/kept; chgrp 77 /etc/kept; chmod 640 /etc/kept
            ln -s /etc/kept /etc/serf/00-cluster.json
            serf init -tag=role=db
            """);

        Assert.Equal("77 640\n", machine.Run("grep -q role /etc/kept; stat -Lc '%g %a' /etc/serf/00-cluster.json"));
    }

    [Fact]
    public void A_setup_inside_a_command_does_not_report_the_old_agent()
    {
        ServiceMachine machine = Bare();
        machine.Run($"./serf init -service -root {Node("web1")} {Signer}");

        string output = machine.Run($"serf run -n -sign=key -- serf init {Node("web1")}");

        Assert.Contains("restarts when this command has ended", output, StringComparison.Ordinal);
        Assert.DoesNotContain("is running on", output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_repeated_join_succeeds_while_the_other_members_are_down()
    {
        ServiceMachine machine = Bare("web2");
        Machine web1 = First();
        string join = $"./serf join -service {Node("web2")} {web1.Invite()}";
        machine.Run(join);
        web1.Kill();

        string output = machine.Run($"systemctl restart serf; {join} 2>&1");

        Assert.Contains("reaches none of the members", output, StringComparison.Ordinal);
    }

    [Fact]
    public void Setup_and_reset_find_an_agent_whose_address_is_in_the_flags_of_the_service()
    {
        ServiceMachine machine = Bare();
        string address = $"-rpc-addr={NextAddress()}:7373";
        machine.Run($"""
            ./serf init -service {Node("web1")}
            mkdir /etc/default; echo SERF_ARGS={address} >/etc/default/serf
            sed -i 's|-rpc-addr=unix:///run/serf/serf.sock|{address}|' bin/systemctl
            SERF_ARGS={address} systemctl restart serf
            serf init -tag=role=db
            """);

        Assert.Contains("This retires the node web1", machine.Run("serf reset -yes"), StringComparison.Ordinal);
    }

    [Fact]
    public void Under_root_handlers_and_workers_have_the_usual_umask_and_the_agent_keeps_its_own()
    {
        ServiceMachine machine = Bare();
        machine.Run($$"""
            ./serf init -service -root {{Node("web1")}} {{Signer}} -event-handler=user=umask
            echo '{"event_workers": ["member-join=umask >/run/worker; cat >/dev/null"]}' >/etc/serf/worker.json
            env $(sed -n s/^Environment=//p {{RootDropIn}}) systemctl restart serf
            """);

        Assert.Contains("): 0022", machine.Run("serf event -wait -sign=key deploy"), StringComparison.Ordinal);
        Eventually.True("the worker's umask", Machine.Patience, () => machine.Try("cat /run/worker").Output == "0022\n");
        Assert.Empty(machine.Run("find /var/lib/serf -perm /077"));
    }

    [Theory]
    [InlineData("Defaults    secure_path = /sbin:/bin:/usr/sbin:/usr/bin", true)]
    [InlineData("Defaults secure_path=\"/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin\"", false)]
    [InlineData("# Defaults secure_path=/usr/sbin:/usr/bin", false)]
    public void Sudo_gets_a_link_to_the_program_if_it_needs_one(string sudoers, bool isLinked)
    {
        const string Mount = "mkdir -p sbin; mount --bind sbin /usr/sbin";
        ServiceMachine machine = Bare();
        File.WriteAllText(machine.PathOf("etc/sudoers"), sudoers);

        machine.Run($"{Mount}; ./serf install; ./serf install");
        Assert.Equal(isLinked ? Program : null, new FileInfo(machine.PathOf("sbin/serf")).LinkTarget);

        machine.Run($"{Mount}; ./serf install -remove");
        Assert.Empty(Directory.GetFileSystemEntries(machine.PathOf("sbin")));
    }

    [Fact]
    public void An_upgrade_refuses_a_group_that_lacks_the_user_of_the_service()
    {
        ServiceMachine machine = Bare();
        machine.Run($$"""./serf init -service {{Node("web1")}}; echo '{"rpc_group": "77"}' >/etc/serf/group.json""");

        Machine.Fail(machine.Try("newer/serf install"), "usermod -aG 77 serf", "Nothing was changed");

        machine.WriteTool("id", "echo 999 77");
        machine.Run("newer/serf install");
    }

    [Fact]
    public void An_upgrade_fails_while_an_agent_that_was_started_by_hand_runs_the_earlier_program()
    {
        ServiceMachine machine = Bare();
        Machine node = Keep(new Machine("web1", machine.PathOf(".serf"), NextAddress()));
        Machine.Succeed(node.Init());
        node.Start();

        Machine.Fail(machine.Try("newer/serf install"), $"'kill {node.Process.Id}'", "agent -config-dir=");

        Assert.Contains("runs this program already", machine.Run("./serf install"), StringComparison.Ordinal);
    }

    [Fact]
    public void An_upgrade_names_the_step_that_brings_an_earlier_setup_up_to_date()
    {
        ServiceMachine machine = Bare();
        machine.Run($"./serf init -service {Node("web1")}; sed -i /returns_after_stop/d /etc/serf/00-cluster.json");

        Assert.Contains("run 'serf init'", machine.Run("serf install 2>&1"), StringComparison.Ordinal);

        Assert.DoesNotContain("Hint", machine.Run("serf init; serf install 2>&1"), StringComparison.Ordinal);
    }

    private static string Node(string name) => $"-node={name} -bind={NextAddress()}:{Agent.GossipPort}";

    private ServiceMachine WithDropIn(string lines)
    {
        ServiceMachine machine = Bare();
        machine.Run($"./serf init -service {Node("web1")}");
        File.WriteAllText(machine.PathOf("etc/systemd/system/serf.service.d/override.conf"), $"[Service]\n{lines}\n");
        return machine;
    }

    private ServiceMachine Bare(string name = "web1")
    {
        Require.Superuser();
        Require.MountNamespaces();
        return Keep(new ServiceMachine(PathOf(name)));
    }
}
