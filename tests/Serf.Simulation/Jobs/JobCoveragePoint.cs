namespace Serf.Simulation.Jobs;

/// <summary>The things that the worlds of the work queue count.</summary>
internal enum JobCoveragePoint
{
    GentleWorld,
    JobSent,
    JobSentInGentleWorld,
    JobSentWithoutStore,
    JobSentBeforeContact,
    JobSentByTwo,
    JobBacklog,
    JobRun,
    JobRetry,
    NodeKilled,
    NodePowerLost,
    NodeLeft,
    NodeStopped,
    NodeFrozen,
    NodesAllRestarted,
    LinksCut,
    HandlerEdited,
    HandlerRemoved,
    WorkersAddedLate,
    MachineReplaced,
    AllMachinesReplaced,
    DiskFull,
    PoisonRun,
    RetryRequested,

    /// <summary>Three agents have died while they held it.</summary>
    GivenUpAfterCrashes,

    /// <summary>Its run had failed, and its node gave it back before the next try.</summary>
    AgainAfterFailedRun,

    /// <summary>The node that had it has died.</summary>
    AgainAfterDeath,

    /// <summary>It was done, and no living node knew that.</summary>
    AgainAsNobodyKnew,

    /// <summary>A cut or a frozen node made the nodes concerned give each other up.</summary>
    AgainAfterCut,

    /// <summary>One of the nodes concerned took another for failed although their link was whole.</summary>
    AgainAfterFalseVerdict,

    /// <summary>It was sent by two nodes, and one of them was killed, cut off from a node that had it, or under heavy loss.</summary>
    AgainAsTwin,

    /// <summary>It has not reached any node that knows the work queue and has a store.</summary>
    UnrunOutsideTheQueue,

    /// <summary>The last machine that had it was removed for good while it was dead, cut off or without disk space.</summary>
    UnrunWithItsMachines,

    /// <summary>No store has it: its sender never came back.</summary>
    UnrunWithItsSender,

    /// <summary>No store has it: its sender had none, and was cut off or has ended.</summary>
    UnrunWithoutStore,

    /// <summary>Two equal jobs have stayed one event: a sender did not hear the other, or ended first.</summary>
    UnrunTwin,

    OnceStarted,
    OnceTaken,

    /// <summary>A key is taken although none of the voters of its start is a voter any more.</summary>
    OnceTakenAfterAllVotersChanged,

    /// <summary>Nodes that had never met the cluster have had voters of their own, and have started a key again.</summary>
    OnceAgainInOtherCluster,

    /// <summary>The majority of the voters was gone for good.</summary>
    OnceVotersReset,
}
