using System;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Swim.PushPull;

namespace Serf.Simulation.Agents;

/// <summary>The end of an agent whose job calls <c>serf leave</c>, which the program waits for after its node.</summary>
/// <param name="caller">Its process must not exit before the command has returned.</param>
/// <param name="onReturned">Runs when the command returns.</param>
internal sealed class JobLeave(SimRun caller, Action onReturned)
{
    private const double PollSeconds = 0.01;

    private static readonly TimeSpan _limit = TimeSpan.FromMilliseconds(Limits.StoredHandlerEndMillisecondsMax);

    private SimAgent Agent => caller.Agent;

    private SimCluster Cluster => caller.Machine.Cluster;

    public void Begin()
    {
        Agent.NoteEnding(leaves: true, retires: true);
        Agent.Handlers.Leavers.Enqueue(caller);
        Agent.Retire(() => Agent.Host.Enter(ShutDown));
    }

    private void ShutDown()
    {
        Agent.Wiring.Leave.Shutdown(Agent.Now);
        Agent.Handlers.Do(static scheduler => scheduler.LeavesStored = true);
        Instant end = Agent.Now + _limit;
        Cluster.After(0, () =>
        {
            onReturned();
            AwaitHandlers(end);
        });
    }

    private void AwaitHandlers(Instant end)
    {
        if (Agent.Host.IsStopped)
        {
            return;
        }

        if (Agent.Handlers.Processes.Running.Count > 0 && Agent.Now < end)
        {
            Cluster.After(PollSeconds, () => AwaitHandlers(end));
            return;
        }

        // Behind the results that the handlers' thread has posted.
        Agent.Post(now =>
        {
            LastMessage? results = Agent.Host.Serf.Jobs.EndLeaving(now);
            Cluster.After(0, () => Exit(results));
        });
    }

    private void Exit(LastMessage? results)
    {
        // One member must be enough.
        if (results?.Members.Find(Reaches) is { IsNone: false } address)
        {
            SimHost member = Cluster.World.At(address)!;
            results.Streams.ForEach(bytes => Send(member, bytes));
        }

        Agent.Stop();
    }

    private bool Reaches(NodeAddress address) =>
        Cluster.World.At(address) is { IsLeaving: false } member && Cluster.World.Network.Passes(Agent.Host, member);

    private void Send(SimHost member, byte[] bytes) => member.Enter(() =>
    {
        StreamId stream = member.Serf.Swim.StreamAccepted(Agent.Host.Address, Agent.Now);
        member.Serf.Swim.StreamReceived(stream, bytes, Agent.Now);
        member.Serf.Swim.StreamEnded(stream, Agent.Now);
    });
}
