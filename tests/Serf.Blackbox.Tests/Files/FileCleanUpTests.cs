using System;
using System.Globalization;
using System.IO;
using System.Linq;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Files;

/// <summary>Old files never block a deploy, and the clean-up takes nothing that is needed or is not ours.</summary>
public sealed class FileCleanUpTests : CommandCluster
{
    [Fact]
    public void The_files_of_a_command_go_after_its_end_and_wait_for_later_batches_and_for_events()
    {
        Agent ci = Node("ci", null, AllowsAnna);
        Array.ForEach(["web1", "web2", "web3"], name => Node(name, ci, AllowsAnna, "-tag=role=web", Handler()));
        string shared = Archive("shared.zip");
        AssertEnds(0, "1 of 1", RunAsAnna(ci, "-node=web1", shared, "true"));
        AssertEnds(0, "web1: ok", Deploy(ci, "-node=web1", shared, "deploy"));
        AssertEnds(0, "1 of 1", RunAsAnna(ci, "-node=web1", shared, "true"));

        SerfProcess run = BeginAsAnna(
            ci, "-tag=role=web", "-batch=1", Archive(), $"{Mark}; [ $SERF_SELF_NAME = web1 ] || {{ {Await("go")}; }}");
        AwaitRecorded("runs", 3, Patience);
        Eventually.True("web1 drops the files", Patience, () => !Keeps("web1", "app.tar"));

        Assert.All(["ci", "web2", "web3"], node => Assert.True(Keeps(node, "app.tar"), node));
        Write("go", "");
        AssertEnds(0, "3 of 3", ResultOf(run));
        Eventually.True("all drop the files", Patience, () => !Array.Exists(["ci", "web2", "web3"], node => Keeps(node, "app.tar")));
        Assert.All(["ci", "web1"], node => Assert.True(Keeps(node, "shared.zip"), node));
        Eventually.True("nothing is left", Patience, () => Directory.GetFileSystemEntries(PathOf("web3.store/files")).Length == 0);
    }

    [Fact]
    public void Old_archives_leave_room_for_what_a_deploy_unpacks()
    {
        Require.MountNamespaces();
        string unpack = $"head -c 1500000 /dev/zero > {PathOf("web.disk/app")} && rm {PathOf("web.disk/app")}";
        Agent ci = Node("ci", null, AllowsAnna);
        NodeWithSmallDisk("web", ci, AllowsAnna, $"-event-handler=user:deploy={unpack}");

        for (int version = 0; version < 8; version++)
        {
            AssertEnds(0, "web: ok", Deploy(ci, Archive(size: 400_000), "deploy"));
            AssertEnds(0, "1 of 1", RunAsAnna(ci, "-node=web", Archive(size: 400_000), unpack));
        }
    }

    [Fact]
    public void The_copy_of_a_command_counts_also_on_the_node_that_has_the_upload()
    {
        Require.MountNamespaces();
        Agent ci = Node("ci", null, AllowsAnna);
        Agent web = NodeWithSmallDisk("web", ci, AllowsAnna);

        Assert.All([ci, web], agent => AssertEnds(
            1, "needs 5.0 MB with the command's copy", RunAsAnna(agent, "-node=web", Archive(size: 2_500_000), Mark)));

        Assert.Empty(Recorded("runs"));
        AssertEnds(0, "1 of 1", RunAsAnna(web, "-node=web", Archive(size: 1_500_000), "true"));
    }

    [Fact]
    public void The_clean_up_leaves_what_a_command_has_mounted()
    {
        Require.MountNamespaces();
        // Only root can mount.
        TestUser.End();
        string data = Directory.CreateDirectory(PathOf("data")).FullName;
        Write("data/table", "rows");
        UnixFileMode mode = File.GetUnixFileMode(data);
        Agent web = Joined(
            new Agent(Binaries.Ours, "web", NextAddress(), [$"-event-store={PathOf("web.store")}", AllowsAnna], null, ["unshare", "-m"]), null);

        AssertEnds(0, "1 of 1", RunAsAnna(web, $"mkdir -p a/root && mount --bind {data} a/root"));

        // Directories are removed in order.
        AssertEnds(0, "1 of 1", RunAsAnna(web, "touch file"));
        Eventually.True("the second is removed", Patience, () => Directory.GetDirectories(PathOf("web.store/commands")).Length == 1);
        Assert.Equal(("rows", mode), (File.ReadAllText(PathOf("data/table")), File.GetUnixFileMode(data)));
    }

    [Fact]
    public void A_file_whose_sync_has_failed_is_uploaded_again()
    {
        Require.Tool("strace");
        string file = Archive();
        Agent probe = Node("probe", null);
        probe.Run("event", file, "deploy");
        string id = Path.GetFileName(Directory.GetDirectories(PathOf("probe.store/files")).Single());
        string[] failsOnce =
        [
            "strace", "-D", "-f", "-o", "/dev/null", "-P", PathOf($"web.store/files/{id}/app.tar"), "-e", "trace=fsync",
            "-e", "inject=fsync:error=EIO:when=1",
        ];
        Agent web = Joined(
            new Agent(Binaries.Ours, "web", NextAddress(), [$"-event-store={PathOf("web.store")}", Handler()], null, failsOnce), null);

        AssertEnds(1, "cannot write app.tar: input/output error", Deploy(web, file, "deploy", "v1"));

        Assert.False(Keeps("web", "app.tar"));

        // strace counts for each thread, and the next upload may get a new one.
        int tracer = TracerOf(web);
        Assert.NotEqual(0, tracer);
        SerfProcess.Send(tracer, Signal.Kill);
        Eventually.True("strace has ended", Patience, () => TracerOf(web) == 0);
        AssertEnds(0, "(?s)web: ok.*Uploaded app.tar", Deploy(web, file, "deploy", "v2"));
        Assert.Equal(["web v2 1 app.tar"], Recorded("runs"));
    }

    [Theory]
    [InlineData("app.tar")]
    [InlineData(".manifest")]
    public void A_kept_file_stays_when_a_later_sync_of_it_fails(string name)
    {
        Require.Tool("strace");
        string file = Archive();
        Agent web = Node("web", null, Handler());
        web.Run("event", "-keep", file, "deploy", "v1");
        web.Process.Send(Signal.Terminate);
        web.Process.WaitForExit(Patience);
        string path = Path.Combine(Directory.GetDirectories(PathOf("web.store/files")).Single(), name);
        string[] fails = ["strace", "-D", "-f", "-o", "/dev/null", "-P", path, "-e", "trace=fsync", "-e", "inject=fsync:error=EIO"];
        web = Joined(
            new Agent(Binaries.Ours, "web", web.Address, [$"-event-store={PathOf("web.store")}", Handler()], null, fails), null);

        AssertEnds(1, $"cannot write {name}: input/output error", Deploy(web, file, "deploy", "v2"));

        Assert.True(Keeps("web", name));
    }

    private static int TracerOf(Agent agent)
    {
        string line = File.ReadLines($"/proc/{agent.Process.Id}/status")
            .Single(static line => line.StartsWith("TracerPid:", StringComparison.Ordinal));
        return int.Parse(line.Split('\t')[1], CultureInfo.InvariantCulture);
    }

    private bool Keeps(string node, string name) =>
        Directory.GetDirectories(PathOf($"{node}.store/files")).Any(directory => File.Exists($"{directory}/{name}"));
}
