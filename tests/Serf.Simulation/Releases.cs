using Serf.Cluster.Members;

namespace Serf.Simulation;

/// <summary>
/// The releases before <see cref="ProgramRelease.Current"/>. A node of a test that announces one of them stands for
/// it. No other number was ever released.
/// </summary>
internal static class Releases
{
    /// <summary>The first release announces no number, like HashiCorp Serf.</summary>
    public static ProgramRelease First => default;

    public static ProgramRelease V1_1 => new(1, 1, 0);

    public static ProgramRelease V1_12 => new(1, 12, 33);

    public static ProgramRelease V1_18 => new(1, 18, 0);
}
