namespace Serf.Deploys.Records;

/// <summary>What a <see cref="RecordedRun"/> does, and so what a failure of its check means.</summary>
/// <remarks>The file has only <see cref="RunRecord.IsUnchanged"/>, so the next agent knows the first two.</remarks>
internal enum RunKind : byte
{
    /// <summary>The node had this version already. It keeps its tag, whatever the check says.</summary>
    Skipped,

    /// <summary>A program has started. The check is tried until it passes, or until its timeout.</summary>
    Program,

    /// <summary>
    /// The check has passed, and gets one more try after the rollout's pause. The node keeps its tag unless that fails.
    /// </summary>
    CheckAfterPause,

    /// <summary>
    /// Only the wait after the command has failed, and a catch-up gives the check one more try. The node has no tag
    /// unless that passes. Otherwise the command runs again.
    /// </summary>
    CheckAfterFailure,
}
