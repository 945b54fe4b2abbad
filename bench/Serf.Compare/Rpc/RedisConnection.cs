using System;
using System.Buffers.Text;
using System.Net.Sockets;
using System.Text;

namespace Serf.Compare.Rpc;

/// <summary>A connection to a Valkey or Redis server, in the protocol RESP2.</summary>
internal sealed class RedisConnection : IDisposable
{
    private readonly Socket _socket;
    private readonly byte[] _input = new byte[1 << 18];
    private int _inputSize;

    public RedisConnection(Socket socket)
    {
        _socket = socket;
        _socket.ReceiveTimeout = 30_000;
    }

    public delegate void ReplyTaker(ReadOnlySpan<byte> reply);

    public int Descriptor => (int)_socket.SafeHandle.DangerousGetHandle();

    /// <summary>Takes the next string from a whole reply, however deep in arrays it is.</summary>
    public static ReadOnlySpan<byte> TakeString(scoped ref ReadOnlySpan<byte> reply)
    {
        reply = reply[reply.IndexOf((byte)'$')..];
        _ = Utf8Parser.TryParse(reply[1..], out int size, out int digitCount);
        ReadOnlySpan<byte> text = reply.Slice(digitCount + 3, size);
        reply = reply[(digitCount + size + 5)..];
        return text;
    }

    public void Send(string command) => Send(Encoding.ASCII.GetBytes($"{command}\r\n"));

    public void Send(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            bytes = bytes[_socket.Send(bytes)..];
        }
    }

    /// <returns>The reply, as the server has sent it.</returns>
    public string Call(string command)
    {
        Send(command);
        string? answer = null;
        while (answer is null)
        {
            Read(reply => answer = Encoding.UTF8.GetString(reply));
        }

        return answer;
    }

    /// <summary>Waits for input, and takes the whole replies in it.</summary>
    public void Read(ReplyTaker take)
    {
        int received = _socket.Receive(_input.AsSpan(_inputSize));
        if (received == 0)
        {
            throw new InvalidOperationException("The Valkey or Redis server has closed the connection.");
        }

        ReadOnlySpan<byte> rest = _input.AsSpan(0, _inputSize + received);
        for (int size = SizeOfReply(rest); size > 0; size = SizeOfReply(rest))
        {
            if (rest[0] == '-')
            {
                throw new InvalidOperationException($"Valkey or Redis: {Encoding.UTF8.GetString(rest[1..size]).Trim()}");
            }

            take(rest[..size]);
            rest = rest[size..];
        }

        rest.CopyTo(_input);
        _inputSize = rest.Length;
    }

    public void Dispose() => _socket.Dispose();

    /// <returns>0 if the first reply is incomplete.</returns>
    private static int SizeOfReply(ReadOnlySpan<byte> input)
    {
        int size = 0;
        for (int missingCount = 1; missingCount > 0; missingCount--)
        {
            int lineSize = input[size..].IndexOf((byte)'\n') + 1;
            if (lineSize == 0)
            {
                return 0;
            }

            byte kind = input[size];
            bool hasLength = Utf8Parser.TryParse(input[(size + 1)..], out int length, out _) && length >= 0;
            size += lineSize;
            if (hasLength && kind == '*')
            {
                missingCount += length;
            }
            else if (hasLength && kind == '$')
            {
                size += length + 2;
            }

            if (size > input.Length)
            {
                return 0;
            }
        }

        return size;
    }
}
