using System;

namespace Serf.Simulation.Reports;

/// <summary>What a firewall rejects, and where it is.</summary>
[Flags]
internal enum Rejected
{
    None = 0,
    Packets = 1,
    Connections = 2,
    Both = Packets | Connections,

    /// <summary>The firewall is not on the target's host. The sender can tell that for packets, but not for
    /// connections.</summary>
    OnTheWay = 4,
}
