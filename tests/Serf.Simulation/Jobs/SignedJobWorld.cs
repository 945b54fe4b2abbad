using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Jobs.WorkQueue;
using Serf.Simulation.Agents;
using static Serf.Simulation.Agents.Scenarios;

namespace Serf.Simulation.Jobs;

/// <summary>
/// Signed jobs wait for days, through restarts, replays, forgeries and floods of signatures. Each succeeds once: by
/// itself within its time limit, and otherwise after a signed retry, unless its sender has set a deadline. Every fourth
/// seed is a <see cref="SignedBacklog"/> instead.
/// </summary>
internal sealed class SignedJobWorld
{
    private static readonly TimeSpan _deadline = SignatureLimit.OfDeadline(TimeSpan.FromDays(2));
    private static readonly TimeSpan[] _limits = [_deadline, Signature.EventLimit, TimeSpan.FromDays(7)];

    private readonly ulong _seed;
    private readonly SimCluster _cluster;
    private readonly SignedJobs _jobs;
    private readonly List<UserEvent> _sent = [];
    private readonly List<UserEvent> _replays = [];

    public SignedJobWorld(ulong seed, SortedDictionary<string, int> sights, bool logs = false)
    {
        _seed = seed;
        _cluster = new(SimCluster.NewWorld(seed, machineCountMax: 3, logs: logs))
        {
            Sights = sights,
            DefaultStores = new(seed),
        };
        _jobs = new(_cluster);
    }

    private SimRandom Random => _cluster.Random;

    private Machine AnyMachine => _cluster.AnyAgent()!.Machine;

    /// <returns>Null, or what went wrong.</returns>
    public string? Run() => Scenarios.Run("-signed", _seed, _seed % 4 == 0 ? new SignedBacklog(_cluster).Play : Play);

    private void Play()
    {
        _cluster.Observers.AddRange([_jobs, new SignatureChecker()]);
        Machine sender = _jobs.AddMachine();
        List<Machine> workers = [_jobs.AddMachine(SignedJobs.Handler), _jobs.AddMachine(SignedJobs.Handler)];
        _cluster.Form(3);
        _cluster.Run(5);

        _jobs.IsBroken = true;
        SendJobs();
        _cluster.RunUntil(() => _sent.TrueForAll(HasFailed) ? null : "the first jobs do not fail", seconds: 300);
        _cluster.Run(5);
        _jobs.IsBroken = false;

        workers.ForEach(static worker => worker.Agent!.Terminate(leaves: true, static () => { }));
        _cluster.Run(20);
        SendJobs();
        Disturb();

        // Half days keep clear of the limits.
        _jobs.PassDays(0.5 + Random.Below(12));
        Disturb();
        workers.ForEach(_cluster.Start);
        _cluster.RunUntil(_cluster.Unsettled);
        _cluster.Run(90);
        Disturb();

        _replays.ForEach(replay => RetryReplay(sender, replay));
        for (int index = 0; index < _sent.Count; index++)
        {
            Finish(_sent[index], wasBroken: index < _limits.Length);
        }

        ReplayAfterPowerFailure(sender);
        Forge();
        new OpenNameRounds(_cluster, _jobs).Play();
    }

    // An agent that has forgotten a valid signature cannot tell a replay, and leaves it to the workers, as released.
    private void RetryReplay(Machine sender, UserEvent replay)
    {
        SimAgent agent = sender.Agent!;
        bool mustRefuse = agent.Gate.Used.Find(replay.Signature!) is not null || replay.Signature!.ExpiresAt < agent.WallTime;
        if (_jobs.Retry(sender, replay) is null)
        {
            Require(mustRefuse ? $"the replay {replay.Id} is retried" : null);
            _cluster.RunUntil(() => HasFailed(replay) ? null : $"no worker refuses the retried replay {replay.Id}");
        }
    }

    // Only one worker runs the job. The sender has no handler yet, and may crash before it has saved the signature.
    private void ReplayAfterPowerFailure(Machine sender)
    {
        UserEvent job = _jobs.SendAfterForgery(sender, Signature.EventLimit);
        _cluster.Restart(sender.Agent!, isOrderly: false, downSeconds: 1);
        _cluster.Run(20);
        RequireSuccesses(job, 1);
        _cluster.Run(10);
        _cluster.Machines.ForEach(static machine => machine.Agent!.Kill(isPowerLost: true));
        sender.Handlers.Add(SignedJobs.Handler);
        _cluster.Machines.ForEach(_cluster.Start);
        _cluster.RunUntil(_cluster.Unsettled);
        foreach (Machine worker in _cluster.Machines)
        {
            foreach (SimAgent agent in _cluster.Agents)
            {
                agent.Enter(node => node.Jobs.Queues.SetDraining(agent.Machine != worker, agent.Now));
            }

            _cluster.Run(5);
            UserEvent replay = _jobs.Send(AnyMachine, job);
            _cluster.RunUntil(() => HasFailed(replay) ? null : $"{worker} does not refuse the replay {replay.Id}");
            RequireSuccesses(job, 1);
        }
    }

    // The real signatures that follow make each node choose which ones it keeps.
    private void Forge()
    {
        List<UserEvent> forgeries = _jobs.FloodWithForgeries(AnyMachine);
        RequireNoRecords(forgeries);
        _jobs.Flood(AnyMachine);
        RequireNoRecords(forgeries);
        RequireSuccesses(_jobs.Send(AnyMachine, Signature.EventLimit), 1);
    }

    private void RequireNoRecords(List<UserEvent> forgeries)
    {
        _cluster.Run(5);
        foreach (SimAgent agent in _cluster.Agents)
        {
            bool isRecorded = forgeries.Exists(job => agent.Gate.Used.Find(job.Signature!) is not null);
            Require(isRecorded ? $"a forgery takes the room of a signature on {agent}" : null);
        }
    }

    private bool HasFailed(UserEvent job) => SignedJobs.Find(AnyMachine, job)?.Phase == JobPhase.Failed;

    private void SendJobs() => Array.ForEach(_limits, limit => _sent.Add(
        Random.Happens(0.3) ? _jobs.SendAfterForgery(AnyMachine, limit) : _jobs.Send(AnyMachine, limit)));

    private void Disturb()
    {
        if (Random.Happens(0.5))
        {
            _cluster.See("flood");
            _jobs.Flood(AnyMachine);
        }

        if (Random.Happens(0.5))
        {
            _cluster.See("restart");
            _cluster.Run(10);
            _cluster.Restart(AnyMachine.Agent!, isOrderly: Random.Happens(0.5), downSeconds: 1);
            _cluster.Run(20);
        }

        if (Random.Happens(0.5))
        {
            _cluster.See("replay");
            _replays.Add(_jobs.Send(AnyMachine, _sent[Random.Below(_sent.Count)]));
            _cluster.Run(5);
        }
    }

    private void Finish(UserEvent job, bool wasBroken)
    {
        bool hasExpired = job.Signature!.ExpiresAt < AnyMachine.Agent!.WallTime;
        if (!hasExpired && !wasBroken)
        {
            _cluster.See("ran after its wait");
            RequireSuccesses(job, 1);
            return;
        }

        RequireSuccesses(job, 0);
        string? refusal = _jobs.Retry(AnyMachine, job);
        if (hasExpired && job.Signature.Limit == _deadline)
        {
            _cluster.See("past its deadline");
            Require(refusal is null ? $"{job.Id} is retried after its deadline" : null);
            RequireSuccesses(job, 0);
            return;
        }

        _cluster.See(hasExpired ? "renewed" : "retried");
        Require(refusal);
        RequireSuccesses(job, 1);
    }

    private void RequireSuccesses(UserEvent job, int count) => _cluster.RunUntil(() => _jobs.SuccessCountOf(job) == count
        ? null
        : $"{job.Id} has succeeded {_jobs.SuccessCountOf(job)} times: {SignedJobs.Find(AnyMachine, job)?.State.Reason}");
}
