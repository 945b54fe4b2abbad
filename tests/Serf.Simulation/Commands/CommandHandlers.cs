using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Delivery;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Simulation.Handlers;

namespace Serf.Simulation.Commands;

/// <summary>The thread of the handlers in one life of a <see cref="CommandAgent"/>. It checks each start.</summary>
internal sealed class CommandHandlers : HandlerThread, IHandlerHost, ICommandHost, IHandlerObserver
{
    private readonly CommandCluster _cluster;
    private readonly CommandAgent _agent;
    private readonly List<SimProcess> _running = [];
    private readonly HashSet<SentCommand> _stopped = new(ReferenceEqualityComparer.Instance);
    private int _directoryCount;

    public CommandHandlers(CommandCluster cluster, CommandAgent agent, EventStore store)
        : base(cluster.World, agent.Host, agent)
    {
        (_cluster, _agent) = (cluster, agent);
        Runs = new HandlerScheduler(this, this, queueDepthMax: 64, this)
        {
            ProcessCountMax = 2,
            StoredEnd = store.End,
            Retries = new HandlerRetryPolicy(2, KeepsOrder: false, TimeSpan.Zero),
            Gate = agent.Gate,
        };
        Runs.Table.Checkpoints = Machine.Checkpoints;

        // Three of them would take any other event that is named like a command.
        string[] texts = [$"user:{SentCommand.Deploy}={SentCommand.Deploy}", "user:run=named", "user=any", .. cluster.HasQueue ? ["one:run=job"] : (string[])[]];
        List<HandlerRule> rules = [.. texts.SelectMany(static text => HandlerRule.Parse(text))];
        agent.Host.Serf.ConfigureJobs(rules, Runs.ProcessCountMax, World.Now);
        Runs.Configure(rules, store.End);
    }

    /// <summary>A run is in progress, or has left its directory behind.</summary>
    public bool IsBusy => Runs.Count > 0 || _directoryCount != 0;

    public long WallTime => _agent.WallTime;

    protected override HandlerScheduler Runs { get; }

    private SimRandom Random => World.Random;

    private CommandMachine Machine => _agent.Machine;

    public void Take(UserEvent userEvent) => Post(() =>
    {
        if (userEvent is { Command: not null, IsForThisNode: true } && !Machine.IsOld)
        {
            Runs.Commands.Begin(Invocation(userEvent));
        }

        Runs.Accept(Invocation(userEvent));
    });

    public void Stop(EventId id, string signer) => Post(() =>
    {
        SentCommand send = _cluster.Sends.First(one => one.Ids.Contains(id));
        _agent.Host.Require(send.IsStopSigned ? null : $"it stops {send} without a signature");
        _stopped.Add(send);
        Runs.Commands.Stop(id, signer);
        _agent.Host.Require(_running.Exists(run => run.Send.Number == send.Number && run.Failure is null) ? $"it does not stop {send}" : null);
    });

    public void Finish()
    {
        Runs.LeavesStored = true;
        _agent.Host.Require(_running.Exists(static run => run is { Send.IsDeploy: false, Failure: null }) ? "a command outlives the agent" : null);
        _running.FindAll(static run => !run.Send.IsDeploy).ForEach(Exit);
        End();
    }

    IOrphanedHandler? IHandlerHost.FindOrphan(int process, ulong start, bool isWorker) => null;

    // The copying of files takes time, in which the command may expire or be stopped.
    void ICommandHost.MakeDirectory(EventId id, List<GrantedFile> files, Action<string, string?> onCompleted)
    {
        _directoryCount++;
        double seconds = World.Chaos.IsOn && Random.Below(5) == 0 ? Random.Between(0, 10) : 0;
        _cluster.After(seconds, () => Post(() => onCompleted(id.ToString(), null)));
    }

    void ICommandHost.RemoveDirectory(string path) => _directoryCount--;

    void IHandlerHost.Start(HandlerQueue queue, HandlerInvocation invocation) => Start(queue, invocation);

    void ICommandHost.Start(CommandRun run, HandlerInvocation invocation) => Start(run, invocation);

    private void Start(Script queue, HandlerInvocation invocation)
    {
        UserEvent? userEvent = invocation.Event as UserEvent;
        _agent.Host.Require(userEvent?.Command is not null && queue is not CommandRun ? $"the handler '{queue.Command}' receives a command" : null);
        if (queue is not CommandRun && queue.Command != SentCommand.Deploy)
        {
            queue.Complete(invocation, RunOutcome.Success);
            return;
        }

        SentCommand? send = _cluster.Find(userEvent!);
        _agent.Host.Require(queue is CommandRun ? ComplaintAbout(send, userEvent!) : null);
        _agent.Note($"starts {send} as {userEvent!.Id}");
        _cluster.See(send!.IsDeploy ? "handler started" : send.Ids.IndexOf(userEvent.Id) == 0 ? "command started" : "copy started");
        SimProcess process = new(queue, invocation, send, userEvent.Id, Random.Below(send.Size + 1), stepCount: 1 + Random.Below(12));
        _running.Add(process);
        Print(process);
        if (send.Reboots)
        {
            _cluster.After(0, () => _cluster.Restart(_agent, isOrderly: false, Random.Between(0, 2)));
        }
    }

    void ICommandHost.Stop(CommandRun queue, string failure)
    {
        if (_running.Find(run => run.Queue == queue) is { Failure: null } process)
        {
            process.Failure = failure;
            _cluster.After(Random.Between(0, 2), () => Post(() => Exit(process)));
        }
    }

    void IHandlerObserver.Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        if (invocation.Event is UserEvent userEvent && (userEvent.Command is not null || command == SentCommand.Deploy))
        {
            RunRecord record = Machine.RecordOf(userEvent.Id);
            record.Results.Add(new(command, invocation.Attempt, outcome.Failure ?? "", default, WallTime, outcome.Output ?? [], isOver));
            record.Ends.Add(record.Printed.Count);
            _cluster.See(outcome.Failure?.Split(';')[0] ?? "success");
            _agent.Post(() => _agent.Host.Serf.OnResultsChanged(userEvent.Id, World.Now));
        }
    }

    void IHandlerObserver.Dropped(HandlerInvocation invocation, string command, string reason) =>
        ((IHandlerObserver)this).Ended(invocation, command, new RunOutcome(reason), isOver: true);

    void IHandlerObserver.ReadStored(StoredEventQueue queue, ulong position) => ((IStoreRunner)_agent).ReadFrom(position, (events, next, lostCount) =>
    {
        foreach (UserEvent stored in events)
        {
            stored.CheckTarget(_agent.Host.Name, _agent.Host.Serf.Tags);
            Machine.RecordOf(stored.Id).Event ??= stored;
        }

        Post(() => Runs.Fill(queue, [.. events.Select(Invocation)], next, lostCount));
    });

    void IHandlerObserver.RunOnWorkQueue(Action<IWorkQueue, Instant> work) => _agent.Post(() => work(_agent.Host.Serf.WorkQueue, World.Now));

    private string? ComplaintAbout(SentCommand? send, UserEvent userEvent) =>
        send is null ? $"it starts {userEvent.Id}, which nobody has signed"
        : !Machine.Started.Add(send.Number) ? $"it starts {send} again"
        : !Machine.AllowsCommands ? $"it starts {send} without run_signers"
        : !send.Selects(Machine.Slot) || send.Excluded.Contains(Machine.Slot) ? $"it starts {send}, which is for other nodes"
        : Math.Abs(WallTime - send.SignedAt) > send.LifetimeSeconds * 1000 ? $"it starts {send} {WallTime - send.SignedAt} ms after its signing"
        : _agent.StartedAt > send.SignedAt ? $"it starts {send}, which is older than the agent"
        : _stopped.Contains(send) ? $"it starts {send} after its stop"
        : _agent.Refused.Contains(userEvent.Id) ? $"it starts {send} after it has refused it"
        : Runs.LeavesStored ? $"it starts {send} during its shutdown"
        : _running.Count(static run => !run.Send.IsDeploy) >= CommandAdmission.CountMax ? "too many commands run"
        : null;

    private void Print(SimProcess process)
    {
        if (!_running.Contains(process))
        {
            return;
        }

        byte[] bytes = process.Next(Random);
        if (bytes.Length > 0)
        {
            _agent.Outputs.Append(process.Id, bytes);
        }

        if (process.IsDone)
        {
            Exit(process);
        }
        else
        {
            _cluster.After(Random.Between(0, process.Send.Seconds / process.StepCount), () => Post(() => Print(process)));
        }
    }

    private void Exit(SimProcess process)
    {
        if (_running.Remove(process))
        {
            string? failure = process.Failure ?? (World.Chaos.IsOn && Random.Below(4) == 0 ? "exit status 1" : null);
            process.Queue.Complete(process.Invocation, new RunOutcome(failure) { Output = process.Tail });
        }
    }

    protected override Instant Advance()
    {
        StartReady();
        return InstantOf(Runs.ActivateDue());
    }
}
