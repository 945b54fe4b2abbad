using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Wire.Messages;

namespace Serf.Simulation.Rollouts;

/// <summary>Users roll out commands and events with <c>-batch</c>, and resume some of those that have stopped.</summary>
internal sealed class RolloutWorkload(SimCluster cluster, RolloutClients clients) : Workload(cluster)
{
    public const string EventName = "install";

    private int _versionCount;
    private int _resumingCount;

    public bool IsSigned { get; init; }

    public override void Equip(Machine machine)
    {
        machine.SignedNames.AddRange(IsSigned ? [EventName] : []);

        // Most machines have one handler, and some have none or two.
        int count = (Random.Below(10) + 7) / 8;
        machine.Handlers.AddRange(Enumerable.Range(0, count).Select(static index => $"user:{EventName}=install{index}"));
    }

    public override void Begin(double pace = 1)
    {
        Cluster.Repeat(pace * 0.3, SendCommand);
        Cluster.Repeat(pace * 0.3, SendEvent);
    }

    // A rollout restarts agents, which the last requests of the other workloads must not meet.
    public override void SendAny(SimAgent agent)
    {
    }

    public void SendCommand(SimAgent agent) =>
        Send(agent, RemoteCommand.EventName, new EventTarget([], Tags.Empty).With(new RemoteCommand(3600)));

    public void SendEvent(SimAgent agent)
    {
        if (Cluster.Present.Any(static machine => machine.HandlersOf(EventName).Count > 0))
        {
            Send(agent, ByteString.FromText(EventName), new EventTarget([], Tags.Empty));
        }
    }

    public override string? Unfinished() => _resumingCount > 0 ? "a user is about to resume" : clients.Unfinished();

    private static RolloutOptions From(ResumePlace place, RolloutOptions options) => options with
    {
        Resume = place.State is null ? null : ResumeState.Parse(place.State.ToString()),
        After = place.After,
        Also = [.. place.Exceptions.Where(static one => one.IsIncluded).Select(static one => one.Node)],
        Skip = [.. place.Exceptions.Where(static one => !one.IsIncluded).Select(static one => one.Node)],
    };

    private void Send(SimAgent agent, ByteString name, EventTarget target)
    {
        if (clients.MayBegin(agent, name.ToString()))
        {
            byte[] payload = ByteString.FromText($"install v{++_versionCount}").Span.ToArray();
            RolloutOptions options = clients.DrawFlags(new(name, target, payload, BatchSize: default));
            SentRollout rollout = clients.DrawPrograms(options, IsSigned);
            clients.Begin(agent, rollout, rollout.Options, client => MayResume(rollout, client));
        }
    }

    // After a conflict, the command line offers only a start from the first node.
    private void MayResume(SentRollout rollout, RolloutClient client)
    {
        if (client is not { Failure: not null, Planner: { IsPlanned: true, HasConflict: false } planner }
            || planner.Place() is not { } place || Random.Below(Cluster.World.Chaos.IsOn ? 3 : 2) == 0)
        {
            return;
        }

        bool isLast = !Cluster.World.Chaos.IsOn;
        _resumingCount++;
        Cluster.After(Random.Between(0, 5), () =>
        {
            _resumingCount--;
            if (Cluster.AnyAgent() is { } agent && clients.MayBegin(agent, rollout.Options.Name.ToString()))
            {
                clients.Begin(agent, rollout, From(place, rollout.Options), next =>
                {
                    Cluster.See("rollout: resumed with success", next.Failure is null);
                    if (!isLast)
                    {
                        MayResume(rollout, next);
                    }
                });
            }
        });
    }
}
