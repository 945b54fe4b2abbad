using System.IO;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary>How long the directory, the files and the processes of a deploy stay on a server.</summary>
public sealed class LeftoverTests : DeployCluster
{
    [Fact]
    public void Each_check_has_the_directory_of_its_command_until_the_version_is_kept_replaced_or_deleted()
    {
        Machine web1 = Server("web1", Web);
        Server("web2", Web);
        CliResult Deploy(string version, string flag) => Anna(
            web1, "deploy", flag, $"-file={Write("app", version)}", "-check=cmp app unpacked", "-check-timeout=10s", "app",
            version, "--", "cp app unpacked");

        AssertEnds(0, "Kept app v1", Deploy("v1", "-pause=10ms"));
        AwaitEntries("web2/events/commands", 0);

        AssertEnds(0, "on trial", Deploy("v2", "-node=web2"));
        AssertEnds(0, "on trial", Deploy("v3", "-node=web2"));
        AwaitEntries("web2/events/commands", 1);
        AssertEnds(0, "Kept app v3", Anna(web1, "deploy", "app", "v3"));
        AwaitEntries("web2/events/commands", 0);
        AssertEnds(0, "Kept app v1", Anna(web1, "rollback", "-pause=10ms", "app"));

        AssertEnds(0, "on trial", Deploy("v4", "-node=web2"));
        AssertEnds(0, "", Anna(web1, "kept", "-delete", "app"));
        AwaitEntries("web2/events/commands", 0);
    }

    [Fact]
    public void The_files_of_a_deleted_deploy_leave_all_servers_unless_another_name_has_them()
    {
        Machine web1 = Server("web1", Web);
        Machine web2 = Server("web2", Web);
        Ship(web1, "v1");
        Ship(web1, "v2");
        Ship(web1, "v3");
        AssertEnds(0, "Kept shop v2", Anna(web1, Words("v2", [Web], name: "shop")));
        ShutDown(web2, web1);

        AssertEnds(0, "", Anna(web1, "kept", "-delete", "app"));
        Boot(web2);

        // One directory stays, with the file of its uses.
        AwaitEntries("web1/events/files", 2);
        AwaitEntries("web2/events/files", 2);
        Assert.All([web1, web2], server => Assert.Equal(["v2"], ArchivesOf(server)));
        Ship(web1, "v1");
    }

    [Theory]
    [InlineData("./su -c 'setsid sh hook; true'", false)]
    [InlineData("./su -c 'setsid sh hook; true' >log 2>&1", false)]
    [InlineData("setsid -w sh hook", false)]
    [InlineData("./su -c 'setsid sh hook; true' >log 2>&1", true)]
    public void A_command_ends_with_its_inner_sessions_but_without_its_daemon(string start, bool killsAgent)
    {
        // These agents are not root. A shell with this name begins a session and waits for it, as su does.
        File.CreateSymbolicLink(PathOf("su"), "/bin/sh");
        Machine web = Server("web", Web);
        Write("hook", "trap '' TERM PIPE; echo $$ >hook.pid; while [ -e hook ]; do sleep 0.1; done");
        Write("daemon", "echo $$ >daemon.pid; while [ -e daemon ]; do sleep 0.1; done");
        SerfProcess deploy = BeginAs(
            "anna", web, "deploy", "app", "v1", "--", $"cd {Folder}; setsid sh daemon >/dev/null 2>&1 & {start}; true");
        AwaitRecorded("hook.pid", 1);
        AwaitRecorded("daemon.pid", 1);

        if (killsAgent)
        {
            web.Process.Send(Signal.Kill);
        }
        else
        {
            deploy.Send(Signal.Interrupt);
        }

        Eventually.True("the hook has ended", Patience, () => !IsAlive("hook.pid"));
        Assert.True(IsAlive("daemon.pid"));
    }

    // A zombie has no working directory.
    private bool IsAlive(string file) => Directory.Exists($"/proc/{Recorded(file)[0]}/cwd");

    private void AwaitEntries(string folder, int count) => Eventually.True(
        $"{folder} has {count} entries", Patience, () => Directory.GetFileSystemEntries(PathOf(folder)).Length == count);
}
