namespace Serf.Cluster.History;

/// <summary>Why a run has failed, as far as any decision depends on that. See <see cref="FailureText"/>.</summary>
internal enum FailureKind : byte
{
    /// <summary>The run has succeeded.</summary>
    None,

    /// <summary>Another signal, a timeout, a missing file, or a failure of a later release.</summary>
    Other,

    /// <summary>The process has exited by itself, with a status other than 0.</summary>
    Exited,

    /// <summary>The process has died of a SIGTERM that the agent has not sent, as in a shutdown.</summary>
    Terminated,

    /// <summary>The node has not started the process.</summary>
    Refused,

    /// <summary>The agent has not started the command, because it is younger than the signature.</summary>
    RefusedByNewAgent,

    /// <summary>The agent has not started the command, because it is stopping. Its successor may take one.</summary>
    RefusedByStoppingAgent,

    /// <summary>The node has not started a batch, because the command of an older rollout still runs.</summary>
    RefusedForOlderRollout,

    /// <summary>The node has not started a batch that was meant to take no server out of service.</summary>
    RefusedInService,

    /// <summary>The run is over, and the node has not returned or passed its check so far.</summary>
    Unchecked,

    /// <summary>A signer has stopped the command before its process started.</summary>
    StoppedBeforeStart,

    /// <summary>A signer has stopped the command.</summary>
    Stopped,

    /// <summary>The agent has ended during the run.</summary>
    Interrupted,

    /// <summary>The agent has been replaced, and nobody knows whether the earlier one has begun the command.</summary>
    NewAgent,

    /// <summary>The node has no result of the retry that followed a failed run. It may have succeeded.</summary>
    ResultLost,

    /// <summary>The node has skipped the event while it fetched its files, because a newer one has come.</summary>
    Replaced,

    /// <summary>The node cannot store the event, and runs it only when its disk works again.</summary>
    Unwritable,
}

/// <summary>Groups of <see cref="FailureKind"/>.</summary>
internal static class FailureKinds
{
    extension(FailureKind kind)
    {
        /// <summary>The agent that reports it has started no process.</summary>
        public bool IsRefusal =>
            kind is FailureKind.Refused or FailureKind.RefusedByNewAgent or FailureKind.RefusedByStoppingAgent
                or FailureKind.StoppedBeforeStart or FailureKind.RefusedForOlderRollout or FailureKind.RefusedInService;

        /// <summary>A request to stop has taken effect.</summary>
        public bool IsStop => kind is FailureKind.Stopped or FailureKind.StoppedBeforeStart;
    }
}
