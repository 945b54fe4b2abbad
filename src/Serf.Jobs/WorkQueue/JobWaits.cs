using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Tells an operator what the jobs of one queue wait for at one moment. It needs only the table and the hellos, so
/// every node can tell. <see cref="JobObstacles"/> has the reasons that no waiting ends.
/// </summary>
internal sealed class JobWaits
{
    // Until then, a worker with a job is merely busy.
    private static readonly TimeSpan _longJobTime = TimeSpan.FromSeconds(30);

    private readonly QueuePeers _peers;
    private readonly UnsignedJobs _unsigned;
    private readonly Instant _now;
    private readonly List<Taker> _takers = [];

    public JobWaits(
        JobQueue queue, List<WorkerSummary> workers, QueuePeers peers, UnsignedJobs unsigned, long wallTime,
        Instant now)
    {
        _peers = peers;
        _unsigned = unsigned;
        _now = now;
        foreach (WorkerSummary worker in workers)
        {
            if (peers.Find(EventOrigin.HashOf(worker.Node.Span)) is { } peer)
            {
                TimeSpan busyTime = BusyTimeOf(peer, queue, wallTime);
                _takers.Add(new Taker(peer, worker, DelayOf(worker, busyTime), busyTime));
            }
        }
    }

    /// <summary>Why a worker takes no job now. Of several, the user learns the one with the highest value.</summary>
    private enum Delay
    {
        None,
        LongJob,
        Pause,
        Unanswered,
        Restart,
        SilentClient,
    }

    /// <summary>Drops the failure of a restarting handler, which ends the text, in parentheses.</summary>
    public static string WithoutFailure(string waitsFor) => waitsFor.Split(" (")[0];

    /// <returns>The words after "waits for"; empty if it has no worker, or needs only a free one.</returns>
    public string OfWaiting(Job job)
    {
        List<Taker> takers = TakersOf(job);
        if (takers.Count == 0)
        {
            return "";
        }

        TimeSpan rest = job.State.DelaySeconds > 0 ? job.AskAt - _now : TimeSpan.Zero;
        bool isDelayed = rest > TimeSpan.Zero;
        string retry = isDelayed ? $"its retry in {TextOf(rest)}" : "";
        if (takers.Exists(static taker => taker.Delay == Delay.None))
        {
            if (!isDelayed && job.HasLargePayload && _peers.Find(job.Sender) is not { IsAlive: true })
            {
                return "a copy of its payload, because its sender is down";
            }

            return job.State.AwaitsRetry && !isDelayed ? "a free worker for its retry" : retry;
        }

        Delay worst = takers.Max(static taker => taker.Delay);
        string workers = Describe(takers.FindAll(taker => taker.Delay == worst));
        if (!isDelayed)
        {
            return workers;
        }

        // Only a job that stays although it is due shows that a busy worker has no free slot.
        return worst == Delay.LongJob ? retry : $"{retry}, and for {workers}";
    }

    /// <returns>The words after "waits for"; empty unless the job's handler has never answered.</returns>
    public string OfRunning(Job job)
    {
        Taker? holder = _takers.Find(taker => taker.Peer.Hash == job.State.Node);
        return holder is { Delay: Delay.Unanswered } ? Describe([holder]) : "";
    }

    // Since the start of its latest job, because one long job says nothing about the other slots.
    private static TimeSpan BusyTimeOf(QueuePeer peer, JobQueue queue, long wallTime)
    {
        long? begunAt = queue.Running.Where(job => job.State.Node == peer.Hash).Max(static job => (long?)job.State.At);
        return TimeSpan.FromMilliseconds(Math.Clamp(wallTime - (begunAt ?? wallTime), 0, int.MaxValue));
    }

    private static Delay DelayOf(WorkerSummary worker, TimeSpan busyTime) => worker switch
    {
        { IsSilent: true } => Delay.SilentClient,
        { Trouble: HandlerTrouble.Restarting } => Delay.Restart,
        { Trouble: HandlerTrouble.Unanswered } => Delay.Unanswered,
        _ when busyTime >= _longJobTime => Delay.LongJob,
        { IsBackingOff: true } => Delay.Pause,
        _ => Delay.None,
    };

    /// <param name="takers">They have the same delay.</param>
    private static string Describe(List<Taker> takers)
    {
        Taker first = takers[0];
        string names = NameList.Of(takers.ConvertAll(static taker => taker.Worker.Node), countMax: 1);
        return first.Delay switch
        {
            Delay.SilentClient => $"the application on {names}, which does not answer",
            Delay.Restart => $"the restart of the handler on {names} ({first.Worker.Failure})",
            Delay.Unanswered => $"the first answer of the handler on {names}, which may hang or not flush its output",
            Delay.Pause => $"the end of a pause on {names}, after several failures in a row",
            _ => $"the handler on {names}, which has not finished its job in "
                + TextOf(takers.Min(static taker => taker.BusyTime)),
        };
    }

    private static string TextOf(TimeSpan time) =>
        GoDuration.ToText(TimeSpan.FromSeconds(Math.Max(Math.Round(time.TotalSeconds), 1)));

    // The workers that would take the job when they are free.
    private List<Taker> TakersOf(Job job)
    {
        List<Taker> takers = _takers.FindAll(taker => MayTake(taker, job));
        if (takers.Count == 0 || job.State.FailedOn.Length == 0)
        {
            return takers;
        }

        // The others leave the job to these, even while they are idle themselves, but not to one that restarts.
        int best = takers.Where(static taker => taker.Delay != Delay.Restart).Select(RankOf)
            .DefaultIfEmpty(int.MaxValue).Min();
        return takers.FindAll(taker => RankOf(taker) <= best);

        int RankOf(Taker taker) => JobAttempts.RankOf(job, taker.Peer.Hash, taker.Worker.IsBackingOff);
    }

    private bool MayTake(Taker taker, Job job)
    {
        if (taker.Worker.IsDraining || _unsigned.IsKeptFrom(taker.Peer, job))
        {
            return false;
        }

        return job.Selects(taker.Peer.Member);
    }

    private sealed record Taker(QueuePeer Peer, WorkerSummary Worker, Delay Delay, TimeSpan BusyTime);
}
