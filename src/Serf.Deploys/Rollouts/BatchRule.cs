using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Primitives;

namespace Serf.Deploys.Rollouts;

/// <summary>
/// Decides who may go next in a rollout. For deploys, kept events and their rollbacks it has one rule: <b>a version
/// that fails costs one batch of serving servers</b>, plus the failures that the user allows.
/// </summary>
/// <remarks>
/// <para>
/// A server that fails may be broken, or the version may fail everywhere, as while a database is down. A rollout must
/// go on in the first case and stop in the second, and the failure itself does not tell which it is. So the rule does
/// not ask why a server has failed. It asks what the next batch could cost.
/// </para>
/// <para>
/// <b>Safety.</b> A server is <i>taken</i> if it may have served before a batch of this version, and no longer does.
/// That includes one which has crashed in its batch. A serving server goes only while fewer than a batch are taken.
/// The count comes from what the cluster has recorded, not from this client's memory, so a repeat of the command, by
/// anybody, begins with the servers that the last try has taken. They stop counting when the version passes somewhere
/// <i>after</i> their failure: then it works, and they are broken. An earlier success proves nothing, because an
/// outage may have begun since. So without a new success, no number of repeats takes more than a batch, with the one
/// exception below for servers that stay down.
/// </para>
/// <para>
/// <b>Progress.</b> A batch costs nothing on a server that is out of service already, so such a server may always go,
/// and goes first. That is also how a stopped rollback resumes after the outage: a taken server passes, and frees the
/// others. A failure that has cost nothing is <i>free</i>. By itself it never stops a rollback, and after
/// <see cref="Patience"/> the others go on while that server is still at work. A deploy must also reach its
/// <c>-expect</c>, so it goes on like that only if it could do without all such servers. A rollback also keeps its
/// version without them, and only its exit code waits for their results.
/// </para>
/// <para>
/// <b>A stale survey.</b> A server may be back in service before its batch starts. So a batch that is counted as free
/// says so, and such a server refuses it. It then gets another, as a serving server.
/// </para>
/// <para>
/// <b>A server that stays down</b> cannot pass, so it would stop every repeat. Every release has gone on without it,
/// and CI jobs that retry rely on that. So a repeat only warns of <see cref="TakenAndAbsent"/>. The planner
/// refuses it only as released: if the user has typed <c>-batch</c>, and more than a batch of them are down.
/// </para>
/// <para>
/// <b>The last server.</b> A server that is at work may only be slow. So until its verdict or timeout, the rollout
/// leaves one other serving. Otherwise each rollback on two servers whose install outlasts the patience would take the
/// site down. For the batch of another name, a rollback waits no longer than its patience.
/// </para>
/// <para>
/// <b>A pause that was cut short.</b> The check after a pause ends with its client. So a repeat, of a rollback too,
/// begins with the servers of the last batch. They run only the check, the pause follows, and their failure counts.
/// </para>
/// <para>
/// <b>An older command.</b> A server refuses its batch while one still runs there, and is then <i>blocked</i>. If
/// others can go meanwhile, it is <i>postponed</i> after the patience, and goes last.
/// </para>
/// <para>
/// <b>Doubt.</b> A record shows only the last run. A server that was broken before, and has then failed this version
/// too, looks like one that the version has taken. Safety wins: the rollout stops, and names the <c>-expect</c> with
/// which the user, who knows more, lets it go on. The rule cannot see a version that dies after its last check, and it
/// forgets a server that an operator has removed between two tries.
/// </para>
/// <para>
/// <b>Stops.</b> So a rollout stops for one of three reasons: this try has had more failures than allowed, timed-out
/// servers fill the batch, or all tries together have taken a batch. <see cref="OutageRule"/> adds a fourth for an
/// automatic rollback. <see cref="ServiceReview"/> reads from the cluster's records who serves, and
/// <see cref="ServerRank"/> is the order.
/// </para>
/// </remarks>
/// <param name="outage">Null unless the rollout is an automatic rollback.</param>
internal sealed class BatchRule(RolloutOptions options, ServerTable servers, OutageRule? outage)
{
    /// <summary>With the time to the next look, a server that costs nothing delays others by 15 s at most.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(11.5);

    /// <summary>The servers in one batch.</summary>
    public int Size { get; set; }

    /// <summary>What <c>-failures</c> or <c>-expect</c> allows.</summary>
    public int FailureCountMax { get; set; }

    /// <summary>The live servers that <c>-expect</c> can do without, whatever <c>-failures</c> says.</summary>
    public int SpareCount { get; set; }

    /// <summary>A server without a verdict counts until it has succeeded.</summary>
    public int FailureCount => servers.Where(CountsAsFailure).Count;

    public bool HasTooManyFailures => FailureCount > FailureCountMax;

    /// <summary>The rollout can reach its goal even if no server that is out of service comes back.</summary>
    public bool CanSpare
    {
        get
        {
            if (options.IsRollback)
            {
                return true;
            }

            static bool IsDelayed(ServerProgress one) =>
                one.Stage == ServerStage.Blocked || one is { HasPlace: true, IsPostponed: true } || one.InstallsOther;

            int count = servers.Where(one => CountsAsFailure(one) || IsDelayed(one)).Count;
            return options.Keeps && FailureCountMax > 0 && count <= FailureCountMax;
        }
    }

    /// <summary>The live servers whose batch has timed out, and may still run. They keep their places.</summary>
    public List<ServerProgress> Overdue
    {
        get
        {
            bool canSpare = CanSpare;
            return servers.Where(one => one is { IsAlive: true, IsPending: false } && !(canSpare && IsFree(one))
                && one.Report?.State is RunState.Waiting or RunState.Taken or RunState.Silent);
        }
    }

    /// <summary>The servers that an earlier try has taken, and that get no batch now, as after a crash.</summary>
    public List<ServerProgress> TakenAndAbsent => Taken().FindAll(static one => !one.TakesPart);

    public static bool IsOutOfService(Service service) => service is Service.OutOfService or Service.Taken;

    public static bool CostsServer(Service service) => service is Service.Serving or Service.Empty or Service.Silent;

    public static bool Serves(ServerProgress server) =>
        server is { IsAlive: true, InstallsOther: false, Service: Service.Serving or Service.HasVersion };

    /// <summary>This rollout has taken nothing from the server, whatever its result.</summary>
    public static bool IsFree(ServerProgress server)
    {
        // It has had no batch: it has gone down before that, or could not fetch the files.
        if (server.Batch is not { } batch)
        {
            return true;
        }

        // It was out of service, or has only run its check.
        if (!CostsServer(batch.Before))
        {
            return true;
        }

        // It had died already, and nobody knew.
        if (batch.Before == Service.Silent && server.Report is null or { State: RunState.Down })
        {
            return true;
        }

        return HasStartedNothing(server);
    }

    /// <summary>No program has started for its batch, as with a full disk or a wrong clock.</summary>
    public static bool HasStartedNothing(ServerProgress server) =>
        server.Report is { State: RunState.NotRun } or { HasDiskError: true }
        || (server.Report?.LastResults is [_, ..] results && results.TrueForAll(static one => one.Kind.IsRefusal));

    /// <summary>No server is left but those that the rollout has gone on without.</summary>
    public bool AwaitsOnlySick(Instant now) =>
        servers.Rest.Count == 0 && servers.All.TrueForAll(one => !one.IsPending || MayGoOnWithout(one, now));

    public BatchDecision Decide(Instant now)
    {
        List<ServerProgress> rest = servers.Rest;
        List<ServerProgress> pending = servers.Where(static one => one.IsPending);
        bool canSpare = CanSpare;

        // A batch ends with its verdicts, and the exit code needs all of them.
        if (pending.FindAll(one => rest.Count == 0 || !canSpare || !MayGoOnWithout(one, now)) is [_, ..] awaited)
        {
            return new(NextAction.AwaitVerdicts, awaited);
        }

        if (rest.Count == 0)
        {
            return new(NextAction.Finish, []);
        }

        if (HasTooManyFailures)
        {
            return new(NextAction.StopForFailures, servers.Where(CountsAsFailure));
        }

        List<ServerProgress> overdue = Overdue;
        if (overdue.Count >= Size)
        {
            return new(NextAction.StopForFullBatch, overdue);
        }

        if (servers.At(ServerStage.Blocked) is [_, ..] blocked)
        {
            bool isBrief = canSpare && GainsByPassing(blocked, rest);
            return new(isBrief ? NextAction.AwaitOlderCommandBriefly : NextAction.AwaitOlderCommand, blocked);
        }

        // Servers that install something else take places too. If they go now, they need no second one. But they may be
        // back before their batch, so they do not go beside servers outside a trial.
        List<ServerProgress> busy = servers.Where(one => TakesPlace(one, canSpare, now) && !overdue.Contains(one));
        int firstCount = busy.Count(static one => one is { HasPlace: true, InstallsOther: true });
        int outsideCount = busy.Count(static one => !one.TakesPart);
        int room = Size - overdue.Count;
        room = Math.Min(room - outsideCount, Math.Max(room - (busy.Count - firstCount), firstCount));
        if (room <= 0)
        {
            return new(NextAction.AwaitOthers, busy);
        }

        List<ServerProgress> taken = Taken().FindAll(static one => one.TakesPart);
        List<ServerProgress> returning = servers.Where(one => MayComeBack(one, canSpare, now));

        // A lower -failures limits only this try. For the earlier ones, -expect still speaks.
        int sparedCount = Math.Clamp(SpareCount - FailureCountMax, 0, taken.Count(IsFree));
        int takeCountMax = Size + FailureCountMax + sparedCount - taken.Count;
        if (Choose(rest, takeCountMax, leavesOne: returning.Count > 0) is [_, ..] chosen)
        {
            BatchDecision send = new(NextAction.Send, chosen, room);
            return outage?.Limit(send) ?? send;
        }

        // Only serving servers remain, and none may go. A success that is still to come would change that.
        if (pending.Count > 0)
        {
            return new(NextAction.AwaitVerdicts, pending) { SparesLastServer = takeCountMax > 0 };
        }

        return takeCountMax > 0 ? new(NextAction.AwaitOthers, returning) : new(NextAction.StopForTaken, taken);
    }

    /// <returns>The Lamport time at which this version has taken the server; null if it has not.</returns>
    private static ulong? TakenAt(ServerProgress server)
    {
        if (server.HasSucceeded)
        {
            return null;
        }

        // By an earlier try.
        if ((server.Batch?.Before ?? server.Service) == Service.Taken)
        {
            return server.TakenAt;
        }

        if (IsFree(server))
        {
            return null;
        }

        // Servers are also removed for other reasons, so a success at any time clears the version.
        return server.Stage == ServerStage.Gone ? 0 : server.Batch!.Id.Time;
    }

    // Those that this version has taken since it last passed anywhere.
    private List<ServerProgress> Taken()
    {
        ulong passedAt = servers.All.Max(static one => one.PassedAt);
        return servers.Where(one => TakenAt(one) >= passedAt);
    }

    /// <param name="takeCountMax">How many more servers the version may take.</param>
    /// <param name="leavesOne">One server must go on serving.</param>
    private List<ServerProgress> Choose(List<ServerProgress> rest, int takeCountMax, bool leavesOne)
    {
        List<ServerProgress> chosen = [];
        int servingCount = servers.Where(Serves).Count;
        foreach (ServerProgress server in rest)
        {
            // It would hold up the batch again.
            if (server.IsPostponed && chosen is [{ IsPostponed: false }, ..])
            {
                continue;
            }

            if (options.Keeps && CostsServer(server.Service))
            {
                if (takeCountMax <= 0 || (leavesOne && servingCount == 1 && Serves(server)))
                {
                    continue;
                }

                takeCountMax--;
                servingCount -= Serves(server) ? 1 : 0;
            }

            chosen.Add(server);
        }

        return chosen;
    }

    private bool CountsAsFailure(ServerProgress server)
    {
        if (!server.IsUnsuccessful || server.Stage == ServerStage.Unmatched)
        {
            return false;
        }

        if (options.PassesSick && IsFree(server))
        {
            return false;
        }

        // A member that was already down counts only if its handler fails.
        return !server.WasDown || server.Report!.State is not (RunState.Down or RunState.Unknown);
    }

    private bool MayGoOnWithout(ServerProgress pending, Instant now)
    {
        // It has served until this batch, or has served again since.
        if (pending.Batch is not { } batch || !IsOutOfService(batch.Before) || pending.Check?.Earlier is not null)
        {
            return false;
        }

        // The client cannot follow other servers while its own agent restarts.
        if (pending.Name == options.EntryNode && options.Health is { AwaitsReturn: true })
        {
            return false;
        }

        return now >= batch.At + Patience;
    }

    // Whether it is of any use to stop waiting for an older command.
    private bool GainsByPassing(List<ServerProgress> blocked, List<ServerProgress> rest)
    {
        // The command is of another name, and the server still has its version of this one.
        if (options.IsRollback && !blocked.Exists(static one => IsOutOfService(one.Service)))
        {
            return true;
        }

        List<ServerProgress> others =
            rest.FindAll(static one => one is { Stage: ServerStage.Waiting, IsPostponed: false });
        if (others.Count > 0)
        {
            return Choose(others, takeCountMax: 1, leavesOne: true).Count > 0;
        }

        // All others are done. A deploy has succeeded by then, but a rollback must still undo that command.
        return !options.IsRollback;
    }

    private bool TakesPlace(ServerProgress server, bool canSpare, Instant now)
    {
        if (server.BusySince is not { } since || options.IsRollback)
        {
            return false;
        }

        return !(canSpare && server.InstallsOther && now >= since + Patience);
    }

    // It is out of service for now, and the rollout is going on without it.
    private bool MayComeBack(ServerProgress server, bool canSpare, Instant now)
    {
        if (server.IsPending || (server is { HasPlace: true, IsPostponed: true } && IsOutOfService(server.Service)))
        {
            return true;
        }

        // A batch of all servers is meant to take them all.
        if (!server.InstallsOther || Size >= servers.Where(NeedsPlace).Count)
        {
            return false;
        }

        return options.IsRollback ? now < server.BusySince + Patience : !TakesPlace(server, canSpare, now);

        // A deploy also gives places to servers that get no batch, such as those that -node leaves out.
        bool NeedsPlace(ServerProgress one) => one.TakesPart || (one.InstallsOther && !options.IsRollback);
    }
}
