using System.Collections.Generic;
using Serf.Cluster.Health;

namespace Serf.Deploys.Alarms;

/// <summary>
/// What one node can tell about rollouts without asking another. Names are those of <see cref="Alarm.Name"/>, and may
/// repeat.
/// </summary>
internal sealed record OwnRollouts
{
    /// <summary>The rollouts whose batch has failed here.</summary>
    public List<string> Failed { get; init; } = [];

    /// <summary>The rollouts that are not kept, and have yet to run here.</summary>
    public List<string> Missed { get; init; } = [];

    /// <summary>The rollouts that go on, so that it is too early to say whom they have left behind.</summary>
    public List<string> Running { get; init; } = [];

    /// <summary>The rollouts that were closed as failed, and for which this node has no explanation.</summary>
    public List<string> Aborted { get; init; } = [];

    /// <summary>The other ones that were closed as failed. They overrule what other nodes call aborted.</summary>
    public List<string> Explained { get; init; } = [];

    /// <summary>The kept names whose version this node lacks.</summary>
    public List<string> Lacking { get; init; } = [];
}
