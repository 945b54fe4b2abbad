namespace Serf.Simulation.Kept;

/// <summary>What fails in a scene. Its user knows that, and follows no advice whose stated condition is false.</summary>
internal enum FailureScope
{
    /// <summary>All versions except the kept one.</summary>
    Version,

    /// <summary>All versions on one server.</summary>
    Server,

    Everything,
}
