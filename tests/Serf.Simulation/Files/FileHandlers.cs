using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Simulation.Handlers;
using Serf.Simulation.Jobs;

namespace Serf.Simulation.Files;

/// <summary>The thread of the handlers in one life of a <see cref="FileAgent"/>. It shows each run to the checker.</summary>
internal sealed class FileHandlers : HandlerThread, IHandlerHost, IHandlerObserver
{
    private readonly FileCluster _cluster;
    private readonly FileAgent _agent;
    private readonly JobLane _node;
    private readonly List<UserEvent> _running = [];
    private readonly HashSet<FileClaim> _counted = [];

    public FileHandlers(FileCluster cluster, FileAgent agent, EventStore store)
        : base(cluster.World, agent.Host, agent)
    {
        (_cluster, _agent) = (cluster, agent);
        _node = NewLane(World, agent.Host);
        Runs = new HandlerScheduler(this, this, queueDepthMax: 64)
        {
            ProcessCountMax = Machine.ProcessCountMax,
            StoredEnd = store.End,
            Retries = new HandlerRetryPolicy(2, KeepsOrder: true, TimeSpan.Zero),
            Gate = agent.Gate,
        };
        Runs.Table.Checkpoints = Machine.Checkpoints;
        store.FirstNeeded = () => FirstNeeded;
        agent.Host.Serf.ConfigureJobs(Machine.Rules(), Machine.ProcessCountMax, World.Now);
        Runs.Configure(Machine.Rules(), store.End);
        Save();
    }

    public bool IsBusy => Runs.Count > 0;

    public ulong FirstNeeded => Runs.Table.FirstNeeded;

    public long WallTime => _agent.WallTime;

    protected override HandlerScheduler Runs { get; }

    private FileMachine Machine => _agent.Machine;

    public bool IsUsing(ByteString id) => _running.Exists(run => run.Files?.Id == id);

    public void Take(UserEvent userEvent, bool isMerging)
    {
        if (!isMerging)
        {
            _cluster.Checker.Take(Machine, userEvent);
        }

        Action<HandlerInvocation> take = isMerging ? Runs.Merging : Runs.Accept;
        Post(() => take(Invocation(userEvent)));
    }

    public void Finish()
    {
        Runs.LeavesStored = true;
        End();
    }

    IOrphanedHandler? IHandlerHost.FindOrphan(int process, ulong start, bool isWorker) => null;

    void IHandlerHost.Start(HandlerQueue queue, HandlerInvocation invocation)
    {
        UserEvent userEvent = (UserEvent)invocation.Event;
        _running.Add(userEvent);
        _agent.Host.Require(_running.Count > Machine.ProcessCountMax ? "too many processes run" : _cluster.Checker.Begin(Machine, invocation));
        World.Schedule(World.Random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(200)), () => Post(() =>
        {
            bool alters = Machine.AltersFiles && invocation.FilePath is not null;
            if (alters)
            {
                _cluster.See("handler altered a file");
                Machine.Disk.Damage(userEvent.Files!.Id, invocation.FilePath!);
            }

            _running.Remove(userEvent);
            Runs.Complete(queue, invocation, new RunOutcome(alters && invocation.Attempt == 1 ? FileChecker.HandlerFailure : null));
        }));
    }

    void IHandlerObserver.Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        HandlerQueue queue = Runs.Table.Queues.First(one => one.RunningInvocation is not null && one.Command == command);
        Count(queue);
        _agent.Note($"{command} ends {invocation.FilePath} attempt {invocation.Attempt}: {outcome.Failure ?? "ok"}");
        Instant begunAt = SimWorld.Origin + TimeSpan.FromMilliseconds(queue.BegunAt);
        _agent.Host.Require(_cluster.Checker.End(Machine, invocation, command, outcome, isOver, begunAt));
    }

    void IHandlerObserver.ClaimFiles(FileClaim claim)
    {
        _agent.Host.Require(_cluster.Checker.Claim(Machine, claim.Event));
        _node.Post(() => _agent.Host.Serf.Files.Claim(claim, World.Now));

        // The agent saves the progress from time to time, also during a fetch.
        Post(Runs.Table.SaveCheckpoints);
    }

    void IHandlerObserver.ReleaseFiles(FileClaim claim) => _node.Post(() => _agent.Host.Serf.Files.Release(claim, World.Now));

    void IHandlerObserver.ReadStored(StoredEventQueue queue, ulong position) => ((IStoreRunner)_agent).ReadFrom(position, (events, next, lostCount) =>
    {
        foreach (UserEvent stored in events)
        {
            _agent.Host.Serf.ReviewStored(stored);
        }

        Post(() => Runs.Fill(queue, [.. events.Select(Invocation)], next, lostCount));
    });

    void IHandlerObserver.RunOnWorkQueue(Action<IWorkQueue, Instant> work) => _node.Post(() => work(_agent.Host.Serf.WorkQueue, World.Now));

    private void Save()
    {
        Post(Runs.Table.SaveCheckpoints);
        _cluster.After(3, () => _agent.Host.Enter(Save));
    }

    private void Count(HandlerQueue queue)
    {
        if (queue.Claim is { IsWaiting: false } claim && _counted.Add(claim))
        {
            (int, string) run = (_cluster.Checker.SendOf(claim.Event).Number, queue.Command);
            Machine.ClaimCounts[run] = Machine.ClaimCounts.GetValueOrDefault(run) + 1;
        }
    }

    protected override Instant Advance()
    {
        StartReady();
        Runs.Table.Queues.ToList().ForEach(Count);
        return InstantOf(Runs.ActivateDue());
    }
}
