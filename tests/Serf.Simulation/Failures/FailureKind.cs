namespace Serf.Simulation.Failures;

/// <summary>The trouble of a <see cref="FailureTrial"/>.</summary>
internal enum FailureKind
{
    /// <summary>An agent dies on a living host, which refuses packets and connections.</summary>
    Killed,

    /// <summary>A host dies.</summary>
    Silent,

    /// <summary>Five sixths of all agents die at the same time.</summary>
    MostKilled,

    /// <summary>Five sixths of all hosts die at the same time.</summary>
    MostSilent,

    /// <summary>40 % of all packets are lost.</summary>
    Loss,

    /// <summary>Agents get a processor only now and then.</summary>
    Starved,

    /// <summary>Agents pause for four seconds.</summary>
    Pauses,

    /// <summary>All agents restart in less than a second, one after the other.</summary>
    Restarts,

    /// <summary>Firewalls reject what some nodes send to others.</summary>
    Firewall,

    /// <summary>Hosts lose their network for three seconds, one at a time. Their sends fail at once.</summary>
    LinkDown,

    /// <summary>One host rejects all UDP and accepts TCP. Now and then its agent pauses for two seconds.</summary>
    UdpRejected,

    /// <summary>A firewall in front of one host rejects all that the host sends, for three seconds at a time.</summary>
    OwnFirewall,
}
