using System;
using System.Collections.Concurrent;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster.Rpc;
using Serf.Jobs.Rpc;
using Serf.Native;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Library.Tests.Client;

/// <summary>The client with a server that says what real agents rarely say.</summary>
public sealed class FakeAgentTests : IDisposable
{
    private static readonly TimeSpan _long = TimeSpan.FromMinutes(1);

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

    // Of the events that the agent streams after each publish.
    private ulong[] _streamedTimes = [];

    private string _version = "go1.21";

    public FakeAgentTests() => _listener.Start();

    private SerfClientOptions Options => new() { Address = _listener.LocalEndpoint.ToString()!, Timeout = _long };

    public void Dispose() => _listener.Dispose();

    [Theory]
    [InlineData("")]
    [InlineData("host")]
    [InlineData("127.0.0.1:0")]
    [InlineData("127.0.0.1:70000")]
    [InlineData("a b:1")]
    [InlineData("unix://")]
    public Task An_invalid_address_is_refused(string address) =>
        Assert.ThrowsAsync<ArgumentException>(() => SerfCluster.ConnectAsync(new() { Address = address }));

    [Fact]
    public async Task A_closed_or_silent_port_is_unreachable_and_the_wait_can_be_canceled()
    {
        using CancellationTokenSource cancel = new();
        Task waiting = SerfCluster.ConnectAsync(Options, cancel.Token);
        await cancel.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);

        SerfClientOptions hasty = Options;
        hasty.Timeout = TimeSpan.FromMilliseconds(100);
        await AssertUnreachableAsync(SerfCluster.ConnectAsync(hasty));

        using Socket closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await AssertUnreachableAsync(SerfCluster.ConnectAsync(new() { Address = closed.LocalEndPoint!.ToString()! }));
    }

    [Theory]
    [InlineData("485454502f312e3120343030")] // HTTP/1.1 400
    [InlineData("c1")]
    [InlineData("82a54572726f72a0a353657163")] // a reply to no request
    [InlineData("919191919191919191919191919191919191919191919191919191919191919191919191919191919191")]
    public async Task Garbage_is_an_error(string hex)
    {
        Task connecting = SerfCluster.ConnectAsync(Options);
        using Socket socket = await _listener.AcceptSocketAsync();
        await socket.SendAsync(Convert.FromHexString(hex));
        Assert.DoesNotContain("no answer", await AssertUnreachableAsync(connecting), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_publish_is_repeated_after_overload_and_never_after_a_lost_connection()
    {
        ConcurrentQueue<string> sent = new();
        Task serving = ServeAsync(request =>
        {
            sent.Enqueue(request.Name.ToString());
            return sent.Count < 3 ? "event queue is full: too many events wait to be sent" : sent.Count == 4 ? null : "";
        });
        await using (ISerfCluster client = await SerfCluster.ConnectAsync(Options))
        {
            IEventSubscription events = await client.SubscribeAsync();
            await client.PublishAsync("waits", "");
            await AssertUnreachableAsync(client.PublishAsync("cut", "").AsTask());
            Assert.True((await events.FirstAsync().AsTask().WaitAsync(_long)).IsGap);
            await client.PublishAsync("next", "");
        }

        Assert.Equal(["waits", "waits", "waits", "cut", "next"], sent);
        await serving.WaitAsync(_long);
    }

    [Fact]
    public async Task An_agent_that_reports_no_gaps_has_one_where_it_skips_many_times()
    {
        _streamedTimes = [1000, 1002, 1001, 1514, 2027];
        _ = ServeAsync(static _ => "");
        await using ISerfCluster client = await SerfCluster.ConnectAsync(Options);
        IEventSubscription events = await client.SubscribeAsync();
        await client.PublishAsync("begin", "");

        Assert.Equal(
            [false, false, false, false, true, false],
            await events.Take(6).Select(static one => one.IsGap).ToListAsync().AsTask().WaitAsync(_long));
    }

    [Fact]
    public async Task An_agent_of_an_earlier_release_refuses_a_handler_for_jobs()
    {
        _version = "dotnet10.0";
        _ = ServeAsync(static _ => "");
        await using ISerfCluster client = await SerfCluster.ConnectAsync(Options);
        _ = ServeAsync(static _ => "");

        ClusterException error = await Assert.ThrowsAsync<ClusterException>(
            () => client.HandleJobsAsync("q", static (_, _) => default).AsTask().WaitAsync(_long));

        Assert.Equal(ClusterError.Unsupported, error.Error);
        Assert.Contains("too old", error.Message, StringComparison.Ordinal);
        await client.PublishAsync("still connected", "");
    }

    private static async Task<string> AssertUnreachableAsync(Task call)
    {
        ClusterException failure = await Assert.ThrowsAsync<ClusterException>(() => call.WaitAsync(2 * _long));
        Assert.Equal(ClusterError.AgentUnreachable, failure.Error);
        return failure.Message;
    }

    private byte[] Reply(RequestHeader header, string error)
    {
        using ByteBuffer output = new();
        RpcWriter.Write(output, new ResponseHeader(error, header.Sequence));
        if (header.Command == RpcCommands.Stats.Name)
        {
            Tags agent = Tags.From([new(ByteString.FromText("name"), ByteString.FromText("a"))]);
            Tags runtime = Tags.From([new(ByteString.FromText("version"), ByteString.FromText(_version))]);
            RpcWriter.Write(output, new StatsReply([new("agent", agent), new("runtime", runtime)]));
        }
        else if (header.Command == RpcCommands.MembersFiltered.Name)
        {
            RpcWriter.Write(output, new MembersReply([]));
        }

        return output.Written.ToArray();
    }

    /// <summary>Serves two connections, one after the other.</summary>
    /// <param name="onEvent">Returns the error, or null to close the connection without a reply.</param>
    private async Task ServeAsync(Func<EventRequest, string?> onEvent)
    {
        for (int count = 0; count < 2; count++)
        {
            using Socket socket = await _listener.AcceptSocketAsync();
            using RpcInput input = new();
            ulong stream = 0;
            while (await TakeAsync(socket, input) is { } head && WireCodec.Read(head, out RequestHeader header) == ReadStatus.Ok)
            {
                byte[]? body = header.Command == RpcCommands.Stats.Name ? null : await TakeAsync(socket, input);
                string? error = header.Command == RpcCommands.Event.Name
                    && WireCodec.Read(body, out EventRequest request) == ReadStatus.Ok ? onEvent(request) : "";
                if (error is null)
                {
                    break;
                }

                if (header.Command == RpcJobCommands.Work.Name)
                {
                    await socket.SendAsync(Reply(header, RpcNames.UnsupportedCommand));
                    break;
                }

                await socket.SendAsync(Reply(header, error));
                stream = header.Command == RpcCommands.Stream.Name ? header.Sequence : stream;
                foreach (ulong time in header.Command == RpcCommands.Event.Name ? _streamedTimes : [])
                {
                    using ByteBuffer output = new();
                    RpcWriter.Write(output, new ResponseHeader("", stream));
                    RpcWriter.Write(output, new ReceivedEvent("user", [], 0, ByteString.FromText("e"), [], default, time));
                    await socket.SendAsync(output.Written.ToArray());
                }
            }
        }

        static async Task<byte[]?> TakeAsync(Socket socket, RpcInput input)
        {
            byte[] buffer = new byte[1024];
            while (true)
            {
                if (input.Take(buffer.Length, out ReadOnlySpan<byte> value) == ReadStatus.Ok)
                {
                    return value.ToArray();
                }

                int size = await socket.ReceiveAsync(buffer);
                if (size == 0)
                {
                    return null;
                }

                input.Add(buffer.AsSpan(0, size));
            }
        }
    }
}
