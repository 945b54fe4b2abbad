using Serf.Primitives;

namespace Serf.Cluster.Members;

/// <summary>A node to join again.</summary>
/// <param name="Name">Empty if only the address is known.</param>
/// <param name="Address">The last known address of the node.</param>
/// <param name="HasFailed">It had failed or stopped.</param>
internal readonly record struct KnownPeer(ByteString Name, NodeAddress Address, bool HasFailed = false);
