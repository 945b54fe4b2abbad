using System;
using Serf.Http.Endpoints;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Rpc.Server;

namespace Serf.Http;

/// <summary>
/// What the connections of the HTTP port share (<c>docs/protocol/http.md#limits</c>). A request that finds no room
/// waits for its turn, and is not read meanwhile.
/// </summary>
internal sealed class HttpRoom(int connectionCount)
{
    /// <summary>Twice the burst of an application that opens a connection for each of 2,000 requests.</summary>
    public const int ConnectionCountMax = 4096;

    /// <summary>Streams and waiting requests together leave a quarter of it free.</summary>
    public const int ConnectionCountMin = 512;

    /// <summary>A body up to this size needs no turn. So many bytes are read at a time without one.</summary>
    public const int SmallBodySizeMax = 8 * 1024;

    /// <summary>Requests that follow the runs of an event. The node's other watches stay free for deploys.</summary>
    public const int WaitCountMax = Limits.RunWatchCountMax * 3 / 4;

    public int ConnectionCount => connectionCount;

    /// <summary>No more connections stay open for long. The rest is for short requests, like health checks.</summary>
    public int LastingCountMax => connectionCount * 3 / 4;

    /// <summary>The memory for the larger bodies, which the RPC port uses too.</summary>
    public Allowance Bodies { get; init; } = new(Limits.RequestTotalSizeMax);

    public Allowance Waits { get; } = new(WaitCountMax);

    public bool HasTooManyWaits => Waits.QueuedCount > LastingCountMax - WaitCountMax - EventFeeds.FeedCountMax;

    /// <summary>Connections get half of the descriptors, whose usual limit of 1,024 is raised for that.</summary>
    public static HttpRoom OfThisProcess(Allowance bodies)
    {
        Libc.RaiseDescriptorLimit(2 * ConnectionCountMax);
        int count = (int)Math.Clamp((Libc.DescriptorLimit() ?? 0) / 2, ConnectionCountMin, ConnectionCountMax);
        return new(count) { Bodies = bodies };
    }
}
