using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;
using static Serf.Simulation.Agents.Scenarios;

namespace Serf.Simulation.Jobs;

/// <summary>
/// Opens and closes names on random workers. An unsigned job runs once, or its sender is told that it cannot.
/// <see cref="SignatureChecker"/> judges each run.
/// </summary>
internal sealed class OpenNameRounds(SimCluster cluster, SignedJobs jobs)
{
    private const int RoundCount = 6;

    private static readonly string[] _entries = ["mail", "ma*", "mai", "mail.*", "purge"];
    private static readonly ByteString _event = ByteString.FromText("purge");

    private Machine AnyMachine => cluster.AnyAgent()!.Machine;

    public void Play()
    {
        foreach (SimAgent agent in cluster.Agents)
        {
            agent.Machine.Handlers.Add("user:purge=purge");
            agent.Enter(node => node.Jobs.Queues.SetDraining(false, agent.Now));
        }

        for (int round = 0; round < RoundCount; round++)
        {
            // These race with the change, so only their runs are judged.
            jobs.SendUnsigned(AnyMachine, SignedJobs.Queue);
            jobs.SendUnsigned(AnyMachine, _event);
            cluster.Machines.ForEach(Change);
            if (cluster.Random.Happens(0.3))
            {
                cluster.Restart(AnyMachine.Agent!, isOrderly: cluster.Random.Happens(0.5), downSeconds: 1);
            }

            cluster.Run(30);
            SendJobs();
            SendEvent();
        }
    }

    private void Change(Machine machine)
    {
        machine.OpenNames.Clear();
        machine.OpenNames.AddRange(_entries.Where(_ => cluster.Random.Happens(0.2)));
        machine.Agent!.Reload();
    }

    private void SendJobs()
    {
        Machine sender = AnyMachine;
        bool isOpen = CountOpen(sender, SignedJobs.Queue) > 0;
        cluster.See(isOpen ? "open" : "closed");
        List<UserEvent> sent = [.. Enumerable.Range(0, 4).Select(_ => jobs.SendUnsigned(sender, SignedJobs.Queue))];
        foreach (UserEvent job in sent)
        {
            cluster.RunUntil(() => (isOpen ? jobs.SuccessCountOf(job) == 1 : HasFailed(sender, job))
                ? null
                : $"the unsigned job at {job.LamportTime} does not {(isOpen ? "run once" : "fail")}");
        }
    }

    // Its sender has marked it, which has changed its ID.
    private static bool HasFailed(Machine sender, UserEvent job) => sender.Agent!.Host.Serf.Jobs.Queues
        .List(job.Name, JobPhase.Failed, int.MaxValue).Exists(one => one.Id.Time == job.LamportTime);

    private void SendEvent()
    {
        Machine sender = AnyMachine;
        int count = CountOpen(sender, _event);
        UserEvent sent = jobs.SendUnsigned(sender, _event);
        cluster.RunUntil(() => jobs.SuccessCountOf(sent) == count ? null : $"{sent.Id} does not run on {count} nodes");
    }

    /// <summary>Counts the nodes that have opened a name, and checks what the sender says of them.</summary>
    private int CountOpen(Machine sender, ByteString name)
    {
        int count = cluster.Machines.Count(machine => SignatureChecker.IsOpen(machine, name.ToString()));
        SimAgent agent = sender.Agent!;
        bool refuses = agent.Host.Serf.RefusalByAll(name, target: null, countsThisNode: true, agent.Now) is not null;
        bool warns = agent.Host.Serf.RefusalBySome(name, target: null, agent.Now) is not null;
        bool isRight = refuses == (count == 0) && warns == (count < cluster.Machines.Count);
        Require(isRight ? null : $"{count} nodes have opened {name}, and {agent} refuses: {refuses}, warns: {warns}");
        return count;
    }
}
