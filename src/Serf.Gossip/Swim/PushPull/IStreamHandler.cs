using Serf.Primitives;

namespace Serf.Swim.PushPull;

/// <summary>The part that a kind of stream belongs to.</summary>
internal interface IStreamHandler
{
    /// <summary>The stream that this node dialled is open.</summary>
    void Connected(SwimStream stream, Instant now)
    {
    }

    /// <summary>The message of the peer is complete. The part handles it and closes the stream.</summary>
    void Complete(SwimStream stream, Instant now)
    {
    }

    /// <summary>The stream is closed.</summary>
    /// <param name="error">Null, or the original's error message.</param>
    void Ended(SwimStream stream, string? error, Instant now);
}
