using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Native.Front;
using Serf.Native.Node;
using Serf.Wire.Messages;

namespace Serf.Native.Memory;

/// <summary>
/// The agents that keep the jobs and the events of hosted handlers, one on each machine. They form a cluster of their
/// own, because the nodes must behave like embedded ones, which have no event store. They start when they are first
/// needed. World thread only, except <see cref="StartAsync"/> and <see cref="Connect"/>.
/// </summary>
internal sealed class MemoryAgents(MemoryWorld world)
{
    private readonly List<Machine> _machines = [];
    private readonly List<MemoryAgent> _running = [];
    private readonly Lock _lock = new();
    private Task? _start;
    private bool _haveStarted;
    private ulong _lastSerial;

    /// <summary>The events that have had a hosted handler; an empty name for all.</summary>
    public HashSet<string> HandledNames { get; } = [];

    /// <summary>A client waits for an answer that may take time.</summary>
    public bool AreAwaited => _running.Exists(static agent => agent.IsAwaited);

    /// <summary>A client has yet to react, so the clock must stand still.</summary>
    /// <remarks>It asks all agents, because the real time of a run counts from the first question.</remarks>
    public bool HaveBusyClient => _running.FindAll(static agent => agent.HasBusyClient()).Count > 0;

    /// <summary>Returns when the agents know each other.</summary>
    public Task StartAsync()
    {
        lock (_lock)
        {
            return _start ??= MeetAsync();
        }
    }

    /// <summary>Opens a connection to the machine's agent. Without one, it ends at once.</summary>
    public MemorySocket Connect(Machine machine)
    {
        MemorySocket socket = new(world);
        world.Post(() =>
        {
            if (On(machine) is { } agent)
            {
                agent.Accept(socket);
            }
            else
            {
                socket.Close();
            }
        });
        return socket;
    }

    /// <summary>A node has started. The agent of one that was disposed has kept running.</summary>
    public void Add(Machine machine)
    {
        if (!_machines.Contains(machine))
        {
            _machines.Add(machine);
        }

        if (_haveStarted && On(machine) is null)
        {
            Start(machine);
        }
    }

    /// <summary>Repeats an event of a node among the agents, if a hosted handler may need it.</summary>
    /// <inheritdoc cref="MemoryOutbox.Add" path="/param"/>
    public void Publish(Machine machine, OutgoingEvent outgoing, Action<Exception?> end)
    {
        string name = Signature.TakeFrom(outgoing.Name, out _).ToString();
        if (On(machine) is { } agent && (HandledNames.Contains("") || HandledNames.Contains(name)))
        {
            agent.Outbox.Add(outgoing, end);
        }
        else
        {
            end(null);
        }
    }

    /// <summary>Sends the record of a kept event, with which each agent catches up by itself.</summary>
    /// <inheritdoc cref="MemoryOutbox.Add" path="/param"/>
    public void Keep(OutgoingEvent outgoing, Action<Exception?> end)
    {
        if (_running is not [{ } agent, ..])
        {
            end(new InvalidOperationException("A kept event needs a running node."));
            return;
        }

        _lastSerial = Math.Max(_lastSerial + 1, (ulong)agent.Host.WallTime);
        EventTarget target = new EventTarget([], Tags.Empty).With(new KeepMark(KeepStep.Record, _lastSerial));
        agent.Outbox.Add(outgoing with { Target = target }, end);
    }

    public void SetTags(Machine machine, Tags tags)
    {
        machine.Tags = tags;
        if (On(machine) is { } agent)
        {
            agent.Host.Guard(agent.UpdateTags);
        }
    }

    public void Kill(Machine machine)
    {
        _machines.Remove(machine);
        On(machine)?.Host.End(null);
    }

    public void Remove(MemoryAgent agent) => _running.Remove(agent);

    /// <summary>Whether the machine's agent, if any, and all that it can reach list each other as alive.</summary>
    public bool IsKnown(Machine machine) => On(machine) is not { } own
        || _running.TrueForAll(other => !own.Host.Reaches(other.Host) || (own.Knows(other) && other.Knows(own)));

    private MemoryAgent? On(Machine machine) => _running.Find(agent => agent.Host.Machine == machine);

    // Agents that had run from the beginning would have met before the present faults.
    private async Task MeetAsync()
    {
        world.Post(() =>
        {
            _machines.FindAll(static machine => machine.IsRunning).ForEach(Start);
            _haveStarted = true;
            _running.ForEach(static agent => agent.Host.IgnoresFaults = true);
        });
        await world.RunAsync(MemoryWorld.JoinTimeout, () => _machines.TrueForAll(IsKnown), CancellationToken.None)
            .ConfigureAwait(false);
        world.Post(() => _running.ForEach(static agent => agent.Host.IgnoresFaults = false));
    }

    private void Start(Machine machine)
    {
        SerfNodeOptions options = new() { Name = machine.Name, Lifetime = MemberLifetime.Lasting };

        // The first agents all join the same one.
        if (_running.MinBy(other => _haveStarted && other.Host.Machine.Side != machine.Side) is { } peer)
        {
            options.Join.Add(peer.Host.Address.ToString());
        }

        MemoryAgent agent = MemoryAgent.On(world, machine, new NodeSettings(options));
        _running.Add(agent);
        world.Add(agent.Host);
        agent.Host.Guard(agent.Start);
    }
}
