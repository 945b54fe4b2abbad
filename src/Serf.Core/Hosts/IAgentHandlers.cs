using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Results;
using Serf.Deploys.Runs;
using Serf.Jobs.Handlers;
using Serf.Rpc.Protocol;

namespace Serf.Hosts;

/// <summary>The handler thread of an <see cref="AgentHost"/>. No method waits for that thread.</summary>
internal interface IAgentHandlers : IHandlerThread
{
    /// <summary>The position of the first stored event that some handler still needs. Any thread.</summary>
    ulong FirstNeeded { get; }

    /// <summary>Only for the work that <see cref="IHandlerThread.Do"/> gets.</summary>
    DeployRules Deploys { get; }

    /// <summary>Replaces the handlers.</summary>
    void Configure(IReadOnlyList<HandlerRule> handlers);

    /// <summary>The handlers as they were a moment ago; empty if the thread does not publish them.</summary>
    IReadOnlyList<HandlerState> List() => [];

    /// <summary>The event store has synced new records, so the checkpoints of handlers follow. Any thread.</summary>
    void OnStoreSynced() => Do(static scheduler => scheduler.Checkpoints.OnStoreSynced());

    /// <summary>
    /// A client has asked for a leave, and no further command starts. The callbacks get the jobs and the commands
    /// that are such clients, on the handler thread.
    /// </summary>
    void BeginLeave(Action<JobLease> onJob, Action<EventId> onCommand);

    /// <summary>
    /// Ends the runs of jobs as their timeout would, so that no run overlaps with its retry on another node.
    /// A job that has asked for the leave goes on. Any thread.
    /// </summary>
    void EndJobs();
}
