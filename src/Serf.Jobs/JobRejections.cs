using Serf.Cluster;
using Serf.Cluster.Marks;

namespace Serf.Jobs;

/// <summary>Why a job with a key or a delay was not sent. Clients recognise the prefixes.</summary>
internal static class JobRejections
{
    public const string UnusableKeyPrefix = "the key cannot be used: ";

    public const string BusyKeyPrefix = "the key is not free yet: ";

    public static EventRejection OfDelay(string reason) =>
        new(EventRejectionKind.Invalid, JobDelay.RejectionPrefix + reason);

    public static EventRejection OfKey(string reason) =>
        new(EventRejectionKind.UnusableKey, UnusableKeyPrefix + reason);

    public static EventRejection OfBusyKey(string reason) =>
        new(EventRejectionKind.Overload, $"{BusyKeyPrefix}{reason}. Send it again later");
}
