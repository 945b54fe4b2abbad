using Serf.Primitives;

namespace Serf.Deploys.Kept;

/// <summary>The program around <see cref="KeptEvents"/>. Calls are on the node's thread.</summary>
internal interface IKeptHost
{
    /// <summary>Replaces the tags that show this node's versions.</summary>
    void SetTags(KeptTagList tags, Instant now);
}
