using Serf.Cluster.Kept;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;

namespace Serf.Agent.State;

/// <summary>Holds the tags that show this node's versions of kept events.</summary>
internal sealed class KeptTags(AgentTags tags, ILog log) : IKeptHost
{
    void IKeptHost.SetTags(Tags parts, Instant now)
    {
        bool fits = KeptEntry.Fits(Tags.From([.. tags.Own.Entries, .. parts.Entries]));
        if (!fits && parts.Count > 0)
        {
            log.Write(
                LogLevel.Err,
                $"agent: No room for the tags of kept events: all tags may have {KeptEntry.TagsSizeMax} bytes");
        }

        tags.Hold(this, fits ? parts : Tags.Empty, now, static (_, _, _) => { });
    }
}
