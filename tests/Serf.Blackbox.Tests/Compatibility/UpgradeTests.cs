using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json;
using System.Threading;
using System.Threading.Tasks;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Compatibility;

/// <summary>
/// Follows docs/migrating.md. Its commands run on each node of a cluster of the original with all features in use,
/// while events are sent, and then in the opposite direction.
/// </summary>
public sealed class UpgradeTests(ITestOutputHelper output) : BlackboxTest
{
    private const int PerSecond = 20;
    private const string Token = "token of the control port";

    private static readonly string[] _forth = ["variables", "before", "keep", "settings", "swap", "after"];
    private static readonly string[] _back = ["variables", "before", "back", "after", "done"];

    private readonly Runbook _runbook = new(Path.Combine(Binaries.RepositoryRoot(), "docs", "migrating.md"));
    private readonly List<Node> _nodes = [];

    [Fact]
    public void A_cluster_is_replaced_node_by_node_and_put_back_without_losing_an_event_or_seeing_a_failure()
    {
        Require.Peer();
        Assert.Equal(_forth.Union(_back).Order(), _runbook.Names.Order());
        foreach (string name in new[] { "n1", "n2", "n3" })
        {
            _nodes.Add(Create(name));
        }

        StartCluster();
        MemberWatch[] watches = [.. _nodes.Select(node => Keep(new MemberWatch(node.Connect)))];
        using EventStream stream = new("job", PerSecond, _nodes.Count, number => _nodes[number].Connect());
        Walk(stream, _forth, "0.10");
        RotateKey();
        Walk(stream, _back, "0.8");
        Assert.Contains(Keys.Second, File.ReadAllText(_nodes[0].PathOf("files", "keyring.json")), StringComparison.Ordinal);
        stream.Dispose();

        string[] taken = stream.Taken;
        foreach (Node node in _nodes)
        {
            AwaitAll(node, taken);
        }

        Assert.All(watches, watch => Assert.True(watch.LookCount > 50, $"{watch.LookCount} looks"));
        Assert.All(watches, watch => Assert.DoesNotContain(
            watch.Seen, seen => seen.EndsWith("=failed", StringComparison.Ordinal)));
        Assert.All(_nodes, node => Assert.DoesNotContain("member-failed", Recorded($"{node.Name}.members")));
    }

    private Node Create(string name)
    {
        Node node = new(PathOf(name), name, NextAddress());
        foreach (string folder in new[] { "config", "files", "bin" })
        {
            Directory.CreateDirectory(node.PathOf(folder));
        }

        CopyProgram(Binaries.Peer, node.Binary);
        File.WriteAllText(node.PathOf("files", "keyring.json"), $"[\"{Keys.First}\"]");
        Dictionary<string, object> configuration = new()
        {
            ["node_name"] = name,
            ["bind"] = $"{node.Address}:{Agent.GossipPort}",
            ["rpc_addr"] = node.Rpc,
            ["rpc_auth"] = Token,
            ["keyring_file"] = node.PathOf("files", "keyring.json"),
            ["tags_file"] = node.PathOf("files", "tags.json"),
            ["snapshot_path"] = node.PathOf("files", "snapshot"),
            ["retry_join"] = _nodes.Select(other => $"{other.Address}:{Agent.GossipPort}").ToArray(),
            ["retry_interval"] = "1s",
            ["event_handlers"] = new[]
            {
                // The handler is a single process: the original runs one handler at a time and must keep up, also on a
                // busy machine.
                $"user:job=read -r number; echo $number >> '{PathOf($"{name}.jobs")}'",
                $"member-join,member-leave,member-failed,member-update=echo $SERF_EVENT >> '{PathOf($"{name}.members")}'",
                "query:whoami=echo \"$SERF_SELF_NAME $SERF_TAG_STEP\"",
            },
        };
        File.WriteAllText(node.PathOf("config", "serf.json"), JsonSerializer.Serialize(configuration));
        node.Service = Keep(new Service(node.PathOf("service"), node.Binary, "agent", $"-config-dir={node.PathOf("config")}"));
        File.WriteAllText(node.PathOf("stop"), $"""
            set -e
            : >'{node.PathOf("stopping")}'
            while [ -e '{node.PathOf("stopping")}' ]; do sleep 0.05; done
            {node.Service.StopCommand}
            : >'{node.PathOf("stopped")}'
            """);
        return node;
    }

    /// <summary>Each node gets a tag while it runs, so only the tags file contains it.</summary>
    private void StartCluster()
    {
        foreach (Node node in _nodes)
        {
            node.Service.Start();
            node.Cli("tags", "-set", "step=original");
        }

        foreach (Node node in _nodes)
        {
            Eventually.True(
                $"{node.Name} sees three with their tags",
                TimeSpan.FromSeconds(20),
                () => Lines(node.Cli("members", "-status=alive", "-tag", "step=original")) == _nodes.Count);
        }
    }

    /// <summary>
    /// Runs the steps on one node after the other. No event is sent through the node that is being changed.
    /// </summary>
    private void Walk(EventStream stream, string[] steps, string version)
    {
        for (int number = 0; number < _nodes.Count; number++)
        {
            Node node = _nodes[number];
            int sent = stream.Taken.Length;
            Eventually.True("events are sent", TimeSpan.FromSeconds(20), () => stream.Taken.Length > sent + PerSecond);
            string step = $"{steps[2]}-{number}";
            node.Cli("tags", "-set", $"step={step}");
            stream.Close(number);

            // An original that gossip has missed gets the event at a state exchange, but only while it is among the
            // last 512.
            stream.PauseDuring(() => _nodes.ForEach(other => AwaitHandled(other, stream.Taken)));
            Task running = Task.Factory.StartNew(
                () => _runbook.Run(node.Variables, steps),
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default);
            AllowStop(node, stream, running);
            running.GetAwaiter().GetResult();
            stream.Open(number);
            Assert.StartsWith(version, node.Cli("version"), StringComparison.Ordinal);
            Assert.All(_nodes, other => Assert.Equal(1, Lines(other.Cli("members", "-tag", $"step={step}"))));
            Assert.All(_nodes, other => AwaitAnswer(other, $"{node.Name} {step}"));
        }
    }

    /// <summary>
    /// A node that ends before its handlers have run loses events, in either program. So the stop waits for them, and
    /// the events resume once the node is down.
    /// </summary>
    private void AllowStop(Node node, EventStream stream, Task running)
    {
        void Await(string file) => Eventually.True(
            $"{node.Name} is {file}", TimeSpan.FromSeconds(60), () => running.IsCompleted || File.Exists(node.PathOf(file)));

        Await("stopping");
        stream.PauseDuring(() =>
        {
            AwaitHandled(node, stream.Taken);
            File.Delete(node.PathOf("stopping"));
            Await("stopped");
            File.Delete(node.PathOf("stopped"));
        });
    }

    /// <summary>
    /// An original that has just started first handles all missed events, one after the other. On a busy machine that
    /// takes longer than a query.
    /// </summary>
    private static void AwaitAnswer(Node asking, string answer)
    {
        string last = string.Empty;
        Eventually.True(
            $"{asking.Name} is answered: {answer}",
            TimeSpan.FromSeconds(60),
            () => (last = asking.Cli("query", "-timeout=2s", "whoami")).Contains(answer, StringComparison.Ordinal),
            () => last);
    }

    /// <summary>
    /// Rotates the key while all nodes run our program. The original must read the keyring files afterwards.
    /// </summary>
    private void RotateKey()
    {
        ChangeKeys(_nodes[1], "-install", Keys.Second);
        ChangeKeys(_nodes[2], "-use", Keys.Second);
        ChangeKeys(_nodes[0], "-remove", Keys.First);
    }

    /// <summary>
    /// Repeats the change if an answer was late. Nodes that have made the change answer in the same way.
    /// </summary>
    private static void ChangeKeys(Node node, params string[] change)
    {
        CliResult last = null!;
        Eventually.True(
            string.Join(' ', change),
            TimeSpan.FromSeconds(60),
            () => (last = CliResult.Of(node.Binary, node.Variables, ["keys", .. change])).ExitCode == 0,
            () => last.Output + last.Error);
    }

    private void AwaitAll(Node node, string[] taken)
    {
        AwaitHandled(node, taken);
        int count = Recorded($"{node.Name}.jobs").Length;
        output.WriteLine($"{node.Name}: {taken.Length} events, {count - taken.Length} of them handled twice");
    }

    private void AwaitHandled(Node node, string[] taken)
    {
        string[] Missing() => [.. taken.Except(Recorded($"{node.Name}.jobs"))];

        // The original runs one handler after the other. On a busy machine that takes long, so only a standstill shows
        // that an event is lost. The original's first periodic state exchange comes up to a minute after its start.
        for (int count = Missing().Length; count > 0; count = Missing().Length)
        {
            Eventually.True(
                $"the handler of {node.Name} runs for more of {taken.Length} events",
                TimeSpan.FromSeconds(90),
                () => Missing().Length < count,
                () => $"{count} are missing: {string.Join(' ', Missing())}\n{node.Service.Process.Describe()}",
                TimeSpan.FromMilliseconds(200));
        }
    }

    private static int Lines(string text) => text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Length;

    private sealed record Node(string Folder, string Name, string Address)
    {
        public Service Service { get; set; } = null!;

        public string Binary => PathOf("bin", "serf");

        public string Rpc => $"{Address}:{Agent.RpcPort}";

        public Dictionary<string, string> Variables => new()
        {
            ["SERF"] = Binary,
            ["NEW"] = Binaries.Ours,
            ["KEEP"] = PathOf("keep"),
            ["CONFIG"] = PathOf("config"),
            ["FILES"] = PathOf("files"),
            ["NODE"] = Name,
            ["START"] = Service.StartCommand,
            ["STOP"] = $"sh {PathOf("stop")}",
            ["SERF_RPC_ADDR"] = Rpc,
            ["SERF_RPC_AUTH"] = Token,
        };

        public string PathOf(params string[] parts) => Path.Combine([Folder, .. parts]);

        public RpcConnection Connect()
        {
            RpcConnection connection = RpcConnection.Open(Address, Agent.RpcPort);
            Assert.Equal(string.Empty, connection.Call("auth", new() { ["AuthKey"] = Token }).Error);
            return connection;
        }

        public string Cli(params string[] arguments)
        {
            CliResult result = CliResult.Of(Binary, Variables, arguments);
            Assert.True(result.ExitCode == 0, $"{string.Join(' ', arguments)}: {result.Output}{result.Error}");
            return result.Output;
        }
    }
}
