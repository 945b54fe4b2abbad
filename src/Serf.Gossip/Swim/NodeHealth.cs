using System;

namespace Serf.Swim;

/// <summary>What a node says about itself in an ack (<c>docs/protocol/detection.md#clocks-and-disks</c>).</summary>
/// <param name="wallTime">Milliseconds since 1970; 0 if the node says nothing.</param>
/// <param name="diskError">Why it cannot write its event store; empty if it can.</param>
internal readonly ref struct NodeHealth(long wallTime, ReadOnlySpan<byte> diskError)
{
    public long WallTime { get; } = wallTime;

    public ReadOnlySpan<byte> DiskError { get; } = diskError;
}
