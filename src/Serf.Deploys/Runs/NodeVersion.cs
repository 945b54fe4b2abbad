using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Primitives;

namespace Serf.Deploys.Runs;

/// <summary>How far the last run of a kept name has come.</summary>
internal enum VersionState : byte
{
    /// <summary>Nothing has run, or nobody knows what.</summary>
    None,
    Running,

    /// <summary>The run is over, and the node has yet to return or to pass its check.</summary>
    Unchecked,
    Ok,
    Failed,
}

/// <summary>
/// What a node, or one of its handlers, has of a kept name, and how that changes. The rules for versions decide
/// by it, and the node's tags show it. A deploy stores it in the record of its run, and a handler in its
/// <see cref="KeptProgress"/>.
/// </summary>
/// <param name="Serial">The latest rollout that has reached the node; 0 for none.</param>
/// <param name="Content">See <see cref="ContentHash.OfVersion"/>; null unless the state is ok.</param>
internal sealed record NodeVersion(VersionState State, ulong Serial, ulong? Content = null)
{
    public static NodeVersion None { get; } = new(VersionState.None, 0);

    /// <summary>The run for that rollout has failed. The node tries again if that version is kept.</summary>
    public bool AwaitsRetry { get; init; }

    /// <summary>The content of a deploy that has failed; otherwise null.</summary>
    public ulong? FailedContent { get; init; }

    /// <summary>The program has succeeded, and only its check has failed.</summary>
    public bool HasFailedCheck { get; init; }

    /// <summary>The restart or the reboot that has come only after the timeout of a deploy.</summary>
    public NodeReturn LateReturn { get; init; }

    public bool IsInstalling => State is VersionState.Running or VersionState.Unchecked;

    public bool HasResult => State is VersionState.Ok or VersionState.Failed;

    public bool Has(UserEvent version) => Content == ContentHash.OfVersion(version);

    /// <summary>The rollout with this serial has yet to run here.</summary>
    public bool IsBehind(ulong serial) => Serial < serial || (Serial == serial && AwaitsRetry);

    /// <summary>The rollout with this serial is the last that has run here.</summary>
    public bool IsAt(ulong serial) => Serial == serial && !AwaitsRetry;

    /// <summary>A node forgets what it has run before the name was deleted.</summary>
    public NodeVersion Since(ulong deletedAt) => Serial < deletedAt ? None : this;

    /// <summary>The node needs no further run for this rollout. Its serial never falls.</summary>
    public NodeVersion Reach(ulong serial) =>
        serial < Serial ? this : this with { Serial = serial, AwaitsRetry = false };

    public NodeVersion Begin(ulong serial) => Reach(serial).In(VersionState.Running);

    public NodeVersion Succeed(UserEvent version)
    {
        Invariant.Holds(State == VersionState.Running, "only a run that has begun succeeds");
        return this with { State = VersionState.Ok, Content = ContentHash.OfVersion(version) };
    }

    /// <param name="mayRepeat">False if the program must not run a second time.</param>
    public NodeVersion Fail(UserEvent version, bool mayRepeat)
    {
        Invariant.Holds(State == VersionState.Running, "only a run that has begun fails");
        return In(VersionState.Failed) with
        {
            AwaitsRetry = AwaitsRetry || (mayRepeat && version.Keep is not null),
            FailedContent = version.IsDeploy ? ContentHash.OfVersion(version) : null,
        };
    }

    public void Verify()
    {
        Invariant.Holds((State == VersionState.Ok) == Content.HasValue, "only a success has a content");
        Invariant.Holds(Serial > 0 || !AwaitsRetry, "a retry is for a rollout");
    }

    public NodeVersion In(VersionState state) => new(state, Serial) { AwaitsRetry = AwaitsRetry };
}
