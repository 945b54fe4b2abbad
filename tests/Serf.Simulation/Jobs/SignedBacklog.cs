using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Simulation.Agents;
using static Serf.Simulation.Agents.Scenarios;

namespace Serf.Simulation.Jobs;

/// <summary>
/// Backlogs of signed events and jobs fill a small store, which takes far more of them than a node has recent signatures.
/// Each runs once, and no replay does.
/// </summary>
internal sealed class SignedBacklog : AgentObserver
{
    private const int StoreSize = 128 * 1024;
    private const int EventCount = 250;

    private readonly SimCluster _cluster;
    private readonly SignedJobs _jobs;
    private readonly Machine _sender;
    private readonly Machine _worker;
    private bool _hangs;

    public SignedBacklog(SimCluster cluster)
    {
        _cluster = cluster;
        _jobs = new(cluster);
        cluster.Observers.AddRange([_jobs, new SignatureChecker(), this]);
        _sender = AddMachine();
        _worker = AddMachine("user:item=item");
    }

    public override void OnRunStarted(SimRun run) => run.Duration = _hangs ? TimeSpan.FromHours(1) : TimeSpan.Zero;

    public void Play()
    {
        _cluster.Form(2);
        _cluster.Run(5);
        LagBehindEvents();
        FillQueue();
    }

    private Machine AddMachine(params string[] handlers)
    {
        Machine machine = _jobs.AddMachine(handlers);
        machine.StoreSize = StoreSize;
        return machine;
    }

    private void LagBehindEvents()
    {
        _hangs = true;
        List<UserEvent> events = [.. Enumerable.Range(0, EventCount)
            .Select(_ => _jobs.Send(_sender, _jobs.Sign(_sender, ByteString.FromText("item"), Signature.EventLimit)))];
        _jobs.Send(_sender, events[1]);
        _cluster.Run(5);
        _worker.Agent!.Kill(isPowerLost: true);
        _hangs = false;
        _cluster.Start(_worker);
        RequireOneSuccessEach(events);
    }

    private void FillQueue()
    {
        bool missesJobs = _cluster.Random.Happens(0.5);
        if (missesJobs)
        {
            _worker.Agent!.Kill(isPowerLost: false);
        }

        _sender.Agent!.Enter(node => Require(node.Jobs.Queues.Create(SignedJobs.Queue, _sender.Agent.Now)));
        _cluster.Run(20);
        List<UserEvent> jobs = SendUntilRefused();
        if (missesJobs)
        {
            _cluster.Start(_worker);
        }

        Machine taker = _cluster.Random.Happens(0.3) ? AddMachine() : _worker;
        if (taker != _worker)
        {
            _cluster.Start(taker);
        }

        // Six of these push the jobs' events out of the store.
        _cluster.Run(30);
        for (int count = _cluster.Random.Below(8); count > 0; count--)
        {
            _jobs.Flood(_sender);
        }

        _cluster.Run(5);
        taker.Handlers.Add(SignedJobs.Handler);
        _cluster.Restart(taker.Agent!, isOrderly: _cluster.Random.Happens(0.5), downSeconds: 1);
        RequireOneSuccessEach(jobs);
        _jobs.Send(_sender, jobs[_cluster.Random.Below(jobs.Count)]);
        RequireOneSuccessEach(jobs);
    }

    private List<UserEvent> SendUntilRefused()
    {
        List<UserEvent> jobs = [];
        string? refusal = null;
        while (refusal is null)
        {
            UserEvent job = _jobs.Sign(_sender, SignedJobs.Queue, Signature.EventLimit);
            _sender.Agent!.Send(job.WireName, job.Payload!, coalesce: false, (_, error) =>
            {
                refusal ??= error;
                if (error is null)
                {
                    jobs.Add(job);
                }
            });
            _cluster.Run(0.02);
        }

        Require(refusal.StartsWith("no room", StringComparison.Ordinal) ? null : refusal);
        return jobs;
    }

    private void RequireOneSuccessEach(List<UserEvent> sent)
    {
        _cluster.Run(120);
        int wrongCount = sent.Count(one => _jobs.SuccessCountOf(one) != 1);
        Require(wrongCount == 0 ? null : $"{wrongCount} of {sent.Count} of {sent[0].Name} have not succeeded once");
    }
}
