using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Jobs;

/// <summary>
/// Applications that send a keyed job for a distant time, cancel it, and send it again with the same key. Each repeats
/// its step through the agent of its machine until that succeeds. The second job is then judged like any other: it
/// must get an ID of its own, and run.
/// </summary>
internal sealed class MovedReminders(SimCluster cluster, JobWorkload jobs, KeyedClients clients)
{
    // No wrong clock reaches it.
    private static readonly TimeSpan _firstDelay = TimeSpan.FromDays(50);
    private static readonly ByteString _key = ByteString.FromText("reminder");
    private static readonly ByteString _queue = ByteString.FromText(SimJob.Name);

    private readonly HashSet<SimJob> _cancelled = [];

    public void Begin(SimAgent agent)
    {
        SimJob first = jobs.Record.Add(agent.Host, twin: null, _firstDelay);
        first.Key = new SimKey(_key);
        first.IsWithdrawn = true;
        Continue(new Client(agent.Machine, first));
    }

    /// <summary>An operator cancels the first jobs whose clients have not got so far.</summary>
    /// <param name="takesAll">Also those whose cancel was confirmed, and may have gone with its machines.</param>
    public void CancelRest(bool takesAll)
    {
        foreach (SimAgent agent in cluster.Agents.Where(static one => one is { IsEnding: false, Host.IsPaused: false }))
        {
            foreach (JobInfo info in agent.Host.Serf.Jobs.Queues.ListDelayed(_queue, int.MaxValue))
            {
                if (jobs.Record.Find(info.Event) is { IsWithdrawn: true } job && (takesAll || !_cancelled.Contains(job)))
                {
                    agent.Enter(node => node.Jobs.Queues.Cancel(info.Id, cluster.World.Now));
                }
            }
        }
    }

    private void Continue(Client client)
    {
        if (!cluster.World.Chaos.IsOn)
        {
            return;
        }

        if (client.Machine.Agent is { IsEnding: false, Host.IsPaused: false } agent && agent != client.Asked)
        {
            if (_cancelled.Contains(client.First))
            {
                cluster.World.Report.See(JobCoveragePoint.ReminderMoved);
                clients.SendAgain(agent, client.First, jobs.DrawDelay());
                return;
            }

            client.Asked = agent;
            agent.Enter(node => Request(client, agent, node));
        }

        cluster.World.Schedule(cluster.Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(2)), () => Continue(client));
    }

    private void Request(Client client, SimAgent agent, SerfNode node)
    {
        if (client.Id is not { } id)
        {
            agent.Note($"sends {client.First}, which is to be moved");
            client.First.Key!.NoteRequest(isEarly: node.Swim.AliveCount == 1);
            agent.Api.Publish(new(client.First.WireName, client.First.Payload, Coalesce: false) { Key = _key }, OnSent);
            return;
        }

        // After an answer that it has missed, the job has ended already.
        agent.Note($"cancels {client.First}");
        if (node.Jobs.Queues.Cancel(id, agent.Now) is not null && node.Jobs.Queues.FindEnd(id) is null)
        {
            client.Asked = null;
            return;
        }

        node.Jobs.Queues.Confirm(OnCancelled, agent.Now);

        void OnSent(EventReceipt receipt, EventRejection? rejection)
        {
            client.Asked = null;
            if (rejection is null && cluster.World.Chaos.IsOn)
            {
                agent.Host.Require(client.First.Key!.NoteAnswer(client.First, receipt));
                jobs.Record.NoteAccepted(agent.Host, client.First, receipt.Id);
                client.Id = receipt.Id;
            }
        }

        void OnCancelled(string? missing)
        {
            client.Asked = null;
            if (missing is null)
            {
                _cancelled.Add(client.First);
            }
        }
    }

    private sealed class Client(Machine machine, SimJob first)
    {
        public Machine Machine => machine;

        public SimJob First => first;

        /// <summary>Null until the first job is accepted.</summary>
        public EventId? Id { get; set; }

        /// <summary>The agent whose answer is outstanding.</summary>
        public SimAgent? Asked { get; set; }
    }
}
