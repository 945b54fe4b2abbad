using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading;

namespace Serf.Tests.Agent.Handlers.Urls;

/// <summary>A server whose every byte a test decides. It holds its port, and refuses connections until it listens.</summary>
internal sealed class MockApplication : IDisposable
{
    public const string Ok = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n";

    private readonly Socket _listener;
    private readonly ConcurrentQueue<Socket> _connections = new();
    private readonly ConcurrentQueue<Request> _requests = new();

    public MockApplication(EndPoint? address = null)
    {
        address ??= new IPEndPoint(IPAddress.Loopback, 0);
        _listener = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Unspecified);
        _listener.Bind(address);
    }

    public string Url => $"http://{_listener.LocalEndPoint}/hook";

    public Request[] Requests => [.. _requests];

    public string[] Bodies => [.. _requests.Select(static request => request.Body)];

    public int ConnectionCount => _connections.Count;

    /// <summary>The body is read later, by <see cref="Request.ReadBody"/>, or never.</summary>
    public bool AnswersEarly { get; init; }

    public void Listen(string response = Ok) => Listen(request => request.Write(response));

    public void Listen(Action<Request> answer)
    {
        _listener.Listen();
        Start(() =>
        {
            while (true)
            {
                Socket connection = _listener.Accept();
                _connections.Enqueue(connection);
                Start(() => Serve(connection, answer));
            }
        });
    }

    public void Dispose()
    {
        _listener.Dispose();
        _connections.ToList().ForEach(static connection => connection.Dispose());
    }

    private static void Start(Action work) => new Thread(() =>
    {
        try
        {
            work();
        }
        catch (Exception exception) when (exception is SocketException or IOException or ObjectDisposedException)
        {
            // The agent or the test has closed the socket.
        }
    })
    { IsBackground = true }.Start();

    private void Serve(Socket connection, Action<Request> answer)
    {
        using NetworkStream stream = new(connection, ownsSocket: true);
        for (int number = 1; ; number++)
        {
            List<byte> head = [];
            while (head is not [.., 13, 10, 13, 10])
            {
                head.Add(stream.ReadByte() is >= 0 and int next ? (byte)next : throw new EndOfStreamException());
            }

            Request request = new(stream, Encoding.Latin1.GetString([.. head]).Split("\r\n")[..^2], number);
            if (!AnswersEarly)
            {
                request.ReadBody();
            }

            _requests.Enqueue(request);
            answer(request);
        }
    }

    /// <param name="number">Counts the requests of one connection, from 1.</param>
    internal sealed class Request(NetworkStream stream, string[] lines, int number)
    {
        public string[] Lines => lines;

        public int Number => number;

        /// <summary>One character for each byte.</summary>
        public string Body { get; private set; } = "";

        public string? this[string name] =>
            lines.SingleOrDefault(line => line.StartsWith(name + ": ", StringComparison.Ordinal))?[(name.Length + 2)..];

        public void ReadBody()
        {
            byte[] body = new byte[int.Parse(this["Content-Length"]!, CultureInfo.InvariantCulture)];
            stream.ReadExactly(body);
            Body = Encoding.Latin1.GetString(body);
        }

        public void Write(string text) => stream.Write(Encoding.Latin1.GetBytes(text));

        public void Close() => stream.Dispose();
    }
}
