using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Simulation.Commands;

/// <summary>The machines that run commands and serve output in a <see cref="SimWorld"/>. Times are in seconds.</summary>
internal sealed class CommandCluster : ScriptedCluster
{
    /// <summary>The time limit of each follow.</summary>
    public const int FollowSeconds = 40;

    public CommandCluster(ulong seed, int machineCountMax, bool drawsFaults)
        : base(seed, machineCountMax, drawsFaults) => Reconnect();

    /// <summary>By slot.</summary>
    public List<CommandMachine> Machines { get; } = [];

    public IEnumerable<CommandAgent> Agents => Machines.Select(static machine => machine.Agent).OfType<CommandAgent>();

    public List<SentCommand> Sends { get; } = [];

    /// <summary>The name of commands is also that of a work queue.</summary>
    public bool HasQueue { get; init; }

    public long PacketCount { get; set; }

    private List<(Follow Follow, Instant BegunAt)> Follows { get; } = [];

    public void Add(Action<CommandMachine> configure)
    {
        Machines.Add(new(World, Machines.Count));
        configure(Machines[^1]);
        Start(Machines[^1]);
    }

    public void Restart(CommandAgent agent, bool isOrderly, double downSeconds)
    {
        if (!agent.Host.IsStopped)
        {
            agent.End(isOrderly, isPowerLost: !isOrderly && World.Random.Below(3) > 0);
            After(downSeconds, () => Start(agent.Machine));
        }
    }

    /// <returns>Null if the event differs from all that were planned.</returns>
    public SentCommand? Find(UserEvent userEvent) =>
        Sends.Find(send => send.Payload.AsSpan().SequenceEqual(userEvent.Payload)
            && send.WireName.Equals(SenderMark.RemoveFrom(userEvent.WireName.Span)));

    /// <summary>Sends a command for the first time, or as a replay.</summary>
    public void Send(CommandAgent sender, SentCommand send, Action<EventId>? sent = null)
    {
        Sends.AddRange(send.Number == Sends.Count ? [send] : []);
        sender.Send(send.WireName, send.Payload, id =>
        {
            sender.Note($"has sent {send} as {id}");
            send.Ids.Add(id);
            sent?.Invoke(id);
        });
    }

    /// <param name="stop">The signature of a request to stop; null to read the output.</param>
    public Follow Follow(CommandAgent agent, EventId id, double bytesPerSecond = 1e9, Signature? stop = null)
    {
        long tailSize = World.Chaos.IsOn && World.Random.Below(8) == 0 ? 5000 : long.MaxValue;
        Follow follow = new(this, agent, id, bytesPerSecond) { WantsOutput = stop is null, TailSize = tailSize };
        int outputSizeMax = World.Chaos.IsOn && World.Random.Below(8) == 0 ? 0 : Limits.RunOutputSizeMax;
        agent.IsFollowing = true;
        agent.Host.Enter(() => follow.IsAbandoned = agent.Host.Serf.BeginRunWatch(
            id, follows: true, new(0, stop), outputSizeMax, TimeSpan.FromSeconds(FollowSeconds), follow, World.Now,
            unknownLimit: TimeSpan.FromSeconds(FollowSeconds / 2)) is not null);
        Follows.Add((follow, World.Now));
        return follow;
    }

    public void AbandonAny()
    {
        if (World.Random.Shuffled([.. Follows.Select(static one => one.Follow).Where(static follow => follow.IsOpen)]) is [{ } follow, ..])
        {
            follow.Agent.Host.Enter(() => follow.Agent.Host.Serf.AbandonRunWatch(follow));
            follow.IsAbandoned = true;
        }
    }

    /// <returns>Null if all nodes run, know each other, and have no work left.</returns>
    /// <exception cref="SimFailureException">A follow has had time enough.</exception>
    public string? Unfinished()
    {
        foreach ((Follow follow, Instant begunAt) in Follows.Where(static one => one.Follow.IsOpen))
        {
            Instant limit = begunAt + TimeSpan.FromSeconds(FollowSeconds + 61) + (2 * follow.ReadingTime);
            follow.Agent.Host.Require(World.Now > limit ? $"{follow} does not end" : null);
        }

        return Follows.Find(static one => one.Follow.IsOpen).Follow?.ToString() ?? Machines.Select(machine =>
            machine.Agent is not { } agent || agent.Host.Serf.Swim.AliveCount != Machines.Count ? $"{machine} is not calm"
            : agent.Handlers.IsBusy ? $"{machine} is busy"
            : null).FirstOrDefault(static text => text is not null);
    }

    private void Start(CommandMachine machine)
    {
        machine.Agent = new CommandAgent(this, machine);
        World.Put(machine.Agent.Host);
        machine.Agent.Host.Start();
        Join(machine.Agent.Host);
    }
}
