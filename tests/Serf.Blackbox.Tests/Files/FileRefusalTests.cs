using System;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Files;

/// <summary>Files that cannot be sent or received get a clear error, and no handler runs without them.</summary>
public sealed class FileRefusalTests : FileCluster
{
    [Fact]
    public void The_command_refuses_bad_names_and_what_is_no_file()
    {
        Agent web = Node("web", null, Handler());
        foreach (string name in (string[])[".manifest", "a\nb", "a\u001b[2J"])
        {
            CliResult result = Deploy(web, Archive(name, 1), "deploy");
            AssertEnds(1, "name", result);
            Assert.DoesNotContain('\u001b', result.Output + result.Error);
        }

        CliResult.Of("mkfifo", PathOf("pipe"));
        Directory.CreateDirectory(PathOf("folder"));
        foreach (string name in (string[])["missing", "pipe", "folder"])
        {
            AssertEnds(1, name, Deploy(web, $"-file={PathOf(name)}", "deploy"));
        }

        AssertEnds(1, "file", Deploy(web, "-file=", "deploy"));
        AssertEnds(1, "size does not match", Deploy(web, "-file=/proc/version", "deploy"));
        AssertEnds(1, "app.tar", Deploy(web, Archive(), Archive("folder/app.tar"), "deploy"));
        AssertEnds(1, "64", Deploy(web, [.. Enumerable.Range(0, 65).Select(number => Archive($"f{number}", 1)), "deploy"]));
        AssertEnds(1, "4 GiB", Deploy(web, Sparse(5L << 30), "deploy"));
        Assert.DoesNotContain("deploy", web.Run("history"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_client_cannot_name_a_path()
    {
        Agent web = Node("web", null, Handler());
        using RpcConnection client = web.Connect();
        string Upload(params string[] names)
        {
            byte[] manifest =
                [.. "serf-files-1"u8, .. names.SelectMany(name => name.Prepend((char)name.Length).Append('\0')).Select(one => (byte)one)];
            return client.Call("upload", new() { ["Manifest"] = manifest }, hasReplyBody: true).Error;
        }

        Assert.Equal("", Upload("good.tar"));
        Assert.All(
            ["../bad.tar", "a/../../bad.tar", PathOf("bad.tar"), "..", ".", "", ".manifest", "a\0b", "-a"],
            name => Assert.Equal("invalid manifest", Upload("good.tar", name)));
        Assert.Equal("invalid manifest", Upload("a", "a"));
        Assert.NotEqual("", client.Call("upload-piece", new() { ["ID"] = "../bad.tar"u8.ToArray(), ["Piece"] = -1 }).Error);
        Assert.Equal([PathOf("web.store")], Directory.GetFiles(Folder, "*.tar", SearchOption.AllDirectories).Select(path => path.Split("/files/")[0]));
        Assert.Empty(Recorded("runs"));
    }

    [Fact]
    public void The_store_keeps_its_size_and_drops_the_oldest_files()
    {
        Agent ci = Node("ci", null, Setting("\"file_store_size\": \"3MiB\""));
        Node("web", ci, Handler(), Setting("\"file_store_size\": \"2MiB\""));
        Node("tiny", ci, Handler(), Setting("\"file_store_size\": \"1KiB\""));

        AssertEnds(1, "file_store_size", Deploy(ci, Archive("huge.tar", 4_000_000), "deploy"));
        AssertEnds(1, "tiny: failed.*file_store_size", Deploy(ci, "-node=tiny", Archive("a.tar"), "deploy"));
        foreach (string name in (string[])["a.tar", "b.tar", "c.tar", "d.tar", "e.tar"])
        {
            AssertEnds(0, "web: ok", Deploy(ci, "-node=web", Archive(name), "deploy"));
        }

        Assert.Equal(["d.tar", "e.tar"], Stored("web"));
        Assert.Equal(["c.tar", "d.tar", "e.tar"], Stored("ci")[1..]);
    }

    [Fact]
    public void A_store_size_of_zero_is_refused_with_the_minimum() => AssertEnds(
        1, "must be at least 1kB", CliResult.Of(Binaries.Ours, "agent", "-check", Setting("\"file_store_size\": \"0\"")));

    [Fact]
    public void A_full_disk_on_either_side_is_named_and_events_go_on()
    {
        Require.MountNamespaces();
        Agent ci = Node("ci", null);
        Agent web = NodeWithSmallDisk("web", ci, Handler());

        AssertEnds(1, "no room for big.tar", Deploy(web, Archive("big.tar", 5_000_000), "deploy", "v1"));
        AssertEnds(1, "web: failed.*no room for big.tar", Deploy(ci, Archive("big.tar", 5_000_000), "deploy", "v2"));

        // Together these exceed the disk, so the older ones must make room.
        Array.ForEach(["v3", "v4", "v5"], version =>
            AssertEnds(0, "web: ok", Deploy(ci, Archive("app.tar", 1_500_000), "deploy", version)));
        Assert.Equal(["web v3 1 app.tar", "web v4 1 app.tar", "web v5 1 app.tar"], Recorded("runs"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_upload_that_is_interrupted_or_whose_file_changes_sends_no_event_and_takes_no_room(bool isInterrupted)
    {
        const int Size = 60_000_000;
        Agent web = Node("web", null, Handler(), Setting("\"file_store_size\": \"100MiB\""));

        // The upload passes through this test, which holds it after the first part.
        using TcpListener relay = new(IPAddress.Parse(NextAddress()), 0);
        relay.Start();
        SerfProcess upload = Keep(
            new SerfProcess(Binaries.Ours, ["event", $"-rpc-addr={relay.LocalEndpoint}", Sparse(Size), "deploy", "v1"]));
        Eventually.True("the command connects", Patience, relay.Pending, upload.Describe);
        using Socket command = relay.AcceptSocket();
        using Socket agent = new(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        agent.Connect(IPAddress.Parse(web.Address), Agent.RpcPort);
        new Thread(() => Pass(agent, command, long.MaxValue)) { IsBackground = true }.Start();
        Pass(command, agent, Size / 10);
        Eventually.True("the upload has begun", Patience, () => Stored("web").Length > 0, upload.Describe);
        using (FileStream file = new(PathOf("big.tar"), FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            file.Position = Size - 1;
            file.WriteByte(1);
        }

        _ = isInterrupted && SerfProcess.TrySend(upload.Id, Signal.Interrupt);
        Pass(command, agent, long.MaxValue);
        agent.Shutdown(SocketShutdown.Both);

        Assert.NotEqual(0, upload.WaitForExit(Patience));
        Assert.True(isInterrupted || (upload.Output + upload.Error).Contains("changed", StringComparison.Ordinal), upload.Describe());
        Eventually.True("the changed file is dropped", Patience, () => isInterrupted || Stored("web").Length == 0);
        AssertEnds(0, "web: ok", Deploy(web, $"-file={PathOf("big.tar")}", "deploy", "v2"));
        Assert.Equal(["web v2 1 big.tar"], Recorded("runs"));
    }

    [Fact]
    public void An_agent_that_goes_away_during_the_upload_is_named_with_the_next_step()
    {
        Agent web = Node("web", null, Handler());
        using TcpListener relay = new(IPAddress.Parse(NextAddress()), 0);
        relay.Start();
        SerfProcess upload = Keep(
            new SerfProcess(Binaries.Ours, ["event", $"-rpc-addr={relay.LocalEndpoint}", Sparse(9_000_000), "deploy"]));
        Eventually.True("the command connects", Patience, relay.Pending, upload.Describe);
        using (Socket command = relay.AcceptSocket())
        using (Socket agent = new(SocketType.Stream, ProtocolType.Tcp))
        {
            agent.Connect(IPAddress.Parse(web.Address), Agent.RpcPort);
            new Thread(() => Pass(agent, command, long.MaxValue)) { IsBackground = true }.Start();
            Pass(command, agent, 1_000_000);
        }

        int exitCode = upload.WaitForExit(Patience);
        AssertEnds(1, "agent has stopped.*No event was sent.*repeat", new CliResult(upload.Output, upload.Error, exitCode));
    }

    [Fact]
    public void A_node_without_an_event_store_neither_sends_nor_runs()
    {
        Agent ci = Node("ci", null);
        Agent bare = Joined(new Agent(Binaries.Ours, "bare", NextAddress(), ["-event-store=off", Handler()]), ci);

        AssertEnds(1, "event store", Deploy(bare, Archive(), "deploy", "v1"));
        AssertEnds(1, "bare.*event store", Deploy(ci, Archive(), "deploy", "v2"));
        AssertEnds(1, "bare.*event store", Deploy(ci, "-batch=1", Archive(), "deploy", "v3"));
        Assert.Empty(Recorded("runs"));
    }

    [Fact]
    public void HashiCorp_Serf_is_named_before_the_upload_and_runs_nothing_after_its_return()
    {
        Require.Peer();
        Agent ci = Node("ci", null);
        string address = NextAddress();
        Agent Life() => Joined(new Agent(Binaries.Peer, "old", address, [Handler("user")]), ci);
        Agent old = Life();

        AssertEnds(1, "old \\(HashiCorp", Deploy(ci, Archive(), "deploy", "v1"));
        Assert.Empty(Stored("ci"));
        AssertEnds(1, "-file needs an agent", old.CliOf(Binaries.Ours, "event", Archive(), "deploy", "v2"));

        End(old, Signal.Interrupt);
        AwaitStatus(ci, old, "left");
        ci.Run("force-leave", "-prune", "old");
        ci.Run("event", Archive(), "deploy", "v3");
        old = Life();
        old.Run("join", "-replay", ci.Gossip);
        ci.Run("event", "-coalesce=false", "deploy", "last");
        Assert.StartsWith("old last", AwaitRecorded("runs", 1, Patience).Single(), StringComparison.Ordinal);
    }

    /// <summary>Passes at least this many bytes on, or all until the connection ends.</summary>
    private static void Pass(Socket from, Socket to, long size)
    {
        byte[] buffer = new byte[1 << 16];
        try
        {
            while (size > 0 && from.Receive(buffer) is > 0 and int count)
            {
                size -= to.Send(buffer.AsSpan(0, count));
            }
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // One side has closed the connection.
        }
    }

    private string Sparse(long size)
    {
        using FileStream file = File.Create(PathOf("big.tar"));
        file.SetLength(size);
        return $"-file={file.Name}";
    }
}
