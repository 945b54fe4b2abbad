namespace Serf.Cluster.Store.Format;

/// <summary>When a new node has started, in milliseconds since 1970.</summary>
/// <param name="Own">By its own clock.</param>
/// <param name="ByPeer">By the clock of its first peer.</param>
internal readonly record struct FirstStart(long Own, long ByPeer);
