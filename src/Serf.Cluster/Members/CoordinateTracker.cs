using System;
using Serf.Coordinates;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.Membership;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>
/// The network coordinates of this node and its members
/// (<c>docs/protocol/cluster.md#network-coordinates</c>). The acks of direct pings carry them.
/// </summary>
internal sealed class CoordinateTracker
{
    // First byte of the payload that acks carry. A coordinate follows it.
    private const byte PingVersion = 1;

    private readonly NodeContext _node;
    private readonly IMemberView _members;
    private readonly CoordinateClient _client;

    // The coordinate that has just arrived.
    private readonly Coordinate _received;

    public CoordinateTracker(NodeContext node, IMemberView members)
    {
        _node = node;
        _members = members;
        _client = new CoordinateClient(new CoordinateOptions(), node.Random.NextUInt64());
        _received = _client.CreateCoordinate();
        if (node.Snapshot is { } snapshot)
        {
            // The node starts at the origin if the snapshot's coordinate is unusable, as the original does.
            if (snapshot.Coordinate is { } known)
            {
                _ = _client.TryRestore(known);
            }

            snapshot.Follow(_client.Own, _client.CanRestore);
        }
    }

    /// <summary>How often the node's coordinate became invalid and was put back to the origin.</summary>
    public int ResetCount => _client.ResetCount;

    /// <returns>A copy: of the node's own coordinate, or of the last one that was accepted from the
    /// member.</returns>
    public Coordinate? Find(ReadOnlySpan<byte> name) =>
        (_node.Name.Equals(name) ? _client.Own : _members.Find(name)?.Coordinate)?.Clone();

    public static CoordinateMessage MessageOf(Coordinate coordinate) => new()
    {
        Vector = coordinate.Vector,
        Error = coordinate.Error,
        Adjustment = coordinate.Adjustment,
        Height = coordinate.Height,
    };

    /// <returns>Bytes written.</returns>
    public int WriteAckPayload(Span<byte> destination)
    {
        destination[0] = PingVersion;
        return 1 + WireCodec.Write(MessageOf(_client.Own), destination[1..]);
    }

    /// <summary>Handles the payload of an ack.</summary>
    public void Observe(SwimMember member, TimeSpan roundTrip, ReadOnlySpan<byte> payload, Instant now)
    {
        // The gossip layer may still probe a member whose record is erased here.
        if (payload.IsEmpty || _members.Find(member.Name.Span) is not { } record)
        {
            return;
        }

        if (payload[0] != PingVersion)
        {
            _node.ThrottledLog.Write(now, LogLevel.Err, $"serf: Unsupported ping version: {payload[0]}");
            return;
        }

        Span<double> vector = stackalloc double[Limits.CoordinateDimensionCountMax];
        ReadStatus read = WireCodec.Read(payload[1..], out CoordinateMessage message, vector);
        if (read != ReadStatus.Ok)
        {
            _node.ThrottledLog.Write(now, LogLevel.Err, $"serf: Failed to decode coordinate from ping: {read}");
            return;
        }

        CoordinateStatus status = Update(record, message, roundTrip);
        if (status != CoordinateStatus.Accepted)
        {
            _node.Metrics.Add(Metric.CoordinateRejected, 1);
            _node.ThrottledLog.Write(
                now,
                LogLevel.Trace,
                $"serf: Rejected coordinate from {member.Name}: {Explain(status, roundTrip)}");
        }
    }

    private string Explain(CoordinateStatus status, TimeSpan roundTrip) => status switch
    {
        CoordinateStatus.Incompatible => "dimensions aren't compatible",
        CoordinateStatus.Invalid => "coordinate is invalid",

        // The space at the end is the original's.
        _ => $"round trip time not in valid range, duration {roundTrip.TotalSeconds}s "
            + $"is not a positive value less than {_client.Options.RoundTripMax.TotalSeconds}s ",
    };

    private CoordinateStatus Update(ClusterMember record, in CoordinateMessage message, TimeSpan roundTrip)
    {
        if (!_received.TryAssign(message.Vector, message.Error, message.Adjustment, message.Height))
        {
            return CoordinateStatus.Incompatible;
        }

        record.Latencies ??= new LatencySamples(_client.Options.LatencyCount);
        CoordinateStatus status = _client.Update(
            record.Latencies, _received, roundTrip.Ticks * TimeSpan.NanosecondsPerTick);
        if (status == CoordinateStatus.Accepted)
        {
            if (roundTrip == TimeSpan.Zero)
            {
                // Treat it like any other observation.
                _node.Metrics.Add(Metric.CoordinateZeroRoundTrip, 1);
            }

            _node.Metrics.Add(Metric.CoordinateMove, _client.LastMoveMilliseconds);
            record.Coordinate ??= _client.CreateCoordinate();
            record.Coordinate.CopyFrom(_received);
        }

        return status;
    }
}
