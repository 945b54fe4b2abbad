using System.Collections.Generic;
using Serf.Deploys.Alarms;

namespace Serf.Cluster.Health;

/// <summary>The alarms of a cluster.</summary>
/// <param name="Unanswered">Live members that have not answered, and may have more.</param>
internal sealed record AlarmReport(List<Alarm> Alarms, List<string> Unanswered)
{
    public TurnReport Turns { get; init; } = TurnReport.Empty;

    /// <summary>Those of <see cref="KeptNotices"/>, and the one of the kind <see cref="Alarm.Voters"/>.</summary>
    public List<Alarm> Notices { get; init; } = [];

    /// <summary>In the order of the nodes.</summary>
    public List<FailedCount> FailedEvents { get; init; } = [];

    /// <inheritdoc cref="FailedEvents"/>
    public List<Backlog> Backlogs { get; init; } = [];
}
