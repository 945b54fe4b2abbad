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

    /// <summary>Equal jobs, while a fault kept their senders from hearing each other.</summary>
    JobSentByTwoApart,

    /// <summary>An agent has answered that a job with a key is a repeat.</summary>
    JobRepeated,

    /// <summary>The same, and an earlier agent had got the first request.</summary>
    JobRepeatedAfterRestart,

    /// <summary>A job was cancelled, and its key is used again.</summary>
    ReminderMoved,
    JobBacklog,
    JobTaken,

    /// <summary>It was sent since the partition began. Older jobs wait.</summary>
    JobTakenOnSmallerSide,
    JobRun,
    JobRetry,
    JobGivenBack,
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

    DelayedJobSent,
    DelayedJobSentByWrongClock,
    DelayedJobRefused,
    DelayedJobTaken,
    DelayOutlastedItsSender,
    DelayOutlastedAllAgents,
    DelayEndedBesideWrongClock,

    /// <summary>Its time came in a healthy cluster, and it had begun when the limit was over.</summary>
    DelayedJobOnTime,

    /// <summary>The same, and it was sent during the faults.</summary>
    DelayedJobOnTimeAfterFaults,

    OnceStarted,
    OnceTaken,

    /// <summary>A key is taken although none of the voters of its start is a voter any more.</summary>
    OnceTakenAfterAllVotersChanged,

    /// <summary>The majority of the voters was gone for good.</summary>
    OnceVotersReset,
}
