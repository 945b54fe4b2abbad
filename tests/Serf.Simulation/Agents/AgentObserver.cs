using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Jobs.Handlers;
using Serf.Primitives;

namespace Serf.Simulation.Agents;

/// <summary>A workload or a checker. It learns what each <see cref="SimAgent"/> of its cluster does.</summary>
internal abstract class AgentObserver
{
    /// <summary>The agent has loaded its files. Its node has not started yet.</summary>
    public virtual void OnAgentStarted(SimAgent agent)
    {
    }

    public virtual void OnReloaded(SimAgent agent)
    {
    }

    public virtual void OnFrozen(SimAgent agent, Instant until)
    {
    }

    public virtual void OnDiskFull(Machine machine)
    {
    }

    /// <summary>The agent is told to end, and begins to wait for its jobs.</summary>
    public virtual void OnSignal(SimAgent agent)
    {
    }

    /// <summary>The agent has waited for its jobs, and now leaves or stops.</summary>
    /// <param name="since">When it began to wait.</param>
    public virtual void OnJobsFinished(SimAgent agent, Instant since)
    {
    }

    /// <summary>The agent's process is about to end, in order or not.</summary>
    public virtual void OnAgentEnding(SimAgent agent, bool isPowerLost)
    {
    }

    public virtual void OnPacketSent(SimAgent agent, ReadOnlySpan<byte> packet)
    {
    }

    /// <summary>The node delivers a user event, or holds it back to merge it with others.</summary>
    public virtual void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
    {
    }

    /// <summary>The node delivers a member event.</summary>
    public virtual void OnMemberEvent(SimAgent agent, MemberEvent memberEvent)
    {
    }

    /// <summary>A handler that is behind gets events from the store.</summary>
    public virtual void OnEventsRead(SimAgent agent, IReadOnlyList<UserEvent> events)
    {
    }

    /// <inheritdoc cref="ISerfEffects.Refused"/>
    public virtual void OnCommandRefused(SimAgent agent, UserEvent command)
    {
    }

    /// <summary>The result store has received a request to stop a command.</summary>
    public virtual void OnStopRequested(SimAgent agent, EventId id, Signature signature)
    {
    }

    /// <summary>A run has its directory, and is about to be recorded.</summary>
    public virtual void OnDirectoryMade(SimAgent agent)
    {
    }

    /// <summary>A process starts. The workload that owns its handler decides here what it will do.</summary>
    public virtual void OnRunStarted(SimRun run)
    {
    }

    /// <summary>The scheduler reports an outcome, which may be that no process has started.</summary>
    public virtual void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
    }

    /// <summary>The node adds a run, or the verdict of a check, to its history.</summary>
    public virtual void OnRunRecorded(SimAgent agent, HistoryEntry run)
    {
    }

    /// <summary>The work queue gives a job to a handler.</summary>
    public virtual void OnJobGiven(SimAgent agent, HandlerInvocation invocation)
    {
    }

    /// <summary>The handler has finished the job, or gives it back.</summary>
    public virtual void OnJobReturned(SimAgent agent, JobLease lease)
    {
    }

    /// <inheritdoc cref="ISerfEffects.JobEnded"/>
    public virtual void OnJobEnded(SimAgent agent, HistoryEntry done)
    {
    }

    /// <summary><see cref="SimAgent.KeptTags"/> has changed.</summary>
    public virtual void OnKeptTags(SimAgent agent)
    {
    }

    public virtual void OnFilesClaimed(SimAgent agent, FileClaim claim, string handler)
    {
    }

    /// <summary>The node is about to write to the files with this ID.</summary>
    public virtual void OnFileWrite(SimAgent agent, ByteString id)
    {
    }
}
