using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>One address of a network interface.</summary>
/// <param name="Name">The name of the interface.</param>
/// <param name="Address">With port 0.</param>
/// <param name="PrefixLength">Bits of the network part.</param>
/// <param name="IsUp">Whether the interface is switched on.</param>
internal readonly record struct InterfaceAddress(
    string Name, NodeAddress Address, int PrefixLength, bool IsUp)
{
    /// <summary>Whether the interface has no connection, such as a bridge without containers.</summary>
    public bool IsIdle { get; init; }

    public bool IsLoopback { get; init; }

    /// <summary>
    /// Whether the system will remove the address by itself, such as a privacy address (RFC 8981).
    /// </summary>
    public bool IsTemporary { get; init; }
}
