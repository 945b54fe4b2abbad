using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Cluster.Results;
using Serf.Deploys.Alarms;
using Serf.Deploys.Records;
using Serf.Jobs.Alarms;
using Serf.Once;

namespace Serf.Cluster.Health;

/// <summary>Puts this node's <see cref="NodeSummary"/> together from what its extensions and its host know.</summary>
internal sealed class NodeSummaries(SerfNode node) : IProbeAnswerer
{
    /// <summary>Returns what the host finds wrong with itself.</summary>
    public Func<List<NodeFault>> FindFaults { get; set; } = static () => [];

    /// <summary>Returns <see cref="NodeSummary.Backlog"/>.</summary>
    public Func<Backlog?> FindBacklog { get; set; } = static () => null;

    /// <summary>It stays empty unless the host offers it as <see cref="IOnceHost.OnceResults"/>.</summary>
    public OnceResults Once { get; } = new();

    public bool Owns(EventId probe) => probe == RecordProbe.Summary;

    public void Answer(EventId probe, HandlerResultStore store, Action<HandlerResult?> found) =>
        Summarize(store.Clock, summary => found(summary?.ToResult()));

    /// <summary>Without this call, nothing is stored.</summary>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public void Open(ResultFiles files, IHostClock clock)
    {
        Once.Open(files);
        node.Deploys.Rollouts.Open(files, clock);
    }

    /// <param name="found">Receives null if the host keeps no records.</param>
    public void Summarize(IHostClock clock, Action<NodeSummary?> found)
    {
        if (node.Deploys.Link is { } link)
        {
            link.Summarize(records => found(Complete(records, clock)));
        }
        else
        {
            found(null);
        }
    }

    public void FindOwnAlarms(IHostClock clock, Action<OwnAlarms> found) => Summarize(clock, summary =>
    {
        List<MemberInfo> members = node.MembersOfCluster(clock.Now);
        MemberInfo self = members.First(member => member.Name == node.Name);
        OwnRolloutRules rules = new(
            self, members, summary ?? new([], []), node.Deploys.KeptStatusesOf(members),
            node.Deploys.AnswerTurns(clock.Now).Claims, node.Deploys.MayHandle, clock.WallTime);
        found(new()
        {
            Rollouts = rules.Apply(node.Deploys.Rollouts.Progress),
            OnceEnds = summary?.OnceEnds ?? [],
            OnceJobs = Once.Jobs.List(clock.WallTime),
            Queues = QueueAlarms.Of(node.Jobs.WorkQueue.Conditions.List(clock.Now)),
        });
    });

    // Adds what only the node's thread knows.
    private NodeSummary Complete(RolloutSummary records, IHostClock clock)
    {
        long now = clock.WallTime;
        List<OnceEnd> ends = Once.Ends.List(now);
        List<OnceJob> jobs = Once.Jobs.List(now);
        List<NodeFault> refusals = node.Jobs.PayloadRefusals.List(clock.Now)
            .ConvertAll(static refusal => new NodeFault(Alarm.QueueFilesFull, refusal.Key, refusal.Value));
        List<NodeFault> failedEvents = node.Results.Repairs.Responder?.Failed.Faults() ?? [];
        return new(records.Records, ends, node.NewSince)
        {
            MayLackRecords = records.MayLackRecords,
            FailedRollouts = node.Deploys.Rollouts.Failed,
            VoterPair = node.Once.VoterPair(),
            Begun = BegunRollout.In(node.Deploys.Kept.Table),
            Trials = node.Deploys.Rollouts.Attempts.TrialsIn(node.Deploys.Kept.Table),
            IsStopping = node.IsStopping,
            HasSettled = Math.Abs(now - node.LocalMember.Since) > RunRecorder.RecentMilliseconds,
            UsesOnce = jobs.Count > 0 || ends.Count > 0 || node.Once.HasKeys,
            TimelyJobs = OnceTimeliness.Timely(jobs, now),
            Faults = [.. refusals, .. FindFaults(), .. OnceTimeliness.Overdue(jobs, now), .. failedEvents],
            Backlog = FindBacklog(),
        };
    }
}
