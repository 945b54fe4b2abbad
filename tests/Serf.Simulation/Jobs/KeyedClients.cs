using System;
using Serf.Cluster;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Jobs;

/// <summary>
/// Applications that send jobs with keys, and repeat their requests through the agent of their machine: while the
/// first is being written, after a failure or a restart, and after an answer that they have missed.
/// </summary>
internal sealed class KeyedClients(SimCluster cluster, JobRecorder record)
{
    // Many jobs share a key, and differ only in their payloads.
    private const int KeyCount = 4;
    private const int RequestCountMax = 4;

    private static readonly TimeSpan[] _pausesMax =
        [TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(15)];

    private SimRandom Random => cluster.Random;

    /// <summary>Sends a job, and sometimes a second one that differs only in its key.</summary>
    public SimJob Send(SimAgent agent, TimeSpan delay)
    {
        int key = Random.Below(KeyCount);
        SimJob job = Begin(agent, ByteString.FromText($"key-{key}"), delay, twin: null);
        if (Random.Below(4) == 0)
        {
            Begin(agent, ByteString.FromText($"key-{key + 1}"), delay, twin: job);
        }

        return job;
    }

    /// <summary>Sends a job with the key and the payload of one that was cancelled.</summary>
    public void SendAgain(SimAgent agent, SimJob cancelled, TimeSpan delay) =>
        Begin(agent, cancelled.Key!.Text, delay, twin: cancelled);

    private SimJob Begin(SimAgent agent, ByteString key, TimeSpan delay, SimJob? twin)
    {
        SimJob job = record.Add(agent.Host, twin, delay);
        job.Key = new SimKey(key);
        Request(agent, job, job.Key);
        RepeatLater(agent.Machine, job, RequestCountMax - 1);
        return job;
    }

    private void RepeatLater(Machine machine, SimJob job, int count)
    {
        TimeSpan pause = Random.Between(TimeSpan.Zero, _pausesMax[Random.Below(_pausesMax.Length)]);
        cluster.World.Schedule(pause, () =>
        {
            if (count == 0 || !cluster.World.Chaos.IsOn)
            {
                return;
            }

            if (machine.Agent is not { IsEnding: false, Host.IsPaused: false } agent)
            {
                RepeatLater(machine, job, count);
                return;
            }

            Request(agent, job, job.Key!);
            RepeatLater(machine, job, count - 1);
        });
    }

    private void Request(SimAgent agent, SimJob job, SimKey key)
    {
        agent.Note($"sends {job} with {key.Text}");
        key.NoteRequest(isEarly: agent.Host.Serf.Swim.AliveCount == 1);
        EventRequest request = new(job.WireName, job.Payload, Coalesce: false) { Key = key.Text };
        agent.Enter(_ => agent.Api.Publish(request, NoteAnswer));

        void NoteAnswer(EventReceipt receipt, EventRejection? rejection)
        {
            if (rejection?.Kind == EventRejectionKind.FailedJob)
            {
                agent.Host.Require(SimKey.ExamineFailure(job, receipt.Id));
                return;
            }

            if (rejection is not null)
            {
                record.NoteRefused(job, rejection);
                return;
            }

            agent.Host.Require(key.NoteAnswer(job, receipt));
            record.NoteAccepted(agent.Host, job, receipt.Id);
            if (receipt.IsRepeat)
            {
                bool isRestarted = agent.Host != job.Sender.Host;
                cluster.World.Report.See(
                    isRestarted ? JobCoveragePoint.JobRepeatedAfterRestart : JobCoveragePoint.JobRepeated);
            }
        }
    }
}
