using Serf.Cluster.Handlers.Records;
using Serf.Primitives;

namespace Serf.Cluster.Handlers;

/// <summary>
/// Decides whether the command of a deploy runs (<c>docs/protocol/kept.md#runs</c>). A deploy has no handler, so its
/// progress is the node's record of its last run. On the handler thread.
/// </summary>
internal sealed class KeptDeploys(RunRecorder records)
{
    public bool HasRun(ByteString name) => LastRunOf(name) is not null;

    /// <summary>The serial of the last run; 0 for none.</summary>
    public ulong SerialOf(ByteString name) => LastRunOf(name)?.Batch!.Keep!.Serial ?? 0;

    public KeptState StateOf(KeptName name)
    {
        if (LastRunOf(name.Name) is not { Batch: { Keep: { } mark } deploy } run || mark.Serial < name.DeletedAt)
        {
            return new(name, 0, KeptVersion.Running);
        }

        if (run.State == RecordState.Failed)
        {
            // A node that catches up is still behind after a failure. That of a person's rollout stands.
            return new(name, mark.Step == KeepStep.Record ? mark.Serial - 1 : mark.Serial, KeptVersion.Failed);
        }

        // A node that had the version already stays in service during its check.
        bool hasVersion = run.State == RecordState.Ok || !run.HasStarted;
        ulong content = hasVersion ? KeptVersion.ContentOf(deploy) : KeptVersion.Running;
        return new(name, mark.Serial, content) { Recorded = deploy };
    }

    /// <param name="name">What the table has for the deploy's name.</param>
    /// <returns>Null if the command is to run.</returns>
    public RunOutcome? Check(UserEvent deploy, KeptName name)
    {
        KeepMark mark = deploy.Keep!;
        KeptState state = StateOf(name);
        if (mark.Serial < state.Serial || mark.Serial < name.Latest)
        {
            return KeptRuns.Replaced;
        }

        if (mark.Step == KeepStep.Record)
        {
            bool isBehind = mark.Serial == name.Latest && !name.IsDeleted && state.Serial < mark.Serial;
            return isBehind ? null : KeptRuns.RunBefore;
        }

        if (deploy.Files is { IsFetchOnly: true } || deploy.Details!.IsForced)
        {
            return null;
        }

        return state.Content == KeptVersion.ContentOf(deploy) ? KeptRuns.Unchanged : null;
    }

    private RecordedRun? LastRunOf(ByteString name) => records.KeptRunOf(RecordProbe.KeyOfDeploy(name));
}
