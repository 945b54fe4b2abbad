using System;
using System.Buffers.Text;
using System.Net.Sockets;
using System.Text;

namespace Serf.Compare.Rpc;

/// <summary>A connection to a NATS server.</summary>
internal sealed class NatsConnection : IDisposable
{
    private readonly Socket _socket;
    private readonly byte[] _input = new byte[1 << 18];
    private int _inputSize;

    public NatsConnection(Socket socket)
    {
        _socket = socket;
        _socket.ReceiveTimeout = 30_000;
        Send("""
            CONNECT {"verbose":false}

            """);
    }

    public delegate void MessageTaker(ReadOnlySpan<byte> payload);

    public int Descriptor => (int)_socket.SafeHandle.DangerousGetHandle();

    public void Send(string lines) =>
        Send(Encoding.ASCII.GetBytes(lines.Replace("\n", "\r\n", StringComparison.Ordinal)));

    public void Send(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            bytes = bytes[_socket.Send(bytes)..];
        }
    }

    public bool HasInputWithin(TimeSpan time) => _socket.Poll(time, SelectMode.SelectRead);

    /// <summary>Waits for input, and takes the messages in it.</summary>
    public void Read(MessageTaker take)
    {
        int size = _socket.Receive(_input.AsSpan(_inputSize));
        if (size == 0)
        {
            throw new InvalidOperationException("The NATS server has closed the connection.");
        }

        _inputSize += size;
        int start = 0;
        while (TryTakeLine(ref start, take))
        {
        }

        _input.AsSpan(start, _inputSize - start).CopyTo(_input);
        _inputSize -= start;
    }

    public void Dispose() => _socket.Dispose();

    /// <summary>Takes a line, and the payload that follows a line MSG.</summary>
    private bool TryTakeLine(ref int start, MessageTaker take)
    {
        ReadOnlySpan<byte> rest = _input.AsSpan(start, _inputSize - start);
        int end = rest.IndexOf("\r\n"u8);
        if (end < 0)
        {
            return false;
        }

        ReadOnlySpan<byte> line = rest[..end];
        int size = end + 2;
        if (line.StartsWith("MSG "u8))
        {
            _ = Utf8Parser.TryParse(line[(line.LastIndexOf((byte)' ') + 1)..], out int payloadSize, out _);
            size += payloadSize + 2;
            if (size > rest.Length)
            {
                return false;
            }

            take(rest.Slice(end + 2, payloadSize));
        }
        else if (line.SequenceEqual("PING"u8))
        {
            Send("PONG\n");
        }
        else if (line.StartsWith("-ERR"u8))
        {
            throw new InvalidOperationException($"NATS: {Encoding.UTF8.GetString(line)}");
        }

        start += size;
        return true;
    }
}
