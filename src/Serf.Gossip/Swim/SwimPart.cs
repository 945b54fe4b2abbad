using Serf.Primitives;

namespace Serf.Swim;

/// <summary>A part of the gossip layer: it owns the state, the timers and the limits of one capability. Other
/// parts reach it through its methods only.</summary>
internal abstract class SwimPart(SwimContext node) : TimedPart
{
    protected SwimContext Node { get; } = node;
}
