using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Failed;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Repair;

/// <summary>
/// Handlers break, are mended and get new commands, and agents restart, while clients send events and operators retry
/// them. In the end, one retry for each name must leave nothing undone. Times are in seconds.
/// </summary>
internal sealed class RepairWorld : AgentObserver, IResultSink
{
    private const int MachineCount = 3;
    private const string Item = "item";
    private const string State = "state";
    private const string Audit = "audit";

    private static readonly string[] _roles = [Item, Audit, State];

    private readonly ulong _seed;
    private readonly SimCluster _cluster;
    private readonly RepairChecker _checker;
    private readonly HashSet<(Machine, string Role)> _broken = [];
    private readonly List<(string Name, EventId Id)> _sent = [];
    private int _count;

    public RepairWorld(ulong seed, SortedDictionary<string, int> sights, bool logs = false)
    {
        _seed = seed;
        _cluster = new SimCluster(SimCluster.NewWorld(seed, MachineCount, drawsFaults: false, logs)) { Sights = sights };
        _checker = new RepairChecker(_cluster);
        _cluster.Observers.AddRange([this, _checker]);
    }

    private SimRandom Random => _cluster.Random;

    // It never restarts, so that each event is confirmed.
    private SimAgent Sender => _cluster.Machines[0].Agent!;

    /// <returns>Null, or what went wrong.</returns>
    public string? Run() => Scenarios.Run("-repair", _seed, Play);

    public override void OnRunStarted(SimRun run)
    {
        run.Duration = TimeSpan.FromSeconds(Random.Between(0, Random.Below(8) == 0 ? 1 : 0.02));
        run.Failure = _broken.Contains((run.Machine, RepairChecker.RoleOf(run.Handler))) ? SimRun.ExitFailure : null;
    }

    void IResultSink.Reported(ByteString node, EventReport report)
    {
    }

    void IResultSink.Ended()
    {
    }

    private void Play()
    {
        while (_cluster.Machines.Count < MachineCount)
        {
            Machine machine = _cluster.Add();
            machine.Retries = machine.Retries with { Count = Random.Below(2) };
            machine.Handlers.AddRange([$"user:{Item}={Item}-0", $"user:{Item}={Audit}-0", $"user:{State}={State}-0"]);
        }

        _cluster.Form(MachineCount);
        for (int step = 0; step < 100; step++)
        {
            Act(_cluster.Machines[Random.Below(MachineCount)]);
            _cluster.Run(Random.Between(0, 0.5));
        }

        // The retry of an interrupted run waits for minutes at most.
        _cluster.RunUntil(() => _cluster.Unsettled() ?? Backlog(), seconds: 1200, step: 1);
        _cluster.Run(5);
        CheckCounts();
        _broken.Clear();
        Finish(Item, TimeSpan.Zero);
        Finish(State, TimeSpan.Zero);
        CheckAllDone();
        CheckRunOfAll();
    }

    private void Act(Machine machine)
    {
        string role = _roles[Random.Below(_roles.Length)];
        string name = Random.Below(3) == 0 ? State : Item;
        switch (Random.Below(12))
        {
            case < 5:
                Send(name);
                break;
            case 5 or 6:
                _ = _broken.Add((machine, role)) || _broken.Remove((machine, role));
                break;
            case 7 when role != Audit && machine.Agent is { IsAvailable: true } agent:
                machine.Handlers[Array.IndexOf(_roles, role)] = $"user:{role}={role}-{++_count}";
                agent.Reload();
                break;
            case 8 or 9:
                Ask(new(RepairAction.Retry, ByteString.FromText(name)) { Token = Random.Seed() }, static _ => { });
                break;
            case 10 when _sent.Count > 0:
                EventId id = _sent[Random.Below(_sent.Count)].Id;
                Sender.Enter(node => node.BeginRunWatch(
                    id, follows: false, new RetryRequest((ulong)++_count), 0, TimeSpan.FromSeconds(1), this, Sender.Now));
                break;
            case 11 when machine.Slot > 0 && machine.Agent is { IsAvailable: true } stopping && Random.Below(2) == 0:
                _cluster.See("restart with failed events", _checker.FailedOn(machine).Count > 0);
                _cluster.Restart(stopping, isOrderly: true, Random.Between(0, 3));
                break;
        }
    }

    private void Send(string name) =>
        Sender.Send(ByteString.FromText(name), BitConverter.GetBytes(++_count), coalesce: name == State, (id, error) =>
        {
            Scenarios.Require(error);
            _sent.Add((name, id));
        });

    private void Ask(RepairRequest request, Action<List<RepairAnswer>> found) =>
        Sender.Enter(_ => Scenarios.Require(Sender.Api.Repair(request, "in the simulator", found)));

    private List<RepairAnswer> Await(RepairRequest request)
    {
        List<RepairAnswer> answers = [];
        Ask(request, answers.AddRange);
        _cluster.RunUntil(() => answers.Count == 0 ? "a request has no answer" : null);
        Scenarios.Require(answers.Find(static one => one.Error.Length > 0)?.ToString());
        return answers;
    }

    private List<RepairAnswer> List(string name) =>
        Await(new(RepairAction.List, ByteString.FromText(name)) { Limit = RepairRequest.LimitMax });

    private string? Backlog() => _cluster.Machines
        .Where(machine => _sent.Exists(sent => sent.Name == Item && !machine.Runs.Exists(run => run.Event.Id == sent.Id))
            || machine.Agent!.Wiring.Handlers.FirstNeeded < machine.Agent.Store!.Events.End)
        .Select(static machine => $"{machine} has a backlog").FirstOrDefault();

    // A stop during a retry can leave an event in the list that has succeeded, but none may be missing.
    private void CheckCounts()
    {
        foreach ((Machine machine, RepairAnswer answer) in _cluster.Machines.Zip(List(Item)))
        {
            List<EventId> failed = _checker.FailedOn(machine);
            List<EventId> listed = answer.Events.ConvertAll(static one => one.Id);
            bool isRight = machine.LifeCount == 1 ? listed.SequenceEqual(failed) : failed.TrueForAll(listed.Contains);
            Scenarios.Require(isRight && answer.Count == listed.Count
                ? null
                : $"{machine} lists {string.Join(' ', listed)}, but {string.Join(' ', failed)} have failed");
        }
    }

    private void Finish(string name, TimeSpan since)
    {
        int[] firstRuns = [.. _cluster.Machines.Select(static machine => machine.Runs.Count)];
        Await(new(RepairAction.Retry, ByteString.FromText(name)) { Token = Random.Seed(), Since = since });
        _cluster.RunUntil(() => List(name).Find(static one => one.Retry!.IsRunning)?.ToString(), seconds: 600, step: 1);
        Scenarios.Require(List(name).Find(static one => one.Count + one.Retry!.FailedCount > 0)?.ToString());
        foreach (Machine machine in _cluster.Machines)
        {
            List<ulong> positions = machine.Runs[firstRuns[machine.Slot]..].ConvertAll(static run => run.Event.Position);
            Scenarios.Require(positions.SequenceEqual(positions.Order()) ? null : $"{machine} retries out of order");
        }
    }

    private void CheckAllDone()
    {
        List<(string Role, EventId Id)> due =
        [
            .. _sent.Where(static sent => sent.Name == Item).SelectMany(static sent => new[] { sent, (Audit, sent.Id) }),
            .. _sent.Where(static sent => sent.Name == State).OrderBy(static sent => sent.Id.Time).TakeLast(1),
        ];
        foreach (Machine machine in _cluster.Machines)
        {
            Scenarios.Require(due.Where(one => !_checker.HasSucceeded(machine, one.Role, one.Id))
                .Select(one => $"{one.Role} has not succeeded for {one.Id} on {machine}").FirstOrDefault());
        }
    }

    private void CheckRunOfAll()
    {
        _checker.RunsAll = true;
        int before = _cluster.Machines.Sum(static machine => machine.Runs.Count);
        Finish(Item, TimeSpan.FromDays(1));
        Finish(State, TimeSpan.FromDays(1));
        int count = _cluster.Machines.Sum(static machine => machine.Runs.Count) - before;
        int due = MachineCount
            * ((2 * _sent.Count(static sent => sent.Name == Item)) + (_sent.Exists(static sent => sent.Name == State) ? 1 : 0));
        Scenarios.Require(count == due ? null : $"a retry of all events makes {count} runs instead of {due}");
    }
}
