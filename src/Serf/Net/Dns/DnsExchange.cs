using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.IO;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;

namespace Serf.Net.Dns;

/// <summary>
/// Asks one name server for the addresses of one name, over TCP, on the calling thread. Each question has its
/// own connection, because some servers close it after an answer.
/// </summary>
/// <param name="limit">The timeout for dialing.</param>
/// <param name="answerLimit">The timeout for each answer.</param>
/// <param name="stop">Aborts a step.</param>
internal sealed class DnsExchange(
    IPEndPoint server, TimeSpan limit, TimeSpan answerLimit, CancellationToken stop)
{
    private const int LengthSize = 2;
    private const int CodeUnknownName = 3;

    private static readonly (ushort Type, string Text)[] _types =
        [(DnsMessage.TypeA, "A"), (DnsMessage.TypeAaaa, "AAAA")];

    /// <summary>Whether the server answered at least one question.</summary>
    public bool HasAnswer { get; private set; }

    /// <summary>Whether the server accepted a question, but did not answer in time.</summary>
    public bool HasTimedOut { get; private set; }

    /// <summary>Whether the server said that the name does not exist or has no address. Other errors say
    /// nothing about the name.</summary>
    public bool IsDenied { get; private set; }

    /// <summary>Adds the addresses of the name, each once.</summary>
    /// <param name="port">The port to use for every address.</param>
    /// <returns>The verdict of the server, or its error. It may have returned addresses even after an
    /// error.</returns>
    public string LookUp(string name, ushort port, bool isIPv4Only, List<NodeAddress> found)
    {
        List<string> errors = [];
        Span<byte> id = stackalloc byte[2];
        foreach ((ushort type, string typeText) in isIPv4Only ? _types.AsSpan(0, 1) : _types)
        {
            Libc.FillRandom(id);
            ushort number = BinaryPrimitives.ReadUInt16BigEndian(id);
            if (Ask(number, name, type, out byte[] message) is { } error)
            {
                return error;
            }

            if (!DnsMessage.TryRead(message, number, port, found, out int code))
            {
                return $"read tcp {server}: unexpected answer";
            }

            HasAnswer = true;
            if (code != 0)
            {
                errors.Add($"{typeText} error {code}");
            }

            if (code == CodeUnknownName && type == DnsMessage.TypeA)
            {
                IsDenied = true;
                break;
            }
        }

        IsDenied |= errors.Count == 0 && found.Count == 0;
        return $"the name server {server} has no address: {string.Join(", ", errors)}";
    }

    private string? Ask(ushort id, string name, ushort type, out byte[] answer)
    {
        answer = [];
        string step = "dial";
        try
        {
            // The timeout for sending also applies to dialing.
            using Socket socket = new(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp)
            {
                NoDelay = true, SendTimeout = (int)limit.TotalMilliseconds,
            };
            using CancellationTokenRegistration abortion = stop.Register(socket.Dispose);
            socket.Connect(server);

            // A new connection has room for a question.
            step = "write";
            byte[] query = new byte[LengthSize + DnsMessage.QuerySizeMax];
            int size = DnsMessage.WriteQuery(query.AsSpan(LengthSize), id, name, type);
            BinaryPrimitives.WriteUInt16BigEndian(query, (ushort)size);
            StreamSocket.SendAll(socket, query.AsSpan(0, LengthSize + size));

            step = "read";
            long end = Environment.TickCount64 + (long)answerLimit.TotalMilliseconds;
            byte[] length = new byte[LengthSize];
            Read(socket, length, end);
            answer = new byte[BinaryPrimitives.ReadUInt16BigEndian(length)];
            Read(socket, answer, end);
            return null;
        }
        catch (EndOfStreamException)
        {
            return $"{step} tcp {server}: EOF";
        }
        catch (ObjectDisposedException)
        {
            return $"{step} tcp {server}: operation was canceled";
        }
        catch (SocketException exception) when (exception.SocketErrorCode is
            SocketError.TimedOut or SocketError.WouldBlock or SocketError.InProgress)
        {
            HasTimedOut = step == "read";
            return $"{step} tcp {server}: i/o timeout";
        }
        catch (SocketException exception)
        {
            string call = step == "dial" ? "connect: " : "";
            return $"{step} tcp {server}: {call}{SocketText.Reason(exception.SocketErrorCode)}";
        }
    }

    private static void Read(Socket socket, Span<byte> destination, long end)
    {
        while (!destination.IsEmpty)
        {
            long left = end - Environment.TickCount64;
            socket.ReceiveTimeout =
                left > 0 ? (int)left : throw new SocketException((int)SocketError.TimedOut);
            int size = socket.Receive(destination);
            destination = size > 0 ? destination[size..] : throw new EndOfStreamException();
        }
    }
}
