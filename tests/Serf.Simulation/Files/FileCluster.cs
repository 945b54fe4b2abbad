using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.WorkQueue;

namespace Serf.Simulation.Files;

/// <summary>The machines that exchange files in a <see cref="SimWorld"/>. Times are in seconds.</summary>
internal sealed class FileCluster : ScriptedCluster
{
    public FileCluster(ulong seed, int machineCountMax, bool drawsFaults = false)
        : base(seed, machineCountMax, drawsFaults)
    {
        Checker = new FileChecker(this);
        Reconnect();
    }

    public FileChecker Checker { get; }

    /// <summary>By slot.</summary>
    public List<FileMachine> Machines { get; } = [];

    public IEnumerable<FileAgent> Agents => Machines.Select(static machine => machine.Agent).OfType<FileAgent>();

    /// <summary>Deploys need a signature.</summary>
    public bool IsSigned { get; init; }

    public FileMachine Add(Action<FileMachine>? configure = null)
    {
        FileMachine machine = new(World, Machines.Count);
        configure?.Invoke(machine);
        Machines.Add(machine);
        Start(machine);
        return machine;
    }

    public void Start(FileMachine machine)
    {
        if (machine is { Agent: null, IsRetired: false })
        {
            machine.Agent = new FileAgent(this, machine);
            World.Put(machine.Agent.Host);
            machine.Agent.Host.Start();
            Join(machine.Agent.Host);
        }
    }

    public void Restart(FileAgent agent, bool isOrderly, double downSeconds)
    {
        if (!agent.Host.IsStopped)
        {
            agent.End(isOrderly, isPowerLost: !isOrderly && World.Random.Below(3) > 0);
            After(downSeconds, () => Start(agent.Machine));
        }
    }

    public FileSend Plan(SentFiles files, string name = FileSend.Deploy, int[]? nodes = null) => new(Checker.Sends.Count, files, name, nodes ?? []);

    public void Send(FileAgent sender, FileSend send, Action<string?>? ended = null)
    {
        Checker.Sends.Add(send);
        sender.Send(send, error =>
        {
            sender.Note($"has sent {send}: {error ?? "ok"}");
            ended?.Invoke(error);
        });
    }

    /// <returns>Null, or why the event was not sent.</returns>
    public string? SendAndWait(FileAgent sender, FileSend send)
    {
        List<string?> errors = [];
        Send(sender, send, errors.Add);
        RunUntil(() => errors.Count > 0 || sender.Host.IsStopped ? null : $"{send} is not confirmed", step: 0.002);
        return errors.Count > 0 ? errors[0] : "the agent has ended";
    }

    /// <returns>Null if all nodes run, know each other, and have no work left.</returns>
    public string? Unfinished() => Machines.Where(static machine => !machine.IsRetired).Select(machine =>
        machine.Agent is not { } agent || agent.Host.Serf.Swim.AliveCount != Agents.Count() ? $"{machine} is not calm"
        : machine.Owed.Count > 0 ? $"{machine} has not finished {machine.Owed.Min}"
        : agent.IsBusy || agent.Host.Serf.Jobs.List(default, JobPhase.Waiting, 1).Count > 0 ? $"{machine} is busy"
        : Checker.Sends.Exists(send => agent.Host.Serf.Files.IsClaimed(send.Files.Id)) ? $"{machine} keeps a claim"
        : null).FirstOrDefault(static text => text is not null);
}
