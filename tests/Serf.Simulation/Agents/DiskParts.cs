using System;

namespace Serf.Simulation.Agents;

/// <summary>Kinds of files. On a disk that is almost full, some of them can still grow.</summary>
[Flags]
internal enum DiskParts
{
    None = 0,

    /// <summary>Events, results, jobs, votes and members.</summary>
    Store = 1,
    Signatures = 2,
    Files = 4,
    Snapshot = 8,
    All = Store | Signatures | Files | Snapshot,
}
