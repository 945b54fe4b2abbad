using System;
using Serf.Cluster.Gossip;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Events;

/// <summary>Where a buffer has a decoded message and its fields, so that it need not be decoded again.</summary>
internal readonly struct ArrivedEvent
{
    private readonly ulong _time;
    private readonly bool _coalesces;
    private readonly bool _isAwaited;
    private readonly Field _message;
    private readonly Field _name;
    private readonly Field _payload;
    private readonly Field _origin;
    private readonly Field _sender;

    /// <param name="message">The bytes from which <paramref name="decoded"/> was read.</param>
    /// <param name="buffer">Gets a copy of them.</param>
    public ArrivedEvent(in UserEventMessage decoded, ReadOnlySpan<byte> message, ByteBuffer buffer)
    {
        int start = buffer.Length;
        buffer.Write(message);
        _time = decoded.LamportTime;
        _coalesces = decoded.Coalesce;
        _isAwaited = decoded.IsAwaited;
        _message = new Field(start, message.Length);
        _name = Field.Of(decoded.Name, message, start, buffer);
        _payload = Field.Of(decoded.Payload, message, start, buffer);
        _origin = Field.Of(decoded.Origin, message, start, buffer);
        _sender = Field.Of(decoded.Sender, message, start, buffer);
    }

    public LongEventPlace Place { get; init; }

    public UserEventMessage In(ReadOnlySpan<byte> buffer, out ReadOnlySpan<byte> message)
    {
        message = _message.In(buffer);
        return new UserEventMessage
        {
            LamportTime = _time,
            Coalesce = _coalesces,
            IsAwaited = _isAwaited,
            Name = _name.In(buffer),
            Payload = _payload.In(buffer),
            Origin = _origin.In(buffer),
            Sender = _sender.In(buffer),
        };
    }

    /// <param name="start">Negative for nil.</param>
    private readonly struct Field(int start, int size)
    {
        public static Field Of(ReadOnlySpan<byte> part, ReadOnlySpan<byte> message, int messageStart, ByteBuffer buffer)
        {
            if (part.IsEmpty)
            {
                return new Field(part.IsNil() ? -1 : 0, 0);
            }

            if (message.Overlaps(part, out int offset))
            {
                return new Field(messageStart + offset, part.Length);
            }

            // The decoder has converted it from another form.
            buffer.Write(part);
            return new Field(buffer.Length - part.Length, part.Length);
        }

        public ReadOnlySpan<byte> In(ReadOnlySpan<byte> buffer) => start < 0 ? default : buffer.Slice(start, size);
    }
}
