namespace Serf.Swim.PushPull;

/// <summary>The number of a gossip stream, dialled or accepted. The node never uses it again.</summary>
internal readonly record struct StreamId(long Value)
{
    /// <summary>No stream. If an accepted connection gets this ID, close it at once.</summary>
    public static readonly StreamId None;
}
