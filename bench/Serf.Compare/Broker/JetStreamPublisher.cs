using System;
using System.Buffers;
using System.Text;
using Serf.Compare.Rpc;

namespace Serf.Compare.Broker;

/// <summary>
/// Publishes parcels to a stream, which acknowledges each. As many may be open as with <see cref="EventSender"/>.
/// </summary>
internal sealed class JetStreamPublisher : IDisposable
{
    private readonly NatsConnection _connection;
    private readonly byte[] _head;
    private readonly ArrayBufferWriter<byte> _output = new();

    /// <param name="connection">The publisher closes it.</param>
    public JetStreamPublisher(NatsConnection connection, string subject)
    {
        _connection = connection;
        _head = Encoding.ASCII.GetBytes($"PUB {subject} _INBOX.{subject} {Parcel.Size}\r\n");
        _connection.Send($"SUB _INBOX.{subject} 1\n");
    }

    public int Descriptor => _connection.Descriptor;

    /// <summary>The number of messages without an acknowledgement.</summary>
    public int OpenCount { get; private set; }

    public bool CanSend => OpenCount < EventSender.WindowCount;

    public void Add(uint mark, int number)
    {
        Span<byte> parcel = stackalloc byte[Parcel.Size];
        Parcel.Write(parcel, mark, (uint)number);
        Parcel.Scramble(parcel);
        _output.Write(_head);
        _output.Write(parcel);
        _output.Write("\r\n"u8);
        OpenCount++;
    }

    public void Flush()
    {
        _connection.Send(_output.WrittenSpan);
        _output.ResetWrittenCount();
    }

    /// <summary>Waits for input, and takes the acknowledgements in it.</summary>
    public void Read() => _connection.Read(answer =>
    {
        OpenCount--;
        if (answer.IndexOf("\"error\""u8) >= 0)
        {
            throw new InvalidOperationException($"NATS: {Encoding.UTF8.GetString(answer)}");
        }
    });

    public void Dispose() => _connection.Dispose();
}
