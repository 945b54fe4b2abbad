using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Stores;

namespace Serf.Simulation.Jobs;

/// <summary>
/// Clients send events that nothing handles, while their senders come and go. The first worker appears only in calm.
/// Each confirmed event that a live store has must be in all stores by then, however new they are, and run once.
/// There is no excuse.
/// </summary>
internal sealed class WaitingWorkload(SimCluster cluster) : Workload(cluster)
{
    private const string Name = "item";

    private static readonly ByteString _name = ByteString.FromText(Name);

    private readonly List<Item> _items = [];
    private bool _hasWorker;

    public override void Equip(Machine machine)
    {
    }

    public override void Begin(double pace = 1) => Cluster.Repeat(pace, SendAny);

    public override void SendAny(SimAgent agent)
    {
        Item item = new(_items.Count, agent.Machine);
        _items.Add(item);
        byte[] payload = Encoding.ASCII.GetBytes(item.Number.ToString(CultureInfo.InvariantCulture));
        agent.Send(_name, payload, coalesce: false, (id, error) =>
        {
            agent.Note($"has sent {item} as {id}: {error ?? "ok"}");
            item.IsConfirmed = error is null;
        });
    }

    public override string? Unfinished()
    {
        if (!_hasWorker)
        {
            return null;
        }

        if (_items.Find(static item => item is { IsConfirmed: true, IsStored: true, RunCount: 0 }) is { } unrun)
        {
            return $"{unrun} of {unrun.Sender} has not run, although a live store has it";
        }

        return Cluster.Agents
            .Where(static agent => agent.Host.Serf.Jobs.Queues.CountOpen(_name) > 0)
            .Select(static agent => $"{agent} counts waiting events that do not run")
            .FirstOrDefault();
    }

    /// <summary>Adds the first worker to a calm cluster. One node may return only after the jobs have ended.</summary>
    public void AddWorker()
    {
        Cluster.RunUntil(Uncopied, seconds: 60, step: 0.5);
        SimAgent? late = Cluster.Agents.Count() > 2 && Random.Below(2) == 0 ? Cluster.AnyAgent() : null;
        late?.Stop();
        Cluster.Run(1);
        Machine worker = Cluster.AnyAgent()!.Machine;
        worker.Handlers.Add($"one:{Name}=take");
        worker.Agent!.Reload();
        _hasWorker = true;
        AwaitRuns();
        if (late is not null)
        {
            Cluster.See("return after the waiting events have run");
            Cluster.Start(late.Machine);
            Cluster.Run(3);
            AwaitRuns();
        }
    }

    public override void OnRunStarted(SimRun run)
    {
        if (run.Event.Name == _name)
        {
            Item item = ItemOf(run.Event);
            item.RunCount++;
            Cluster.See("waiting event outlives its sender", item.Sender.IsRetired);
            run.Agent.Host.Require(item.RunCount > 1 ? $"{item} of {item.Sender} runs again" : null);
        }
    }

    private string? Uncopied()
    {
        int storedCount = Cluster.Agents
            .SelectMany(static agent => SimStore.ReadAll(agent.Store!.Events))
            .Where(static stored => stored.Name == _name)
            .Select(ItemOf).Distinct().Count(static item => item.IsConfirmed);
        return Cluster.Agents
            .Where(agent => CountOn(agent) < storedCount)
            .Select(agent => $"{agent} has {CountOn(agent)} of the {storedCount} waiting events in live stores")
            .FirstOrDefault();

        static int CountOn(SimAgent agent) => agent.Host.Serf.Jobs.Queues.CountOpen(_name);
    }

    private void AwaitRuns()
    {
        foreach (SimAgent agent in Cluster.Agents)
        {
            foreach (UserEvent stored in SimStore.ReadAll(agent.Store!.Events).Where(static one => one.Name == _name))
            {
                ItemOf(stored).IsStored = true;
            }
        }

        Cluster.RunUntil(Unfinished, seconds: 240, step: 0.5);
    }

    private Item ItemOf(UserEvent userEvent) => _items[int.Parse(userEvent.Payload, CultureInfo.InvariantCulture)];

    private sealed class Item(int number, Machine sender)
    {
        public int Number => number;

        public Machine Sender => sender;

        public bool IsConfirmed { get; set; }

        /// <summary>A node that was up while the name had a worker has had it in its store.</summary>
        public bool IsStored { get; set; }

        public int RunCount { get; set; }

        public override string ToString() => $"waiting event {number}";
    }
}
