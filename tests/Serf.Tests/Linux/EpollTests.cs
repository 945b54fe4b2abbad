using System;
using System.Net;
using System.Net.Sockets;
using Serf.Linux.Interop;
using Xunit;

namespace Serf.Tests.Linux;

public sealed class EpollTests : IDisposable
{
    private readonly Epoll _list = new();
    private readonly Socket _near = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Socket _far;
    private int _servedCount;

    public EpollTests()
    {
        using Socket listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        _near.Connect(listener.LocalEndPoint!);
        _far = listener.Accept();
    }

    public void Dispose()
    {
        _near.Dispose();
        _far.Dispose();
    }

    [Fact]
    public void A_socket_is_served_while_it_has_bytes()
    {
        EpollSocket near = Wait();
        Assert.Equal(0, Take());

        _far.Send("ab"u8);
        Assert.Equal(1, Await());
        Assert.Equal(1, Take());

        _near.Receive(new byte[2]);
        Assert.Equal(0, Take());
        Assert.True(near.Await(EpollEvents.Input | EpollEvents.Room));
        Assert.Equal(1, Take());
    }

    [Fact]
    public void The_end_of_the_peer_counts_as_readable()
    {
        Wait();

        _far.Shutdown(SocketShutdown.Send);

        Assert.Equal(1, Await());
    }

    [Fact]
    public void A_socket_that_waits_no_more_is_silent_even_after_its_end()
    {
        EpollSocket near = Wait();
        _far.Send("a"u8);
        Assert.Equal(1, Await());

        Assert.True(near.Await(EpollEvents.Nothing));
        _far.Close();

        Assert.True(_near.Poll(TimeSpan.FromSeconds(30), SelectMode.SelectRead));
        Assert.Equal(0, Take());
    }

    private EpollSocket Wait()
    {
        EpollSocket socket = new(_list, _near.SafeHandle, _ => _servedCount++);
        Assert.True(socket.Await(EpollEvents.Input));
        return socket;
    }

    /// <summary>Returns how often the socket was served.</summary>
    private int Take()
    {
        _servedCount = 0;
        _list.Take(default);
        return _servedCount;
    }

    /// <summary>Waits for the bytes, which take a moment.</summary>
    private int Await()
    {
        Assert.True(_near.Poll(TimeSpan.FromSeconds(30), SelectMode.SelectRead));
        return Take();
    }
}
