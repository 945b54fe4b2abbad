using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Primitives;

namespace Serf.Deploys.Rollouts;

/// <summary>What the user has asked a rollout to do.</summary>
/// <param name="Name">That of the event or the query.</param>
/// <param name="Target">The filters and the options that all batches have.</param>
/// <param name="Payload">Null for none.</param>
internal sealed record RolloutOptions(ByteString Name, EventTarget Target, byte[]? Payload, NodeCount BatchSize)
{
    public bool IsQuery { get; init; }

    public Expectation Expectation { get; init; } = Expectation.All;

    /// <summary>A kept rollout starts only if this allows for the nodes that are down; null to start anyway.</summary>
    public Expectation? KeptExpectation { get; init; }

    /// <summary>Null for what <see cref="Expectation"/> allows.</summary>
    public NodeCount? FailureCountMax { get; init; }

    public TimeSpan Pause { get; init; }

    /// <summary>The longest wait for the command of an older rollout.</summary>
    public TimeSpan BatchTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Null if the end of a run decides.</summary>
    public HealthWait? Health { get; init; }

    /// <summary>The node of the client's agent; empty if it is not known.</summary>
    public string EntryNode { get; init; } = "";

    /// <summary>The boot ID of the client's machine; empty if it is not known.</summary>
    public string ClientBoot { get; init; } = "";

    /// <summary>Bytes available for the names of nodes in one message.</summary>
    public int NameRoom { get; init; } = 300;

    /// <summary>Nodes up to this name are left out; empty for none.</summary>
    public ByteString After { get; init; }

    /// <summary>Nodes that are included in spite of <see cref="After"/>.</summary>
    public IReadOnlyList<string> Also { get; init; } = [];

    public IReadOnlyList<string> Skip { get; init; } = [];

    /// <summary>Null unless the rollout goes on from an earlier part.</summary>
    public ResumeState? Resume { get; init; }

    /// <summary>The rollout ends when it has its plan.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>A <see cref="BeforeStep"/> comes before the first batch.</summary>
    public bool HasBefore { get; init; }

    /// <summary>A deploy does not wait for other names.</summary>
    public bool Overlaps { get; init; }

    public bool IsRollback => Target.Details is { IsRollback: true };

    /// <summary>
    /// <c>serf rollback</c> returns to the kept version. After a failed rollback, that is not marked as a rollback.
    /// </summary>
    public bool IsWayBack { get; init; }

    /// <summary>It is the rollback of <c>-auto-rollback</c>, so no person has decided that it is safe.</summary>
    public bool IsAutomatic { get; init; }

    /// <summary>A failure that has cost nothing does not stop it.</summary>
    public bool PassesSick => IsRollback || IsWayBack;

    /// <summary>A batch has passed only when its check succeeds once more after the pause.</summary>
    public bool ChecksAfterPause => Target.IsDeploy && Health is { Check.Length: > 0 } && Pause > TimeSpan.Zero;

    /// <summary>What the batches send, whichever nodes they name.</summary>
    public UserEvent Version => new(0, Target.AddTo(Name), Payload, coalesce: false);

    /// <summary>Of a kept version, for messages.</summary>
    public string Label => KeptEntry.LabelOf(Version);

    /// <summary>No node runs a command when it is back.</summary>
    public bool IsCommand => Target.Command is not null;

    /// <summary>The nodes that are down get no batch, and run the record when they are back.</summary>
    public bool Keeps => Target.Keep is not null;

    /// <summary>A node that is down runs it when it is back, and nothing can stop that.</summary>
    public bool ReachesDown => !IsCommand && !IsQuery && !Keeps;

    /// <inheritdoc cref="ContentHash.Of"/>
    public ulong Content => ContentHash.Of(Target.Files, Payload);

    /// <summary>Asks the nodes for their records.</summary>
    public EventId Probe => RecordProbe.For(Target switch
    {
        { IsDeploy: true } => RecordProbe.KeyOfDeploy(Name),
        { Command: not null } => RecordProbe.Commands,
        _ => Name,
    });

    /// <summary>What runs on a node, for messages.</summary>
    public string RunName => IsCommand ? "command" : "handler";
}
