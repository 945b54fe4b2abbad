using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Order;

/// <summary>
/// Keeps a list of members for each machine through all lives of its agent, as a handler does. A returning agent must
/// remove those that went meanwhile, once, and no others.
/// </summary>
internal sealed class DepartureChecker : AgentObserver
{
    // More than a node needs for its first state exchange, and to declare a silent member failed.
    private const double ToldSecondsMax = 30;

    private readonly Dictionary<(Machine, int WipeCount), Dictionary<ByteString, Entry>> _lists = [];
    private readonly HashSet<SimAgent> _watched = [];

    public override void OnMemberEvent(SimAgent agent, MemberEvent memberEvent)
    {
        Dictionary<ByteString, Entry> list = ListOf(agent.Machine);
        bool isUp = memberEvent.Kind is SerfEventKind.MemberJoin or SerfEventKind.MemberUpdate;
        foreach (MemberInfo member in memberEvent.Members.Where(member => member.Name != agent.Host.Name))
        {
            if (!agent.Host.HasListed(member))
            {
                agent.Machine.Cluster.See("missed departure");
                agent.Host.Require(ObjectionTo(agent, member, list.GetValueOrDefault(member.Name)));
            }

            // A stopping agent delivers its last events after OnAgentEnding.
            list[member.Name] = new(isUp, agent, agent.Now) { MayBeUnsaved = agent.Machine.DiskFullUntil >= agent.Now };
        }

        if (agent.Store is not null && agent.Host.Serf.Parts.EventState.IsContacted
            && agent.Host.Serf.Absent.HasMetMember && _watched.Add(agent))
        {
            agent.Machine.Cluster.After(ToldSecondsMax, () => RequireAllTold(agent));
        }
    }

    // After a crash, or with a full disk, the file may lack the last changes.
    public override void OnAgentEnding(SimAgent agent, bool isPowerLost)
    {
        _watched.Remove(agent);
        foreach (Entry entry in ListOf(agent.Machine).Values.Where(entry => entry.Agent == agent))
        {
            entry.MayBeUnsaved = agent.Machine.DiskFullUntil >= entry.At
                || (agent.IsKilled && agent.MayNotHaveSynced(entry.At));
        }
    }

    private static string? ObjectionTo(SimAgent agent, MemberInfo member, Entry? entry)
    {
        if (entry is { IsUp: false } && (entry.Agent == agent || !entry.MayBeUnsaved))
        {
            return $"the handlers hear again that {member.Name} is gone";
        }

        SimCluster cluster = agent.Machine.Cluster;
        bool wasReachable = cluster.World.Options is { Loss: 0, Delay: 0, SendsFail: false }
            && cluster.CutUntil < agent.StartedAt
            && cluster.LastAgentOf(member.Name) is { IsEnding: false, Host.IsStopped: false } other
            && other.StartedAt < agent.StartedAt && other.Machine.Address == member.Address;
        return wasReachable && member.Status == MemberStatus.Failed
            ? $"the handlers hear that {member.Name} has failed, although it has run all the time"
            : null;
    }

    private void RequireAllTold(SimAgent agent)
    {
        if (!agent.IsAvailable || agent.WasFrozenSince(agent.StartedAt) || agent.Host.Serf.HoldsMemberEvents)
        {
            return;
        }

        foreach ((ByteString name, Entry entry) in ListOf(agent.Machine))
        {
            // One that has answered pings may yet join.
            bool wasDown = agent.Machine.Cluster.LastAgentOf(name)?.EndedAt < agent.StartedAt;
            agent.Host.Require(entry is { IsUp: true, MayBeUnsaved: false } && entry.Agent != agent && wasDown
                ? $"the handlers have not heard that {name} is gone"
                : null);
        }
    }

    private Dictionary<ByteString, Entry> ListOf(Machine machine)
    {
        _lists.TryAdd((machine, machine.WipeCount), new(ByteString.Comparer));
        return _lists[(machine, machine.WipeCount)];
    }

    /// <summary>The last event about a member.</summary>
    private sealed record Entry(bool IsUp, SimAgent Agent, Instant At)
    {
        public bool MayBeUnsaved { get; set; }
    }
}
