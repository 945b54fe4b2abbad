using System;

namespace Serf.Simulation.Links;

/// <summary>What some work has taken, or may take.</summary>
/// <param name="Size">The bytes that the machine behind the link has received.</param>
/// <param name="DialCount">The connections of all nodes.</param>
internal readonly record struct LinkCost(long Size, TimeSpan Time, long DialCount)
{
    public bool Exceeds(LinkCost limit) => Size > limit.Size || Time > limit.Time || DialCount > limit.DialCount;

    public override string ToString() => $"{Size / 1000} kB, {Time.TotalSeconds:F1} s and {DialCount} connections";
}
