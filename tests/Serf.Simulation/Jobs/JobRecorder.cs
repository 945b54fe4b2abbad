using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.History;
using Serf.Jobs;
using Serf.Primitives;
using Serf.Simulation.Files;
using Serf.Simulation.Nodes;

namespace Serf.Simulation.Jobs;

/// <summary>
/// The simulator's own record, by which <see cref="JobChecker"/> judges: the jobs that were sent, the faults, and what
/// the nodes have reported to their hosts. It reads no state of a node. An agent is named by its <see cref="SimHost"/>.
/// </summary>
internal sealed class JobRecorder
{
    // Most have one piece, and one has two.
    private static readonly int[] _largeSizes = [9300, 9300, 10_000, 10_000, 12_000, 12_000, 20_000, 20_000, 30_000, 50_000, 270_000];

    private readonly SimWorld _world;
    private readonly JobLife?[] _agents;
    private readonly List<JobLife> _lives = [];
    private readonly List<SimJob> _jobs = [];
    private readonly Dictionary<EventId, SimJob> _byId = [];

    // By the number in their payload.
    private readonly Dictionary<int, List<SimJob>> _equalJobs = [];

    // Those numbers by the ID of a large payload's file.
    private readonly Dictionary<ByteString, int> _largePayloads = new(ByteString.Comparer);

    public JobRecorder(SimWorld world)
    {
        _world = world;
        _agents = new JobLife[world.Options.NodeCount];
        Links = new JobLinks(world, _agents);
        Disks = new JobDisks(world, _agents, Links);
        world.FoundDead += (judge, name) =>
        {
            if (Agents.FirstOrDefault(agent => agent.Host.Name == name) is { } judged)
            {
                Links.NoteVerdict(judge.Slot, judged.Slot);
            }
        };
        Repeat(JobLinks.Interval, Links.Look);
        Repeat(TimeSpan.FromSeconds(1), Disks.Look);
    }

    /// <summary>A node has reported success for a job, for the first time.</summary>
    public event Action<SimJob>? Accepted;

    public event Action<SimJob, EventRejection>? Refused;

    public JobLinks Links { get; }

    public JobDisks Disks { get; }

    public IReadOnlyList<SimJob> Jobs => _jobs;

    /// <summary>Those that run.</summary>
    public IEnumerable<JobLife> Agents => _agents.OfType<JobLife>();

    /// <summary>All that have ever run.</summary>
    public IReadOnlyList<JobLife> Lives => _lives;

    public JobLife Of(SimHost host) => _lives.FindLast(life => life.Host == host)!;

    public void NoteStart(SimHost host, bool hasStore)
    {
        _lives.Add(_agents[host.Slot] = new JobLife(host, hasStore, _world.Now));
        Links.Look();
    }

    public void NoteHandlers(SimHost host, bool isWorker) =>
        Of(host).WorkerSince = isWorker ? Instant.Min(Of(host).WorkerSince, _world.Now) : Instant.Never;

    /// <summary>Call this when the host is paused.</summary>
    public void NoteFreeze(SimHost host, Instant until)
    {
        Of(host).FrozenUntil = until;
        _world.Report.Excuses.Count(JobExcuses.Freezes);
        Links.Look();
    }

    public void NoteSignal(SimHost host) => Of(host).IsEnding = true;

    public void NoteEnd(SimHost host, bool isKilled)
    {
        JobLife life = Of(host);
        (life.EndedAt, life.IsKilled, _agents[host.Slot]) = (_world.Now, isKilled, null);
        _world.Report.Excuses.Count(JobExcuses.Ends);
        if (isKilled)
        {
            _world.Report.Excuses.Count(JobExcuses.Kills);
        }
        else
        {
            Disks.NoteStop(life);
        }
    }

    /// <summary>Makes a node send a job.</summary>
    /// <param name="twin">A job of another node, whose name and payload this one gets too.</param>
    /// <param name="accepted">Runs after the node has reported success.</param>
    public SimJob Send(
        SimHost host, bool coalesce, TimeSpan delay, SimJob? twin = null, Action<SimJob, EventId>? accepted = null)
    {
        SimJob job = Add(host, twin, delay);
        host.Enter(() => host.Agent!.Api.Publish(new(job.WireName, job.Payload, coalesce), NoteResult));
        return job;

        void NoteResult(EventReceipt receipt, EventRejection? rejection)
        {
            if (rejection is null)
            {
                NoteAccepted(host, job, receipt.Id);
                _world.Schedule(TimeSpan.Zero, () => accepted?.Invoke(job, receipt.Id));
            }
            else
            {
                NoteRefused(job, rejection);
            }
        }
    }

    /// <summary>Records a job that a node is about to send.</summary>
    /// <param name="twin">A job whose name and payload this one gets too.</param>
    public SimJob Add(SimHost host, SimJob? twin, TimeSpan delay)
    {
        int payload = twin?.Number ?? _jobs.Count;
        bool isLarge = _world.Options.Jobs is { LargeJobInterval: > 0 and int interval } && payload % interval == 0;
        int size = isLarge ? _largeSizes[payload % _largeSizes.Length] : 0;
        SimJob job = new(_jobs.Count, payload, Of(host), _world.Now) { Delay = delay, Size = size };
        if (isLarge)
        {
            _largePayloads[PayloadFile.FilesOf(job.Payload, SentFiles.Hash).Id] = payload;
        }

        _jobs.Add(job);
        _equalJobs[payload] = [.. _equalJobs.GetValueOrDefault(payload, []), job];
        _world.Report.Excuses.Count(JobExcuses.Jobs);
        return job;
    }

    /// <summary>A node has reported success to the job's client. From now on the job must run.</summary>
    public void NoteAccepted(SimHost host, SimJob job, EventId id)
    {
        SimJob owner = _byId.GetValueOrDefault(id, job);
        host.Require(owner == job ? null : $"{job} has got the ID of {owner}");
        NoteId(job, id);
        if (job.AcceptedAt == Instant.Never)
        {
            job.AcceptedAt = _world.Now;
            Accepted?.Invoke(job);
        }
    }

    public void NoteRefused(SimJob job, EventRejection rejection) => Refused?.Invoke(job, rejection);

    /// <returns>Null unless a node has delivered, confirmed or run a job with this ID.</returns>
    public SimJob? Find(EventId id) => _byId.GetValueOrDefault(id);

    /// <param name="userEvent">Its name is <see cref="SimJob.Name"/>.</param>
    public SimJob Find(UserEvent userEvent)
    {
        if (Find(userEvent.Id) is { } known)
        {
            return known;
        }

        // A state exchange omits the sender. An early event changes its time, but keeps its hash if it has a store.
        List<SimJob> equal = _equalJobs[userEvent.Files is { } files
            ? _largePayloads[files.Id]
            : int.Parse(userEvent.Payload, CultureInfo.InvariantCulture)];
        SimJob job = equal.Find(one => one.Key?.IsIn(userEvent) == true && one.Delay == userEvent.Delay)
            ?? equal.Find(one => one.Sender.Host.Name == userEvent.Sender)
            ?? equal.Find(one => one.Ids.Any(id => id.Hash == userEvent.Id.Hash))
            ?? equal[^1];
        NoteId(job, userEvent.Id);
        return job;
    }

    /// <summary>A node delivers the event of a job.</summary>
    public void NoteEvent(SimHost host, UserEvent userEvent)
    {
        SimJob job = Find(userEvent);
        host.Require(job.Key?.NoteEvent(job, userEvent));
        if (_agents[host.Slot] is { KeepsJobs: true } agent)
        {
            job.Arrivals.Add(new JobNews(agent, _world.Now));
        }
    }

    /// <inheritdoc cref="ISerfEffects.JobEnded"/>
    public void NoteJobEnded(SimHost host, HistoryEntry done)
    {
        // An early event's completion can arrive under the new time before the event does.
        SimJob job = Find(done.Id) ?? _jobs.Find(one => one.Ids.Any(id => id.Hash == done.Id.Hash))!;
        bool isSuccess = done.Detail == "ok";
        NoteId(job, done.Id);
        if (isSuccess || !job.WasRetried)
        {
            job.Ends.Add((new JobNews(Of(host), _world.Now), isSuccess));
        }
    }

    /// <summary>An operator has retried a failed job.</summary>
    public void NoteRetry(EventId id)
    {
        SimJob job = _byId[id];
        job.WasRetried = true;
        job.Turns.FindAll(static turn => turn.HasFailed).ForEach(static turn => turn.IsDone = false);
        job.Ends.RemoveAll(static end => !end.IsSuccess);
    }

    private void NoteId(SimJob job, EventId id)
    {
        job.Ids.Add(id);
        _byId[id] = job;
    }

    private void Repeat(TimeSpan interval, Action look) => _world.Schedule(interval, () =>
    {
        look();
        Repeat(interval, look);
    });
}
