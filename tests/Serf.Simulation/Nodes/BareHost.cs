using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Hosts;

namespace Serf.Simulation.Nodes;

/// <summary>The host of a node without an agent. The checkers take the place of its handlers.</summary>
internal sealed class BareHost(SimHost process, HostSetup setup) : NodeHost(process, setup)
{
    private readonly SimHost _process = process;

    public override IJoins Joins => _process.Joins;

    public override IHandlerResultStore? Runs => null;

    public override (int RunCount, bool WasMerging) PassToHandlers(SerfEvent serfEvent)
    {
        _process.Observe(serfEvent);
        return (RunCount: 1, WasMerging: false);
    }

    public override void HoldForHandlers(UserEvent userEvent) => _process.ObserveMerging(userEvent);

    // The checkers know what was sent, and so what is missing.
    public override void ReportGapToHandlers()
    {
    }

    public override void MemberChanged(SerfEventKind kind, MemberInfo member) => _process.Observe(kind, member);

    public override void NameLost() => _process.NoteNameLost();
}
