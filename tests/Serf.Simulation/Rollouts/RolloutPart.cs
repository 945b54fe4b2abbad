using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;
using static Serf.Deploys.Rollouts.MemberSelection;

namespace Serf.Simulation.Rollouts;

/// <summary>What one client of a rollout has seen and sent. A resumed rollout has several parts.</summary>
/// <param name="number">In the marks of its batches. No other part has it.</param>
internal sealed class RolloutPart(SentRollout rollout, ulong number, Machine entry, ServiceLog log)
{
    private readonly HashSet<string> _sent = [];
    private readonly HashSet<string> _downSinceBatch = [];

    public SentRollout Rollout => rollout;

    public ulong Number => number;

    /// <summary>The machine of the client's agent.</summary>
    public Machine Entry => entry;

    /// <summary>The handlers for the name that each machine had at the start.</summary>
    public Dictionary<Machine, List<string>> Handlers { get; } = entry.Cluster.Machines.ToDictionary(
        static machine => machine, machine => machine.HandlersOf(rollout.Options.Name.ToString()));

    /// <summary>The last list that the client has got.</summary>
    public List<RpcMember> Members
    {
        get;
        set
        {
            field = value;
            _downSinceBatch.UnionWith(value.Where(static one => !IsAlive(one)).Select(NameOf));
        }
    } = [];

    /// <summary>The list at its last batch; null before the first.</summary>
    public List<RpcMember>? MembersAtBatch { get; private set; }

    /// <summary>The nodes that were listed as down when they got their batch.</summary>
    public HashSet<string> SentWhileDown { get; } = [];

    /// <summary>The nodes that had not answered the survey before their last batch.</summary>
    public HashSet<string> SentWhileSilent { get; } = [];

    /// <summary>The machines that a run had taken out of service when their batch was sent.</summary>
    public HashSet<Machine> SentWhileOut { get; } = [];

    /// <summary>The nodes that had failed their batch, or were listed as down, when a later batch was sent.</summary>
    public HashSet<string> GivenUp { get; } = [];

    /// <summary>The nodes that the client did not count when it sent a later batch than theirs.</summary>
    public HashSet<string> Uncounted { get; } = [];

    /// <summary>When the client last began to ask for the records.</summary>
    public Instant SurveyedAt { get; private set; }

    /// <summary>The nodes that have answered that.</summary>
    public HashSet<string> Surveyed { get; } = [];

    public Instant BegunAt { get; } = entry.Cluster.World.Now;

    public Instant EndedAt { get; set; } = Instant.Never;

    /// <summary>For a deploy: the machines that have shown neither a version nor a failure of an earlier name.</summary>
    public HashSet<Machine> Unprepared { get; } = [];

    /// <summary>What the client has printed.</summary>
    public List<string> Messages { get; } = [];

    /// <summary>One batch, and the failures that the user has allowed.</summary>
    public int OutageCountMax => rollout.Options.BatchSize.Number + (rollout.Options.FailureCountMax?.Number ?? SpareCount);

    /// <summary>The same for all tries together, where <c>-expect</c> also counts beside a lower <c>-failures</c>.</summary>
    public int TotalOutageCountMax => Math.Max(OutageCountMax, rollout.Options.BatchSize.Number + SpareCount);

    private int SpareCount =>
        rollout.Options.Expectation.IsShare ? 0 : Math.Max(Members.Count - rollout.Options.Expectation.Number, 0);

    public bool HasSaid(string words) => Messages.Exists(text => text.Contains(words, StringComparison.Ordinal));

    public bool HasSentTo(Machine machine) => _sent.Any(machine.HasHad);

    /// <summary>The client has seen it down after the last batch, and has neither heard of a run there nor taken it.</summary>
    public bool HasLostBeforeBatch(Machine machine) => MembersAtBatch is not null && _downSinceBatch.Any(machine.HasHad)
        && !machine.Runs.Exists(
            run => run.Event.Rollout.Hash == number && (log.HasTaken(run) || !SentWhileSilent.Any(machine.HasHad)));

    public void ObserveMachines()
    {
        foreach (Machine machine in entry.Cluster.Machines.Where(one => rollout.Options.Keeps && !HasSentTo(one)))
        {
            if (rollout.Options.IsCommand && machine.Agent is { } agent
                && agent.Host.Serf.Deploys.Kept.Table.Entries.Exists(one => IsUntried(agent, one.Record)))
            {
                Unprepared.Add(machine);
            }
        }
    }

    public void BeginSurvey(Instant now)
    {
        SurveyedAt = now;
        Surveyed.Clear();
    }

    public void RecordBatch(List<RpcMember> batch, EventOutcome outcome)
    {
        foreach (string node in _sent)
        {
            NodeOutcome counted = outcome.Reports.ContainsKey(node) ? outcome.Of(node) : NodeOutcome.Excused;
            bool isAlive = Members.Exists(one => NameOf(one) == node && IsAlive(one));
            if (counted == NodeOutcome.Excused)
            {
                Uncounted.Add(node);
            }
            else if (counted != NodeOutcome.Succeeded && (!isAlive || counted != NodeOutcome.Unfinished))
            {
                GivenUp.Add(node);
            }
        }

        SentWhileOut.RemoveWhere(IsInBatch);
        SentWhileOut.UnionWith(
            log.Outages.Where(run => run.Event.Name == rollout.Options.Name).Select(static run => run.Machine).Where(IsInBatch));
        SentWhileSilent.ExceptWith(batch.Select(NameOf));
        SentWhileSilent.UnionWith(batch.Select(NameOf).Except(Surveyed));
        MembersAtBatch = Members;
        _downSinceBatch.Clear();
        _sent.UnionWith(batch.Select(NameOf));
        SentWhileDown.UnionWith(batch.Where(static one => !IsAlive(one)).Select(NameOf));

        bool IsInBatch(Machine machine) => batch.Exists(one => machine.HasHad(NameOf(one)));
    }

    public override string ToString() => $"client {number} of {rollout}";

    private bool IsUntried(SimAgent agent, UserEvent? record) => record is { IsDeploy: true }
        && record.Details!.FirstSerial < rollout.Options.Target.Details!.FirstSerial
        && agent.KeptTagOf(record.Name).Length == 0 && !agent.ShowsFailureOf(record.Name);
}
