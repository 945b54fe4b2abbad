using Serf.Wire;

namespace Serf.Cluster;

/// <summary>Tags that a member had between two times of the clock of user events.</summary>
/// <param name="Until">When the tags changed, or when the member began to leave if that was earlier.</param>
internal readonly record struct FormerTags(Tags Tags, ulong From, ulong Until);
