using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster;
using Serf.Net.Dns;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Net.Dns;

public sealed class NameServerTests
{
    // The long limit is enough for a busy machine. Tests wait for the short one to pass.
    private static readonly TimeSpan _limit = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan _short = TimeSpan.FromMilliseconds(300);

    [Fact]
    public void A_server_that_refuses_one_kind_of_address_gives_the_other_in_its_order()
    {
        using TestNameServer server = new(question => TestReply.Of(question.Type == DnsMessage.TypeA
            ? DnsBytes.Error(question, 4)
            : DnsBytes.Answer(question, "2600::2", "2600::1")));

        Assert.Equal("[2600::2]:7 [2600::1]:7", Found(server));
    }

    [Fact]
    public void A_server_gives_both_kinds_of_address()
    {
        using TestNameServer server = new(question => TestReply.Of(question.Type switch
        {
            DnsMessage.TypeA => DnsBytes.Answer(question, "10.0.0.1", "10.0.0.2"),
            _ => DnsBytes.Answer(question, "2600::1"),
        }));

        Assert.Equal("10.0.0.1:7 10.0.0.2:7 [2600::1]:7", Found(server));
    }

    [Fact]
    public void A_chain_of_aliases_leads_to_its_addresses()
    {
        using TestNameServer server = new(question => TestReply.Of(
            new DnsBytes(question.Id, questions: 1, answers: 3)
                .Question(question.Name, question.Type)
                .Record(DnsBytes.QuestionName, 5, DnsBytes.Name("b.example"))
                .Record(DnsBytes.Name("b.example"), 5, DnsBytes.Name("c.example"))
                .A("10.0.0.9", DnsBytes.Name("c.example"))
                .ToArray()));

        Assert.Equal("10.0.0.9:7", Found(server));
    }

    [Fact]
    public void A_server_that_closes_after_each_answer_is_dialled_for_each_question()
    {
        using TestNameServer server = new(question => TestReply.Of(
            question.Type == DnsMessage.TypeAaaa
                ? DnsBytes.Answer(question, "2600::3")
                : DnsBytes.Error(question, 5),
            closes: true));

        Assert.Equal("[2600::3]:7", Found(server));
        Assert.Equal(2, server.ConnectionCount);
    }

    [Fact]
    public void An_answer_in_single_bytes_is_put_together()
    {
        using TestNameServer server = new(
            question => TestReply.Slowly(DnsBytes.Answer(question, "10.0.0.1", "10.0.0.2")));

        Assert.Equal("10.0.0.1:7 10.0.0.2:7", Found(server));
    }

    [Fact]
    public void The_largest_answer_arrives_whole()
    {
        string[] ips = [.. Enumerable.Range(0, 4000).Select(number => $"10.1.{number / 250}.{number % 250}")];
        using TestNameServer server = new(question => question.Type == DnsMessage.TypeA
            ? TestReply.Of(DnsBytes.Answer(question, ips))
            : TestReply.Of(DnsBytes.Answer(question)));

        Assert.Equal(DnsMessage.AddressCountMax, Found(server).Split(' ').Length);
    }

    [Theory]
    [InlineData("node.example")]
    [InlineData("node.example.")]
    public void The_questions_are_the_two_kinds_from_the_root_with_recursion_desired(string name)
    {
        using TestNameServer server = new(question => TestReply.Of(DnsBytes.Error(question, 2)));

        Assert.StartsWith(
            $"the name server {server.EndPoint} has no address: A error 2, AAAA error 2",
            FaultOf(server, _limit, name),
            StringComparison.Ordinal);
        Assert.All(server.Questions, question =>
            Assert.Equal(("node.example.", 0x0100, 0), (question.Name, question.Flags, question.Rest)));
        Assert.Equal(
            [DnsMessage.TypeA, DnsMessage.TypeAaaa], server.Questions.Select(question => question.Type));
    }

    [Fact]
    public void Hostile_answers_give_no_address_and_a_reason()
    {
        using TestNameServer wrongId = new(question => TestReply.Of(DnsBytes.Answer(
            question with { Id = (ushort)(question.Id + 77) }, "10.0.0.1")));
        using TestNameServer empty = new(_ => TestReply.Of([]));
        using TestNameServer shortLength = new(_ => new TestReply([[0, 1, 7]]));
        using TestNameServer loop = new(question => TestReply.Of(
            new DnsBytes(question.Id, answers: 1).A("10.0.0.1", [0xC0, 12]).ToArray()));
        using TestNameServer counts = new(question => TestReply.Of(
            new DnsBytes(question.Id, questions: 65535, answers: 65535).ToArray()));
        using TestNameServer cut = new(question => new TestReply([TestReply.Framed(DnsBytes.Answer(question, "10.0.0.1"))[..20]], true));
        using TestNameServer closes = new(_ => TestReply.Close);

        Assert.EndsWith("unexpected answer", FaultOf(wrongId, _limit), StringComparison.Ordinal);
        Assert.EndsWith("unexpected answer", FaultOf(empty, _limit), StringComparison.Ordinal);
        Assert.EndsWith("unexpected answer", FaultOf(shortLength, _limit), StringComparison.Ordinal);
        Assert.EndsWith("unexpected answer", FaultOf(loop, _limit), StringComparison.Ordinal);
        Assert.EndsWith("unexpected answer", FaultOf(counts, _limit), StringComparison.Ordinal);
        Assert.EndsWith(": EOF", FaultOf(cut, _limit), StringComparison.Ordinal);
        Assert.EndsWith(": EOF", FaultOf(closes, _limit), StringComparison.Ordinal);
    }

    [Fact]
    public void A_server_that_never_answers_costs_its_limit_once_for_all_names_of_a_join()
    {
        using TestNameServer server = new(_ => TestReply.Nothing);
        NameServers client = new(FilesOf(server.Path), _short, [], CancellationToken.None);
        long start = Stopwatch.GetTimestamp();

        Assert.Equal($"read tcp {server.EndPoint}: i/o timeout", client.LookUp("a.example", 7, out _));
        TimeSpan first = Stopwatch.GetElapsedTime(start);
        Assert.Equal("the name server failed earlier", client.LookUp("b.example", 7, out List<NodeAddress> found));

        Assert.Empty(found);
        Assert.InRange(first, _short, _limit);
        Assert.True(SpinWait.SpinUntil(() => server.ConnectionCount > 0, _limit));
        Assert.Equal(1, server.ConnectionCount);
    }

    [Fact]
    public void A_server_that_stops_in_the_middle_of_an_answer_costs_its_limit()
    {
        using TestNameServer server = new(question => question.Type == DnsMessage.TypeA
            ? new TestReply([TestReply.Framed(DnsBytes.Answer(question, "10.0.0.1"))[..40]])
            : TestReply.Nothing);

        Assert.Equal($"read tcp {server.EndPoint}: i/o timeout", FaultOf(server, _short));
    }

    [Fact]
    public void Addresses_answered_before_the_limit_are_used()
    {
        using TestNameServer server = new(question => question.Type == DnsMessage.TypeA
            ? TestReply.Of(DnsBytes.Answer(question, "10.0.0.1"))
            : TestReply.Nothing);

        // The server runs in this process, and the machine decides how soon it answers.
        List<NodeAddress> found = [];
        foreach (TimeSpan limit in (TimeSpan[])[_short, 10 * _short, _limit])
        {
            string? fault = new NameServers(FilesOf(server.Path), limit, [], CancellationToken.None)
                .LookUp("a.example", 7, out found);
            if (found.Count > 0)
            {
                Assert.Null(fault);
                break;
            }
        }

        Assert.Equal("10.0.0.1:7", Assert.Single(found).ToString());
    }

    [Fact]
    public void A_server_that_does_not_take_the_connection_costs_its_limit()
    {
        using Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Parse("127.0.52.1"), 0));
        listener.Listen(0);
        List<Socket> queue = [];
        try
        {
            // When the queue is full, the system drops further connections.
            for (int count = 0; count < 4; count++)
            {
                Socket waiting = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { Blocking = false };
                queue.Add(waiting);
                BeginConnect(waiting, listener.LocalEndPoint!);
            }

            string path = WriteFile($"nameserver {listener.LocalEndPoint}\n");
            Assert.Equal(
                $"dial tcp {listener.LocalEndPoint}: i/o timeout",
                new NameServers(FilesOf(path), _short, [], CancellationToken.None).LookUp("a.example", 7, out _));
            File.Delete(path);
        }
        finally
        {
            queue.ForEach(socket => socket.Dispose());
        }
    }

    [Fact]
    public void A_refused_dial_and_a_missing_server_are_told()
    {
        string refusing = WriteFile("nameserver 127.0.52.2:1\n");
        string none = WriteFile("search example\n");

        Assert.Equal(
            "dial tcp 127.0.52.2:1: connect: connection refused",
            new NameServers(FilesOf(refusing), _limit, [], CancellationToken.None).LookUp("a.example", 7, out _));
        Assert.Equal(
            $"no name server in {none}", new NameServers(FilesOf(none), _limit, [], CancellationToken.None).LookUp("a.example", 7, out _));
        File.Delete(none);
        Assert.Equal(
            $"no name server in {none}", new NameServers(FilesOf(none), _limit, [], CancellationToken.None).LookUp("a.example", 7, out _));
        File.Delete(refusing);
    }

    [Fact]
    public void Every_address_of_a_name_becomes_a_target_and_names_without_a_dot_are_not_asked_for()
    {
        using TestNameServer server = new(question => TestReply.Of(question.Name switch
        {
            "two.example." when question.Type == DnsMessage.TypeA => DnsBytes.Answer(question, "10.0.0.1", "10.0.0.2"),
            "two.example." => DnsBytes.Answer(question, "2600::1"),
            _ => DnsBytes.Error(question, 3),
        }));
        List<string> reports = [];
        Resolver resolver = new(reports.Add, FilesOf(server.Path), _limit);

        IReadOnlyList<JoinTarget> targets = resolver.Resolve(
            ["two.example", "node/two.example.:9", "localhost", "127.0.0.1", "[::1]:3", "300.1.1.1"], 8301);

        Assert.Equal(
            [
                "10.0.0.1:8301", "10.0.0.2:8301", "[2600::1]:8301", "10.0.0.1:9", "10.0.0.2:9", "[2600::1]:9",
                "127.0.0.1:8301", "127.0.0.1:8301", "[::1]:3", "300.1.1.1",
            ],
            targets.Select(target => target.Text));
        Assert.Empty(reports);
        Assert.All(server.Questions, question => Assert.Equal("two.example.", question.Name));
    }

    // As in a Kubernetes container: the public network has another host with the same name.
    [Fact]
    public void A_name_with_few_dots_is_looked_for_in_the_search_list_before_a_stranger_of_that_name()
    {
        using TestNameServer server = new(question => TestReply.Of(question.Name switch
        {
            "serf.prod.svc.cluster." => DnsBytes.Answer(question, "10.0.0.1"),
            "serf.prod." => DnsBytes.Answer(question, "203.0.113.66"),
            _ => DnsBytes.Error(question, 3),
        }));
        File.AppendAllText(server.Path, "search here.svc.cluster svc.cluster cluster\noptions ndots:5\n");

        Assert.Equal("10.0.0.1:7", Found(server, "serf.prod"));
        Assert.Equal("203.0.113.66:7", Found(server, "serf.prod."));
        Assert.Equal("serf.prod.here.svc.cluster.", server.Questions.First().Name);
    }

    // As where a forwarder reaches nobody who knows an office's domain.
    [Theory]
    [InlineData(2)]
    [InlineData(5)]
    public void A_domain_that_cannot_be_looked_up_does_not_hide_the_next_one(int code)
    {
        using TestNameServer server = new(question => TestReply.Of(question.Name switch
        {
            "serf.prod.corp.example." or "lost.corp.example." => DnsBytes.Error(question, code),
            "serf.prod.cluster." => DnsBytes.Answer(question, "10.0.0.1"),
            _ => DnsBytes.Error(question, 3),
        }));
        File.AppendAllText(server.Path, "search corp.example cluster\noptions ndots:5\n");

        Assert.Equal("10.0.0.1:7", Found(server, "serf.prod"));
        Assert.Contains($"A error {code}", FaultOf(server, _limit, "lost"), StringComparison.Ordinal);
    }

    // The first pods of a headless service have no address yet, and one of the domains is dead.
    [Theory]
    [InlineData("serf.prod.cluster", "serf.prod.cluster.", true)]
    [InlineData("serf.prod", "serf.prod.cluster.", true)]
    [InlineData("serf.prod.cluster", "serf.prod.cluster.corp.example.", false)]
    public void A_name_that_is_denied_does_not_exist_although_another_domain_is_dead(
        string name, string denied, bool isDenied)
    {
        using TestNameServer server = new(question => TestReply.Of(
            DnsBytes.Error(question, question.Name == denied ? 3 : 2)));
        File.AppendAllText(server.Path, "search cluster corp.example\noptions ndots:5\n");
        NameServers client = new(FilesOf(server.Path), _limit, [], CancellationToken.None);

        Assert.NotNull(client.LookUp(name, 1, out _));
        Assert.Equal(isDenied, client.IsDenied);
        if (isDenied)
        {
            // The C library would report a temporary failure.
            Resolver resolver = new(Assert.Fail, FilesOf(server.Path), _limit);
            Assert.True(Assert.Single(resolver.Resolve([name], 1)).IsUnknown);
        }
    }

    [Fact]
    public void A_server_that_ignores_questions_of_one_kind_denies_a_name_even_so()
    {
        using TestNameServer server = new(question => question.Type == DnsMessage.TypeAaaa
            ? TestReply.Nothing
            : TestReply.Of(DnsBytes.Error(question, 3)));
        NameServers client = new(FilesOf(server.Path), _limit, [], CancellationToken.None);
        long start = Stopwatch.GetTimestamp();

        Assert.NotNull(client.LookUp("serf.example.", 7, out _));
        Assert.True(client.IsDenied);
        Assert.True(Stopwatch.GetElapsedTime(start) < _limit);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_domain_without_an_answer_hides_nothing_and_costs_its_whole_time_once()
    {
        using TestNameServer server = new(question => question.Name switch
        {
            "serf.prod.corp.example." => TestReply.Nothing,
            "serf.prod.cluster." => TestReply.Of(DnsBytes.Answer(question, "10.0.0.1")),
            _ => TestReply.Of(DnsBytes.Error(question, 3)),
        });
        File.AppendAllText(server.Path, "search corp.example cluster\noptions ndots:5\n");
        HashSet<string> silent = [];

        // The server runs in this process, and the machine decides how soon it answers.
        foreach (TimeSpan limit in (TimeSpan[])[_short, 10 * _short, _limit])
        {
            NameServers first = new(FilesOf(server.Path), limit, silent, CancellationToken.None);
            if (first.LookUp("serf.prod", 7, out _) is null)
            {
                break;
            }
        }

        Assert.Contains("corp.example.", silent);
        long start = Stopwatch.GetTimestamp();
        NameServers second = new(FilesOf(server.Path), _limit, silent, CancellationToken.None);
        Assert.Null(second.LookUp("serf.prod", 7, out List<NodeAddress> found));
        Assert.Equal("10.0.0.1:7", Assert.Single(found).ToString());
        Assert.True(Stopwatch.GetElapsedTime(start) < _limit);
    }

    [Fact]
    public void A_server_that_fails_is_left_out_and_the_next_one_of_the_file_answers()
    {
        using TestNameServer failing = new(question => TestReply.Of(DnsBytes.Error(question, 2)));
        using TestNameServer server = new(question => TestReply.Of(question.Name == "node.example."
            ? DnsBytes.Answer(question, "10.0.0.1")
            : DnsBytes.Error(question, 3)));
        string path = WriteFile(
            $"search .\nnameserver 127.0.52.2:1\nnameserver {failing.EndPoint}\nnameserver {server.EndPoint}\n");
        NameServers client = new(FilesOf(path), _limit, [], CancellationToken.None);

        Assert.Null(client.LookUp("node.example", 7, out List<NodeAddress> found));
        Assert.Equal("10.0.0.1:7", Assert.Single(found).ToString());
        Assert.NotNull(client.LookUp("nosuch.example", 7, out _));
        Assert.True(client.IsDenied);
        File.Delete(path);
    }

    [Fact]
    public void Servers_that_rotate_are_asked_in_turn()
    {
        using TestNameServer first = new(question => TestReply.Of(DnsBytes.Answer(question, "10.0.0.1")));
        using TestNameServer second = new(question => TestReply.Of(DnsBytes.Answer(question, "10.0.0.1")));
        string path = WriteFile(
            $"nameserver {first.EndPoint}\nnameserver {second.EndPoint}\noptions rotate\n");
        for (int join = 0; join < 8; join++)
        {
            Assert.Null(new NameServers(FilesOf(path), _limit, [], CancellationToken.None)
                .LookUp("node.example", 7, out _));
        }

        // Each join asks two questions.
        Assert.InRange(first.ConnectionCount, 2, 14);
        Assert.InRange(second.ConnectionCount, 2, 14);
        File.Delete(path);
    }

    [Fact]
    public void The_file_of_hosts_comes_before_every_server()
    {
        using TestNameServer server = new(question => TestReply.Of(DnsBytes.Answer(question, "203.0.113.66")));
        string hosts = WriteFile("10.0.0.1 db.prod\nfd00::1 DB.Prod\n");
        Resolver resolver = new(Assert.Fail, FilesOf(server.Path, hosts), _limit);

        Assert.Equal(
            ["10.0.0.1:5", "[fd00::1]:5", "203.0.113.66:5"],
            resolver.Resolve(["Db.prod", "web.prod"], 5).Select(target => target.Text));
        File.Delete(hosts);
    }

    [Theory]
    [InlineData("a..example")]
    [InlineData("0123456789012345678901234567890123456789012345678901234567890123.example")]
    public void A_name_that_no_server_takes_costs_no_server_its_place(string name)
    {
        using TestNameServer server = new(question => TestReply.Of(DnsBytes.Answer(question, "10.0.0.1")));
        NameServers client = new(FilesOf(server.Path), _limit, [], CancellationToken.None);

        Assert.Equal("it is not a valid DNS name", client.LookUp(name, 7, out _));
        Assert.Null(client.LookUp("node.example", 7, out _));
    }

    [Fact]
    public void A_name_the_server_can_tell_nothing_about_is_asked_of_the_system()
    {
        using TestNameServer server = new(question => TestReply.Of(DnsBytes.Error(question, 2)));
        List<string> reports = [];

        JoinTarget target = Assert.Single(new Resolver(reports.Add, FilesOf(server.Path), _limit).Resolve(["nosuch.invalid"], 1));

        Assert.StartsWith("failed to resolve nosuch.invalid: lookup nosuch.invalid: ", target.Error, StringComparison.Ordinal);
        Assert.Equal(
            "memberlist: no address of nosuch.invalid over TCP, asking the C library: "
            + $"the name server {server.EndPoint} has no address: A error 2, AAAA error 2",
            Assert.Single(reports));
    }

    [Fact]
    public async Task A_resolver_that_is_disposed_of_waits_for_no_server_and_tells_nothing()
    {
        using ManualResetEventSlim asked = new(false);
        using TestNameServer server = new(_ =>
        {
            asked.Set();
            return TestReply.Nothing;
        });
        Resolver resolver = new(_ => { }, FilesOf(server.Path), TimeSpan.FromHours(1));
        Assert.True(resolver.TryBegin(["a.example"], 1, _ => Assert.Fail("told after the end")));
        Task<IReadOnlyList<JoinTarget>> waiting = Task.Run(() => resolver.Resolve(["b.example"], 1));
        Assert.True(asked.Wait(_limit));

        resolver.Dispose();

        IReadOnlyList<JoinTarget> targets = await waiting.WaitAsync(_limit);
        Assert.Equal("failed to resolve b.example: lookup b.example: operation was canceled", Assert.Single(targets).Error);
        Assert.False(resolver.TryBegin(["c.example"], 1, _ => Assert.Fail("told after the end")));
    }

    // The rules of this machine do not count.
    private static ResolverFiles FilesOf(string path, string hosts = "/nonexistent") => new()
    {
        Resolver = path, Hosts = hosts, Variable = _ => null, HostName = () => "here",
    };

    private static void BeginConnect(Socket socket, EndPoint target)
    {
        try
        {
            socket.Connect(target);
        }
        catch (SocketException exception)
        {
            Assert.Contains(exception.SocketErrorCode, new[] { SocketError.WouldBlock, SocketError.InProgress });
        }
    }

    private static string WriteFile(string text)
    {
        string path = Path.GetTempFileName();
        File.WriteAllText(path, text);
        return path;
    }

    private static string Found(TestNameServer server, string name = "node.example")
    {
        Assert.Null(new NameServers(FilesOf(server.Path), _limit, [], CancellationToken.None)
            .LookUp(name, 7, out List<NodeAddress> found));
        return string.Join(' ', found);
    }

    private static string FaultOf(TestNameServer server, TimeSpan limit, string name = "node.example")
    {
        string? fault = new NameServers(FilesOf(server.Path), limit, [], CancellationToken.None)
            .LookUp(name, 7, out List<NodeAddress> found);
        Assert.Empty(found);
        return Assert.IsType<string>(fault);
    }
}
