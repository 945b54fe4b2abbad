using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.IO;
using System.Linq;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using Serf.Agent.Api;
using Serf.Agent.Api.Rpc;
using Serf.Cluster;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Coordinates;
using Serf.Host;
using Serf.Jobs.WorkQueue;
using Serf.Net.Connections;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Agent.Api.Rpc;

public sealed class RpcServerTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly FakeAgent _agent = new();
    private readonly List<string> _logs = [];
    private readonly RpcServer _server;
    private readonly NodeLoop _loop;

    public RpcServerTests()
    {
        NodeMailbox inbox = new();
        _server = new RpcServer(ClientListener.Open("127.0.0.1:0"), _agent, inbox);
        _loop = new NodeLoop(inbox);
        _loop.Add(_server);
        _server.Start();
        _loop.Start();
    }

    public void Dispose()
    {
        OnNode(_ => _server.Stop());
        _loop.Stop();
    }

    [Fact]
    public void A_client_is_logged_and_answered()
    {
        using Client client = new(_server.Address);
        client.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        client.Flush();

        Assert.Equal("", client.Next().Error);
        client.Calls.Send(RpcCommands.Members);
        client.Flush();
        Assert.Equal("", client.Next().Error);
        Assert.Equal($"Info agent.ipc: Accepted client: {client.Socket.LocalEndPoint}", _agent.NextLog());
    }

    [Fact]
    public void A_command_that_ends_later_is_answered_and_the_next_one_follows_without_new_bytes()
    {
        using Client client = new(_server.Address);
        client.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        ulong leave = client.Calls.Send(RpcCommands.ForceLeave, new ForceLeaveRequest(ByteString.FromText("n1"), false));
        ulong members = client.Calls.Send(RpcCommands.Members);
        client.Flush();
        Assert.Equal("", client.Next().Error);
        Assert.True(_agent.Calls.TryTake(out CallCompleted? ended, Patience));

        _loop.Post(now => ended!(null, 0, now));

        Assert.Equal(leave, client.Next().Sequence);
        Assert.Equal(members, client.Next().Sequence);

        // And it is read again.
        ulong again = client.Calls.Send(RpcCommands.Members);
        client.Flush();
        Assert.Equal(again, client.Next().Sequence);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void A_refused_client_that_goes_on_sending_holds_up_nobody()
    {
        using Socket refused = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        refused.Connect(SocketText.EndPoint(_server.Address));
        byte[] garbage = new byte[1024 * 1024];
        using ManualResetEventSlim isSending = new();
        Thread sender = new(() =>
        {
            // Until the server gives up the connection.
            while (refused.Send(garbage, SocketFlags.None, out SocketError error) > 0 && error == SocketError.Success)
            {
                isSending.Set();
            }
        });
        sender.Start();
        Assert.True(isSending.Wait(Patience));

        for (int count = 0; count < 5; count++)
        {
            using Client client = new(_server.Address);
            client.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
            client.Flush();
            Assert.Equal("", client.Next().Error);
        }

        Assert.True(sender.Join(Patience));
    }

    [Fact]
    public void A_client_that_goes_lets_go_of_the_agent()
    {
        using (Client client = new(_server.Address))
        {
            client.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
            client.Calls.Send(RpcCommands.Stream, new(ByteString.FromText("*")));
            client.Flush();
            Assert.Equal("", client.Next().Error);
            Assert.Equal("", client.Next().Error);
            Assert.True(_agent.Attached.WaitOne(Patience));
        }

        Assert.True(_agent.Detached.WaitOne(Patience));
        OnNode(_ => Assert.Equal(0, _server.ConnectionCount));
    }

    [Fact]
    public void A_client_that_does_not_read_holds_up_nobody_and_loses_records()
    {
        using Client client = new(_server.Address);
        client.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        client.Calls.Send(RpcCommands.Monitor, new("DEBUG"));
        client.Flush();
        Assert.Equal("", client.Next().Error);
        Assert.Equal("", client.Next().Error);
        Assert.True(_agent.Attached.WaitOne(Patience));
        string line = new('x', 8000);
        OnNode(_ =>
        {
            for (int count = 0; count < 20_000; count++)
            {
                _agent.LogSession!.DeliverLog(LogLevel.Info, line);
            }
        });

        // 160 MB were offered; the queue holds 16, the rest of what arrives was in the kernel's
        // buffers.
        Assert.Equal($"Info agent.ipc: Accepted client: {client.Socket.LocalEndPoint}", _agent.NextLog());
        Assert.Contains("Dropping logs to", _agent.NextLog(), StringComparison.Ordinal);
        using Client other = new(_server.Address);
        other.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        other.Flush();
        Assert.Equal("", other.Next().Error);
    }

    [Fact]
    public void A_client_that_did_not_read_is_told_of_a_member_when_it_does_though_nothing_else_happens()
    {
        using Client client = new(_server.Address);
        client.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        client.Calls.Send(RpcCommands.Monitor, new("DEBUG"));
        ulong stream = client.Calls.Send(RpcCommands.Stream, new(ByteString.FromText("member-failed")));
        client.Flush();
        for (int count = 0; count < 3; count++)
        {
            Assert.Equal("", client.Next().Error);
        }

        OnNode(_ =>
        {
            string line = new('x', 8000);
            for (int count = 0; count < 4_000; count++)
            {
                _agent.LogSession!.DeliverLog(LogLevel.Info, line);
            }

            MemberInfo member = new(ByteString.FromText("gone"), default, Tags.Empty, MemberStatus.Failed, default);
            _agent.LogSession!.Deliver(new MemberEvent(SerfEventKind.MemberFailed, [member]), default);
        });

        RpcResponse record = client.Next();
        int lineCount = 0;
        for (; record.Sequence != stream; record = client.Next())
        {
            lineCount++;
        }

        Assert.InRange(lineCount, 1, 3_999);
        Assert.Contains("gone", Encoding.Latin1.GetString(record.Body), StringComparison.Ordinal);
    }

    [Fact]
    public void Records_in_quick_succession_arrive_in_order_though_nothing_happens_after_them()
    {
        const int Count = 200;
        using Client client = new(_server.Address);
        client.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        ulong monitor = client.Calls.Send(RpcCommands.Monitor, new("DEBUG"));
        client.Flush();
        Assert.Equal("", client.Next().Error);
        Assert.Equal("", client.Next().Error);
        Assert.True(_agent.Attached.WaitOne(Patience));

        // Each in a turn of the loop of its own: all but the first of a millisecond have to wait for its end.
        for (int number = 0; number < Count; number++)
        {
            string line = $"line {number}";
            OnNode(_ => _agent.LogSession!.DeliverLog(LogLevel.Info, line));
        }

        for (int number = 0; number < Count; number++)
        {
            RpcResponse record = client.Next();
            Assert.Equal(monitor, record.Sequence);
            Assert.EndsWith($"line {number}", Encoding.UTF8.GetString(record.Body), StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Many_records_of_one_turn_are_written_before_it_ends()
    {
        using Client client = new(_server.Address);
        client.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        ulong monitor = client.Calls.Send(RpcCommands.Monitor, new("DEBUG"));
        client.Flush();
        Assert.Equal("", client.Next().Error);
        Assert.Equal("", client.Next().Error);
        Assert.True(_agent.Attached.WaitOne(Patience));

        OnNode(_ =>
        {
            for (int size = 0; size <= ClientConnection.PendingSizeKept; size += 1000)
            {
                _agent.LogSession!.DeliverLog(LogLevel.Info, new string('x', 1000));
            }

            Assert.Equal(monitor, client.Next().Sequence);
        });
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Stopping_writes_what_is_queued_and_closes()
    {
        using Client client = new(_server.Address);
        client.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        client.Flush();
        Assert.Equal("", client.Next().Error);
        client.Calls.Send(RpcCommands.Leave);
        client.Flush();
        Assert.True(_agent.Calls.TryTake(out CallCompleted? ended, Patience));
        OnNode(now =>
        {
            ended!(null, 0, now);
            _server.Stop();
        });

        Assert.True(_server.WaitClosed(Patience));
        Assert.Equal("", client.Next().Error);
        Assert.Equal(0, client.Socket.Receive(new byte[1]));
        using Socket late = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        SocketException refused = Assert.Throws<SocketException>(() => late.Connect(SocketText.EndPoint(_server.Address)));
        Assert.Equal(SocketError.ConnectionRefused, refused.SocketErrorCode);
    }

    [Fact]
    public void A_port_in_use_is_told_in_the_original_words()
    {
        string address = _server.Address.ToString();

        SerfException exception = Assert.Throws<SerfException>(() => ClientListener.Open(address));

        Assert.Equal($"listen tcp {address}: bind: address already in use", exception.Message);
    }

    [Theory]
    [InlineData("foo", "listen tcp: address foo: missing port in address")]
    [InlineData("300.1.1.1:7373", "listen tcp: lookup 300.1.1.1: no such host")]
    [InlineData("1.2.3.4:7373", "listen tcp 1.2.3.4:7373: bind: cannot assign requested address")]
    public void A_bad_address_is_told_in_the_original_words(string address, string expected)
    {
        SerfException exception = Assert.Throws<SerfException>(() => ClientListener.Open(address));

        Assert.Equal(expected, exception.Message);
    }

    [Fact]
    public void What_a_client_took_or_never_will_take_is_no_longer_counted()
    {
        using (Client client = new(_server.Address))
        {
            client.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
            client.Calls.Send(RpcCommands.Monitor, new("DEBUG"));
            client.Flush();
            Assert.Equal("", client.Next().Error);
            Assert.Equal("", client.Next().Error);
            Assert.True(_agent.Attached.WaitOne(Patience));
            Flood();
            Assert.True(SpinWait.SpinUntil(() => _server.Pending.Size > 0, Patience));
            Assert.InRange(_server.Pending.Size, 1, Limits.RpcPendingSizeMax + 8192);
        }

        Assert.True(_agent.Detached.WaitOne(Patience));
        Assert.True(SpinWait.SpinUntil(() => _server.Pending.Size == 0, Patience));
        using Client reader = new(_server.Address);
        reader.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        reader.Calls.Send(RpcCommands.Monitor, new("DEBUG"));
        reader.Flush();
        Assert.Equal("", reader.Next().Error);
        Assert.Equal("", reader.Next().Error);
        Assert.True(_agent.Attached.WaitOne(Patience));
        Flood();
        Assert.True(SpinWait.SpinUntil(() => _server.Pending.Size > 0, Patience));

        // The client may have the last bytes before the server has counted them.
        Assert.True(SpinWait.SpinUntil(
            () =>
            {
                if (reader.Socket.Poll(TimeSpan.FromMilliseconds(10), SelectMode.SelectRead))
                {
                    Assert.True(reader.Next().IsRecord);
                }

                return _server.Pending.Size == 0;
            },
            Patience));
    }

    [Fact]
    public void Where_all_hold_much_only_those_that_hold_little_get_more()
    {
        using Client idle = new(_server.Address);
        idle.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        idle.Calls.Send(RpcCommands.Monitor, new("DEBUG"));
        idle.Flush();
        Assert.Equal("", idle.Next().Error);
        Assert.Equal("", idle.Next().Error);
        Assert.True(_agent.Attached.WaitOne(Patience));
        OnNode(_ => _server.Pending.Size += Limits.RpcPendingTotalSizeMax);

        // Accepted bytes go to the system until its buffers are full.
        long held = 0;
        Assert.True(SpinWait.SpinUntil(
            () =>
            {
                Flood();
                held = _server.Pending.Size - Limits.RpcPendingTotalSizeMax;
                return held > 0;
            },
            Patience));
        Assert.InRange(held, 1, ClientConnection.PendingSizeKept + 8192);
        using Client other = new(_server.Address);
        other.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        other.Flush();
        Assert.Equal("", other.Next().Error);

        // And past the end there is no room for a single answer.
        OnNode(_ => _server.Pending.Size += Limits.RpcPendingTotalSizeMax);
        other.Calls.Send(RpcCommands.Members);
        other.Flush();
        Assert.True(other.IsClosed());
        OnNode(_ => _server.Pending.Size += -2 * Limits.RpcPendingTotalSizeMax);
    }

    [Fact]
    public void Who_says_nothing_makes_room_and_who_was_greeted_does_not()
    {
        RpcServer small = new(ClientListener.Open("127.0.0.1:0"), _agent, _server.Mailbox)
        {
            ConnectionCountMax = 3,
            HandshakeTime = TimeSpan.Zero,
        };
        OnNode(_ =>
        {
            _loop.Add(small);
            small.Start();
        });
        using Client first = Greeted(small);
        using Client silent = new(small.Address);
        using Client second = Greeted(small);

        using Client third = Greeted(small);
        Assert.True(silent.IsClosed());
        using Client refused = new(small.Address);
        ulong handshake = refused.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        refused.Flush();
        RpcResponse refusal = refused.Next();
        Assert.Equal((handshake, RpcNames.TooManyClients), (refusal.Sequence, refusal.Error));
        Assert.True(refused.IsClosed());
        foreach (Client client in (Client[])[first, second, third])
        {
            client.Calls.Send(RpcCommands.Members);
            client.Flush();
            Assert.Equal("", client.Next().Error);
        }

        OnNode(_ => small.Stop());
        Assert.Contains(
            $"Warn agent.ipc: Too many clients, closed a silent one: {silent.Socket.LocalEndPoint}", Logs());
        Assert.Contains($"Warn agent.ipc: Too many clients, refused: {refused.Socket.LocalEndPoint}", Logs());
    }

    [Fact]
    public void A_token_that_waits_is_looked_at_in_time_and_nobody_else_waits()
    {
        _agent.Token = ByteString.FromText("secret");
        using Client guesser = new(_server.Address);
        guesser.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        guesser.Flush();
        Assert.Equal("", guesser.Next().Error);
        for (int index = 0; index < TokenGuard.MissCountMax; index++)
        {
            guesser.Calls.Send(RpcCommands.Auth, new(ByteString.FromText("guess")));
            guesser.Flush();
            Assert.Equal(RpcNames.InvalidToken, guesser.Next().Error);
        }

        guesser.Calls.Send(RpcCommands.Auth, new(ByteString.FromText("guess")));
        guesser.Calls.Send(RpcCommands.Auth, new(ByteString.FromText("secret")));
        guesser.Calls.Send(RpcCommands.Members);
        guesser.Flush();
        using Client other = new(_server.Address);
        other.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        other.Flush();
        Assert.Equal("", other.Next().Error);
        Assert.Equal(RpcNames.InvalidToken, guesser.Next().Error);
        Assert.Equal("", guesser.Next().Error);
        Assert.Equal("", guesser.Next().Error);
    }

    [Fact]
    public void A_socket_that_is_a_file_serves_and_goes_when_the_server_stops()
    {
        string path = Path.Combine(Path.GetTempPath(), "serf-" + Guid.NewGuid().ToString("N"));
        RpcServer server = new(ClientListener.Open("unix://" + path), _agent, _server.Mailbox);
        OnNode(_ =>
        {
            _loop.Add(server);
            server.Start();
        });
        using Client client = new(new UnixDomainSocketEndPoint(path));
        client.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        client.Flush();
        Assert.Equal("", client.Next().Error);
        client.Calls.Send(RpcCommands.Members);
        client.Flush();
        Assert.Equal("", client.Next().Error);
        Assert.Equal($"Debug agent.ipc: Accepted client: unix:pid={Environment.ProcessId},uid={UserId()}", _agent.NextLog());

        OnNode(_ => server.Stop());
        Assert.True(client.IsClosed());
        Assert.False(File.Exists(path));
        client.Dispose();
        Assert.True(server.WaitClosed(Patience));
    }

    private static string UserId() => File.ReadLines("/proc/self/status")
        .First(line => line.StartsWith("Uid:", StringComparison.Ordinal)).Split('\t')[1];

    private static Client Greeted(RpcServer server)
    {
        Client client = new(server.Address);
        client.Calls.Send(RpcCommands.Handshake, new(RpcNames.Version));
        client.Flush();
        Assert.Equal("", client.Next().Error);
        return client;
    }

    private List<string> Logs()
    {
        while (_agent.TryNextLog(out string? line))
        {
            _logs.Add(line);
        }

        return _logs;
    }

    private void Flood()
    {
        string line = new('x', 8000);
        OnNode(_ =>
        {
            for (int count = 0; count < 4_000; count++)
            {
                _agent.LogSession!.DeliverLog(LogLevel.Info, line);
            }
        });
    }

    private void OnNode(Action<Instant> action)
    {
        using ManualResetEvent done = new(false);
        Exception? thrown = null;
        _loop.Post(now =>
        {
            try
            {
                action(now);
            }
            catch (Exception exception)
            {
                thrown = exception;
            }

            done.Set();
        });
        Assert.True(done.WaitOne(Patience));
        Assert.Null(thrown);
    }

    private sealed class Client : IDisposable
    {
        public Client(in NodeAddress server)
        {
            Socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = 30_000 };
            Socket.Connect(SocketText.EndPoint(server));
        }

        public Client(UnixDomainSocketEndPoint server)
        {
            Socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified) { ReceiveTimeout = 30_000 };
            Socket.Connect(server);
        }

        public Socket Socket { get; }

        public RpcClientProtocol Calls { get; } = new();

        public void Flush()
        {
            Socket.Send(Calls.Outgoing);
            Calls.Sent();
        }

        public RpcResponse Next()
        {
            RpcResponse? answer;
            byte[] buffer = new byte[4096];
            while (!Calls.TryTake(out answer))
            {
                int size = Socket.Receive(buffer);
                Assert.True(size > 0, "closed");
                Calls.Receive(buffer.AsSpan(0, size));
            }

            return answer!;
        }

        public bool IsClosed()
        {
            try
            {
                return Socket.Receive(new byte[1]) == 0;
            }
            catch (SocketException reset) when (reset.SocketErrorCode == SocketError.ConnectionReset)
            {
                return true;
            }
        }

        public void Dispose()
        {
            Socket.Dispose();
            Calls.Dispose();
        }
    }

    private sealed class FakeAgent : IClientAgent, ILog
    {
        private readonly BlockingCollection<string> _lines = [];

        public BlockingCollection<CallCompleted> Calls { get; } = [];

        public AutoResetEvent Attached { get; } = new(false);

        public AutoResetEvent Detached { get; } = new(false);

        public RpcSession? LogSession { get; private set; }

        public ILog Log => this;

        public IJobQueues Jobs => throw new NotSupportedException();

        public ByteString Token { get; set; }

        public ByteString AuthKey => Token;

        public string NextLog()
        {
            Assert.True(_lines.TryTake(out string? line, Patience));
            return line!;
        }

        public bool TryNextLog([NotNullWhen(true)] out string? line) => _lines.TryTake(out line);

        public void Write(LogLevel level, string text) => _lines.Add($"{level} {text}");

        public IReadOnlyList<MemberInfo> Members() => [];

        public void UserEvent(EventRequest request, Action<string?> ended) => ended(null);

        public void Join(CallCompleted ended, IReadOnlyList<ByteString> addresses, bool replay) => Calls.Add(ended);

        public void Leave(CallCompleted ended) => Calls.Add(ended);

        public void ForceLeave(CallCompleted ended, ReadOnlySpan<byte> node, bool prune) => Calls.Add(ended);

        public void SetTags(CallCompleted ended, Tags set, IReadOnlyList<ByteString> delete) => Calls.Add(ended);

        public string? Respond(QueryEvent query, ReadOnlySpan<byte> payload) => null;

        public void ChangeKeys(CallCompleted ended, KeyOperation operation, ByteString key, KeyReport report) =>
            ended(null, 0, default);

        public Coordinate? GetCoordinate(ReadOnlySpan<byte> node) => null;

        public EventRejection? Query(QueryParameters parameters, IQuerySink sink) => null;

        public void AbandonQuery(IQuerySink sink)
        {
        }

        public IReadOnlyList<KeyValuePair<string, Tags>> Stats() => [];

        public void Publish(EventRequest request, Action<EventReceipt, EventRejection?> sent) => sent(default, null);

        public string? FollowRuns(EventId id, FollowRunsRequest request, TimeSpan limit, IResultSink sink) => "no";

        public void ReadHistory(HistoryRequest request, IHistorySink sink) => sink.Ended();

        public void AbandonRecords(object sink)
        {
        }

        public void RotateKeys(RotateKeysRequest request, Action<string?, List<string>> ended) => ended(null, []);

        public HandlerList Handlers() => new([], 0);

        public void SkipHandler(string command, Action<long?, EventCounts, List<ByteString>> ended) =>
            ended(null, new(), []);

        public void AttachEvents(RpcSession session) => Attached.Set();

        public void DetachEvents(RpcSession session) => Detached.Set();

        public void AttachLog(RpcSession session)
        {
            LogSession = session;
            Attached.Set();
        }

        public void DetachLog(RpcSession session) => Detached.Set();
    }
}
