using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers.Records;
using Serf.Cluster.Kept;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Rollouts;
using Serf.Simulation.Agents;
using Serf.Simulation.Rollouts;

namespace Serf.Simulation.Kept;

/// <summary>
/// One process of <c>serf deploy</c>, <c>serf rollback</c> or <c>serf event -keep</c>: it sends the attempt, the files,
/// the batches and the record, and may die between them.
/// </summary>
internal sealed class KeptClient(KeptSubject subject, KeptChecker checker, RolloutClients clients, SimCluster cluster)
{
    private static readonly TimeSpan _recordTime = TimeSpan.FromSeconds(30);

    /// <summary>It is before or after its batches.</summary>
    public bool IsBusy { get; private set; }

    /// <param name="choose">Gets the serial and the name's first serial; returns null to send nothing.</param>
    public void Begin(SimAgent agent, Func<ulong, ulong, KeptRelease?> choose)
    {
        List<RecordAnswer> answers = [];
        AgentConnection connection = Connect(agent);
        connection.Read(RecordProbe.For(subject.Name), wait: null, Take, _ => connection.Call((node, reply) =>
        {
            KeptEntry? entry = node.Kept.Table.Find(subject.Name);
            ulong serial = KeptSerial.Next(entry?.NewestSerial ?? 0, answers, agent.WallTime, cluster.Random.Seed());
            ulong first = entry?.Record is { } record ? KeptEntry.FirstSerialOf(record) : serial;

            // The checkers know a release by its serial.
            reply(() => Announce(connection, subject.Find(serial) is null ? choose(serial, first) : null));
        }));

        void Take(string node, EventReport report) =>
            answers.AddRange(RecordAnswer.In(report.Results) is { } answer ? [answer] : []);
    }

    private AgentConnection Connect(SimAgent agent)
    {
        IsBusy = true;
        return new AgentConnection(agent, () => IsBusy = false);
    }

    private void Announce(AgentConnection connection, KeptRelease? release)
    {
        if (release is null)
        {
            IsBusy = false;
            return;
        }

        SimAgent agent = connection.Agent;
        subject.Releases.Add(release);
        agent.Note($"rolls out {release}: {release.Details}");
        cluster.See("kept: serial ahead of the clock", release.Serial > (ulong)agent.WallTime);
        if (release.Target.Nodes.Count > 0)
        {
            SendBatches(agent, release, error: null);
            return;
        }

        ByteString attempt = release.WireNameOf(release.Attempt, agent.WallTime, SimSigner.Key);
        connection.Send(release.Attempt, attempt, release.Payload, (_, refusal) =>
        {
            if (refusal is not null || release.Files is null || release.Details.IsRollback)
            {
                SendBatches(agent, release, refusal);
                return;
            }

            connection.Call((_, reply) =>
                release.Files.Upload(agent, subject.IsDeploy, error => reply(() => SendBatches(agent, release, error))));
        });
    }

    /// <param name="error">Null, or why the attempt or the upload has failed.</param>
    private void SendBatches(SimAgent agent, KeptRelease release, string? error)
    {
        IsBusy = false;
        if (error is not null)
        {
            RequireFault(release, error);
            return;
        }

        clients.Begin(agent, release.Rollout, release.Rollout.Options, client =>
        {
            if (client.Failure is not null || client.Planner!.Outcome.SucceededCount == 0)
            {
                cluster.See("kept: rollout stopped");
            }
            else if (release.Target.Nodes.Count > 0)
            {
                cluster.See("deploy: one node repaired");
            }
            else if (!clients.IsCalm && cluster.Random.Below(12) == 0)
            {
                cluster.See("kept: client died before the record");
            }
            else
            {
                SendRecord(client.Agent, release, client.Planner);
            }
        });
    }

    private void SendRecord(SimAgent agent, KeptRelease release, RolloutPlanner batches)
    {
        Dictionary<string, EventReport> reports = [];
        AgentConnection connection = Connect(agent);
        release.HasSucceeded = true;
        release.LamportTime = batches.Id.Time;
        ByteString record = release.WireNameOf(release.Record, agent.WallTime, SimSigner.Key);
        connection.Send(release.Record, record, release.Payload, (id, refusal) =>
        {
            if (refusal is null)
            {
                connection.Read(id, _recordTime, (node, report) => reports[node] = report, Conclude);
            }
            else
            {
                Conclude(refusal);
            }
        });

        bool HasConfirmed(string node) => reports.GetValueOrDefault(node) is { IsSuccess: true };

        void Conclude(string? refusal)
        {
            IsBusy = false;
            release.Confirmed.AddRange(cluster.Machines.Where(machine => HasConfirmed(machine.Name)));
            cluster.See("kept: record confirmed", release.Confirmed.Count > 0);
            checker.CheckConfirmed(release);
            List<string> succeeded = batches.Outcome.Nodes(static one => one == NodeOutcome.Succeeded);
            if (succeeded.Find(node => !HasConfirmed(node)) is { } node)
            {
                RequireFault(release, refusal ?? $"{node} has not confirmed the record");
            }
        }
    }

    private void RequireFault(KeptRelease release, string failure) =>
        Scenarios.Require(clients.IsCalm ? $"{release} fails without any fault: {failure}" : null);
}
