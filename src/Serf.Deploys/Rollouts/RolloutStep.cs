using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Kept;
using Serf.Deploys.Turns;

namespace Serf.Deploys.Rollouts;

/// <summary>
/// Something that <see cref="RolloutPlanner"/> or <see cref="KeptPlanner"/> asks its host to do. The host fills in the
/// answer, and then asks for the next step.
/// </summary>
internal abstract class RolloutStep
{
    /// <summary>
    /// Why the step could not be done. A host may set this instead of ending the rollout, but only while
    /// <see cref="RolloutPlanner.MayLoseAgent"/> holds.
    /// </summary>
    public string? AgentError { get; set; }
}

/// <summary>Gets the members from the client's agent.</summary>
internal sealed class ListMembersStep : RolloutStep
{
    public List<RpcMember> Members { get; set; } = [];

    /// <summary>Null, or why the agent does not know its cluster yet.</summary>
    public string? NotReadyReason { get; set; }
}

/// <summary>Has the nodes fetch the files.</summary>
internal sealed class SpreadStep(List<RpcMember> members) : RolloutStep
{
    public List<RpcMember> Members => members;

    /// <summary>The event that has only fetched.</summary>
    public EventId Id { get; set; }

    public TransferReports Reports { get; } = new(members);
}

/// <summary>Signs and sends an attempt, a record or a deletion.</summary>
/// <param name="payload">Null for none.</param>
internal sealed class PublishStep(EventTarget target, byte[]? payload) : RolloutStep
{
    public EventTarget Target => target;

    public byte[]? Payload => payload;

    public EventId Id { get; set; }
}

/// <summary>
/// Has the client's agent hold this claim in place of any other. The host renews it until the client ends, or loses
/// its connection.
/// </summary>
internal sealed class ClaimStep(TurnClaim claim) : RolloutStep
{
    public TurnClaim Claim => claim;
}

/// <summary>Sends <see cref="KeptPlanner.EarlyRecord"/>. A refusal is no error: the record is sent again.</summary>
internal sealed class KeepEarlyStep : RolloutStep;

/// <summary>Gives the user's files to the client's agent.</summary>
internal sealed class UploadStep : RolloutStep;

/// <summary>Gets the kept names from the client's agent.</summary>
internal sealed class ListKeptStep : RolloutStep
{
    public List<KeptStatus> Statuses { get; set; } = [];
}

/// <summary>Signs and sends a batch.</summary>
internal sealed class SendStep(List<RpcMember> members, EventTarget target) : RolloutStep
{
    public List<RpcMember> Members => members;

    public EventTarget Target => target;

    /// <summary>The default for a query.</summary>
    public EventId Id { get; set; }
}

/// <summary>Why the reports on an event are read, and so what the user sees of them.</summary>
internal enum ReadPurpose : byte
{
    /// <summary>Only the planner needs them.</summary>
    Internal,

    /// <summary>The event is the batch that was sent last, or one that was read with a time limit.</summary>
    Batch,

    /// <summary>The event was sent last, and only has its nodes repeat their check.</summary>
    Check,

    /// <summary>The event is an earlier batch. The user sees the reports that the planner takes.</summary>
    LateResults,
}

/// <summary>Reads the nodes' reports on an event, a query or a probe.</summary>
/// <param name="waits">Gives the nodes the time of a batch. Otherwise they tell their present state.</param>
/// <param name="take">Receives each report, and returns whether it is news.</param>
internal sealed class ReadStep(EventId id, ReadPurpose purpose, bool waits, Func<string, EventReport, bool> take)
    : RolloutStep
{
    public EventId Id => id;

    public ReadPurpose Purpose => purpose;

    public bool Waits => waits;

    /// <summary>Replaces the time of a batch; null for no such limit. A later step may go on reading.</summary>
    public TimeSpan? TimeLimit { get; init; }

    public bool Take(string node, EventReport report) => take(node, report);
}

/// <summary>Signs and sends a <see cref="CheckRequest"/>, and waits for its result. A refusal is no error.</summary>
internal sealed class ServiceCheckStep(string node, EventTarget target) : RolloutStep
{
    public string Node => node;

    public EventTarget Target => target;

    /// <summary>Null for none.</summary>
    public EventReport? Report { get; set; }
}

/// <summary>Signs and sends the command of <c>-before</c>, and waits for its result. The user sees it.</summary>
internal sealed class BeforeStep(RpcMember member, EventTarget target) : RolloutStep
{
    public RpcMember Member => member;

    /// <summary>That of a plain command, so nothing keeps or repeats it.</summary>
    public EventTarget Target => target;

    public EventId Id { get; set; }

    /// <summary>Null for none.</summary>
    public EventReport? Report { get; set; }
}

internal sealed class SleepStep(TimeSpan time) : RolloutStep
{
    public TimeSpan Time => time;
}

/// <summary>Steps that run before the next one. No host sees this.</summary>
internal sealed class NestedSteps(IEnumerable<RolloutStep> steps) : RolloutStep
{
    public IEnumerable<RolloutStep> Steps => steps;
}
