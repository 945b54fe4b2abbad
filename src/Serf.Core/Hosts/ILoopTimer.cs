using System;
using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>A timer on the node thread.</summary>
internal interface ILoopTimer
{
    /// <summary>When work is next due, or <see cref="Instant.Never"/>.</summary>
    Instant NextDeadline { get; }

    /// <summary>Does the work that is due. Called after every batch of items.</summary>
    void Advance(Instant now);

    /// <summary>
    /// Called before <see cref="Advance"/> if the thread has lost time, because it or the machine was
    /// overloaded.
    /// </summary>
    void RecordLag(TimeSpan lateness, Instant now)
    {
    }
}
