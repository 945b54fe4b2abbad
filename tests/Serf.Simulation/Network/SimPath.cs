using System;
using Serf.Primitives;

namespace Serf.Simulation.Network;

/// <summary>The way from one machine to another. A link is null if it is fast and short.</summary>
internal readonly record struct SimPath(SimLink? Up, SimLink? Down)
{
    public bool IsShaped => Up is not null || Down is not null;

    public TimeSpan Delay => (Up?.Delay ?? default) + (Down?.Delay ?? default);

    /// <inheritdoc cref="SimLink.OpenAt"/>
    public Instant OpenAt => Instant.Max(Up?.OpenAt ?? default, Down?.OpenAt ?? default);

    public bool IsFull(Instant now) => Up?.IsFull(now) == true || Down?.IsFull(now) == true;

    /// <returns>The time until the bytes arrive.</returns>
    public TimeSpan Carry(int size, Instant now) =>
        Instant.Max(Up?.Enqueue(size, now) ?? now, Down?.Enqueue(size, now) ?? now) - now + Delay;
}
