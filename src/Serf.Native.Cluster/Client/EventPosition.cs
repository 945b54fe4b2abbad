namespace Serf.Native.Client;

/// <summary>How far the client has got in its agent's events. It outlasts connections.</summary>
internal sealed class EventPosition
{
    private volatile byte[]? _value;
    private volatile bool _isBroken = true;

    /// <summary>Null without a stream, and if the agent cannot resume one.</summary>
    public byte[]? Value { get => _value; set => _value = value; }

    /// <summary>Since the last connection has ended, a stream has begun without the events before it.</summary>
    public bool IsBroken { get => _isBroken; set => _isBroken = value; }
}
