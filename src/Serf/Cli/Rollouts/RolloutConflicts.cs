using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Rollouts;

/// <summary>
/// Decides whether a rollout may go on beside what others have sent (<c>docs/protocol/run.md#rollouts</c>). It yields
/// to anything newer for its nodes, and fails if something older has run on one of them after it or at the same time.
/// </summary>
internal sealed class RolloutConflicts(NewerEvents history)
{
    // A node that does not know a command of this age has forgotten it. Before that, it may be on its way.
    private const long ArrivalMilliseconds = 5000;
    private const int PollMilliseconds = 200;

    // The last result of this rollout on each node.
    private readonly Dictionary<string, EventReport> _runs = [];
    private string? _disorder;
    private bool _hasReadEarlier;

    // A resumed rollout has compared its nodes with the events up to this Lamport time.
    private ulong _resumedAt = ulong.MaxValue;

    /// <summary>See <see cref="RolloutMark"/>.</summary>
    public EventId Rollout { get; private set; } = new(0, (ulong)Random.Shared.Next(1, RolloutMark.NumberMax + 1));

    private string Kind => history.IsCommand ? "rollout" : "'" + history.Name + "' event";

    /// <inheritdoc cref="IBatchSender.Resume"/>
    public void Resume(ulong number, ulong time)
    {
        (Rollout, _resumedAt) = (new(0, number), time);
        history.WatchAfter(time);
    }

    /// <inheritdoc cref="NewerEvents.RecordOwn"/>
    public void RecordOwn(string id)
    {
        Rollout = EventId.TryParse(id, out EventId own) ? RolloutMark.Resolve(Rollout, own.Time) : Rollout;
        history.RecordOwn(id);
    }

    // A batch is not coalesced, so the node does not count a wrong order as a failure.
    public void RecordRun(string node, EventReport report)
    {
        _disorder ??= report.OutOfOrderWith is { } other
            ? $"{node} ran it out of order with another {Kind} ({other})"
            : null;
        if (report.Results is [.., { EndedAt: > 0 }])
        {
            _runs[node] = report;
        }
    }

    /// <summary>Commands have no queue on a node, so a batch waits for an older rollout's command.</summary>
    /// <param name="announce">Tells that rollout of this one, through these nodes.</param>
    /// <exception cref="CommandException">The command still runs after the timeout.</exception>
    public void AwaitOlder(
        CliContext context, RpcClient client, List<RpcMember> batch, TimeSpan timeout, Action<List<RpcMember>> announce)
    {
        if (!_hasReadEarlier)
        {
            _hasReadEarlier = true;
            history.ReadEarlier(client);
        }

        long end = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
        EventId awaited = default;
        while (history.TryUpdate(client) && FindBusy(client, batch, out List<RpcMember> busy) is { } other)
        {
            string names = VisibleText.Of(NameList.Of(busy.ConvertAll(static member => member.Name)));
            string what = $"an older rollout's command on {names}; to end it: serf run -stop={other.Id}";
            if (Environment.TickCount64 > end)
            {
                throw new CommandException("Error: timed out waiting for " + what);
            }

            if (other.Id != awaited)
            {
                awaited = other.Id;
                announce(busy);
                context.Error.Write("Waiting for " + what + "\n");
            }

            Thread.Sleep(PollMilliseconds);
        }
    }

    /// <inheritdoc cref="IBatchSender.FindConflict"/>
    public string? Find(RpcClient client, HashSet<string> nodes)
    {
        if (!history.TryUpdate(client))
        {
            return "cannot tell whether a newer " + Kind + " was sent";
        }

        foreach (HistoryEntry other in history.Others.ToArray())
        {
            (bool overlaps, bool isOpen, bool isNewer) = (false, false, IsNewer(other));
            client.ReadReports(new FollowRunsRequest { Id = other.Id.ToString() }, (node, report) =>
            {
                bool matters = nodes.Contains(node) && MayRun(report);
                overlaps |= matters && (isNewer || RunsLate(other, node, report));
                isOpen |= matters && IsOpen(other, report);
            });
            if (overlaps && (isNewer || _disorder is null))
            {
                string sender = other.SenderName.Length > 0 ? " from " + other.SenderName : "";
                return $"stopped by a {(isNewer ? "newer" : "delayed")} {Kind}{sender} ({other.Id})";
            }

            if (!isOpen)
            {
                history.Others.RemoveAll(one => one.Id == other.Id);
            }
        }

        return _disorder;
    }

    // An event that its signature does not allow changes nothing.
    private static bool MayRun(EventReport report) => report.IsCounted
        && !(report.Results.Count > 0 && report.LastResults.TrueForAll(static result => result.Kind.IsRefusal));

    private bool IsNewer(HistoryEntry other) => (other.Id.Time > _resumedAt && other.Rollout != Rollout)
        || (Rollout.Time > 0 && EventId.Compare(other.Rollout == default ? other.Id : other.Rollout, Rollout) > 0);

    private bool IsOpen(HistoryEntry other, EventReport report) => report.State == RunState.Waiting
        || (report.State == RunState.Unknown && (!history.IsCommand
            || Math.Abs(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - other.At) < ArrivalMilliseconds));

    private bool RunsLate(HistoryEntry other, string node, EventReport report)
    {
        if (other.Rollout == default)
        {
            return report.OutOfOrderWith is not null || IsOpen(other, report);
        }

        // Both times are from the node's clock. Handlers take turns, and commands do not.
        return _runs.GetValueOrDefault(node)?.Results[^1] is { } own
            && (IsOpen(other, report) || (report.Results is [.., { } last]
                && last.EndedAt > own.EndedAt - (history.IsCommand ? (long)own.Duration.TotalMilliseconds : 0)));
    }

    private HistoryEntry? FindBusy(RpcClient client, List<RpcMember> batch, out List<RpcMember> busy)
    {
        HashSet<string> open = [];
        foreach (HistoryEntry other in history.Others.FindAll(one => !IsNewer(one)))
        {
            open.Clear();
            client.ReadReports(
                new FollowRunsRequest { Id = other.Id.ToString() },
                (node, report) => _ = IsOpen(other, report) ? open.Add(node) : open.Remove(node));
            busy = batch.FindAll(member => open.Contains(member.Name.ToString()));
            if (busy.Count > 0)
            {
                return other;
            }

            // It has ended before this rollout has run anywhere.
            history.Others.RemoveAll(one => one.Id == other.Id && open.Count + _runs.Count == 0);
        }

        busy = [];
        return null;
    }
}
