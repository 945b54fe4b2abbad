namespace Serf.Cluster;

/// <summary>The result of offering a user event to the buffer of recent events.</summary>
internal enum EventVerdict : byte
{
    New,
    Duplicate,

    /// <summary>The buffer does not reach back to the event.</summary>
    TooOld,

    /// <summary>The buffer has no room for the event.</summary>
    Full,
}
