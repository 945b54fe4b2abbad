using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Hosts;
using Serf.Simulation.Nodes;

namespace Serf.Simulation.Agents;

/// <summary>The production host of a <see cref="SimAgent"/>. The checkers see each effect before it acts.</summary>
internal sealed class ObservedHost(SimAgent agent, SimHost process, HostSetup setup)
    : AgentHost(process, setup, agent.Store, agent.Gate), ISerfEffects
{
    private readonly SimHost _process = process;

    public override IJoins Joins => _process.Joins;

    public override IAgentHandlers Handlers => agent.Handlers;

    public override IHandlerResultStore? Runs => agent.Results;

    IOutputStore? ISerfEffects.Outputs => agent.Machine.Outputs;

    private SimCluster Cluster => agent.Machine.Cluster;

    public override (int RunCount, bool WasMerging) PassToHandlers(SerfEvent serfEvent)
    {
        if (serfEvent is UserEvent userEvent)
        {
            Observe(userEvent, isMerging: false);
        }
        else if (serfEvent is MemberEvent memberEvent)
        {
            // The member list knows nothing of those that went before the start. DepartureChecker judges them.
            Cluster.Tell(observer => observer.OnMemberEvent(agent, memberEvent));
            _process.Observe(new MemberEvent(memberEvent.Kind, [.. memberEvent.Members.Where(_process.HasListed)]));
        }
        else
        {
            _process.Observe(serfEvent);
        }

        return base.PassToHandlers(serfEvent);
    }

    public override void HoldForHandlers(UserEvent userEvent)
    {
        Observe(userEvent, isMerging: true);
        base.HoldForHandlers(userEvent);
    }

    public override void MemberChanged(SerfEventKind kind, MemberInfo member)
    {
        _process.Observe(kind, member);
        base.MemberChanged(kind, member);
    }

    public override void NameLost() => _process.NoteNameLost();

    public override void Refused(UserEvent command)
    {
        Cluster.Tell(observer => observer.OnCommandRefused(agent, command));
        base.Refused(command);
    }

    public override void JobEnded(JobCompletion completion, bool isAgain)
    {
        HistoryEntry done = HistoryEntry.Of(completion, isAgain);
        Cluster.Tell(observer => observer.OnJobEnded(agent, done));
        base.JobEnded(completion, isAgain);
    }

    public override void RunEnded(HistoryEntry run)
    {
        Cluster.Tell(observer => observer.OnRunRecorded(agent, run));
        base.RunEnded(run);
    }

    private void Observe(UserEvent userEvent, bool isMerging)
    {
        agent.Note($"{(isMerging ? "holds" : "gets")} {userEvent.Name} {userEvent.Id} at {userEvent.Position}");
        Cluster.Tell(observer => observer.OnEvent(agent, userEvent, isMerging));
        agent.Handlers.NotePosition(userEvent);
    }
}
