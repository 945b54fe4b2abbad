namespace Serf.Primitives;

// Limits of the work queue of `one:` handlers.
internal static partial class Limits
{
    /// <summary>
    /// The bytes of jobs that senders may add, however large the event store is. All are in memory.
    /// </summary>
    public const int JobRoomMax = 128 * 1024 * 1024;
}
