namespace Serf.Cluster;

/// <summary>What a user event is. It follows from the name alone, so it is the same on every node.</summary>
internal enum EventRole : byte
{
    /// <summary>For handlers, or a job.</summary>
    Plain,

    /// <summary>A command of <c>serf run</c>.</summary>
    Command,

    /// <summary>A batch of <c>serf event -keep</c>.</summary>
    KeptBatch,

    /// <summary>A node sends itself a kept event that it lacks.</summary>
    KeptCatchUp,

    /// <summary>A batch of <c>serf deploy</c>.</summary>
    DeployBatch,

    /// <summary>A node sends itself a deploy that it lacks.</summary>
    DeployCatchUp,

    /// <summary>An attempt, a record or a deletion. Only the table of kept events receives it.</summary>
    TableStep,

    /// <summary>The end of a rollout. Only the history receives it.</summary>
    Closing,
}

/// <summary>Groups of <see cref="EventRole"/>.</summary>
internal static class EventRoles
{
    extension(EventRole role)
    {
        public bool RunsHandlers => role is EventRole.Plain or EventRole.KeptBatch or EventRole.KeptCatchUp;

        public bool RunsCommand => role is EventRole.Command or EventRole.DeployBatch or EventRole.DeployCatchUp;

        public bool IsCatchUp => role is EventRole.KeptCatchUp or EventRole.DeployCatchUp;
    }
}
