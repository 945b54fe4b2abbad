using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Once;

/// <summary>
/// Follows the commands that calls of this node have won, and tells the voters and the members' histories
/// about them (<c>docs/protocol/once.md#runs</c>).
/// </summary>
/// <param name="isCalling">Tells whether a call with this number is in progress on this node.</param>
internal sealed class OnceRunTracker(
    NodeContext node, IMemberView members, VoteStore? store, OncePeers peers, Func<ulong, bool> isCalling)
    : NodePart(node)
{
    /// <summary>In a larger cluster, only the voters and the caller record a run.</summary>
    private const int HistoryMemberCountMax = 64;

    /// <summary>
    /// Answers that wait for the disk. Further requests are dropped, and their senders retry.
    /// </summary>
    public const int ResponseCountMax = 4096;

    // A note is sent this often, because nobody confirms it.
    private const int SendCount = 3;

    /// <summary>The vote of a running command must not expire, and a lost client must be noticed.</summary>
    public static readonly TimeSpan RenewInterval = TimeSpan.FromSeconds(30);

    // Clients whose commands have outlived an earlier agent report them within this time.
    private static readonly TimeSpan _reconnectTime = TimeSpan.FromSeconds(2);

    private readonly List<Run> _running = [];
    private readonly List<(OnceRunUpdate Update, int SendCount, Instant At)> _updates = [];
    private readonly RecentSet<ulong> _recorded = new(ResponseCountMax);
    private readonly RecentSet<ulong> _asked = new(ResponseCountMax);

    // The answers of other nodes about their commands.
    private readonly Dictionary<ulong, (bool IsRunning, Instant At)> _responses = [];

    public Instant StartedAt { get; set; } = Instant.Never;

    public LostRuns Lost => field ??= new(Node, this);

    public override Instant Deadline => Instant.Min(DueAt, Earliest(_updates, static one => one.At));

    /// <summary>A key as its callers have written it.</summary>
    public static ByteString NameOf(ByteString key) =>
        key.Span is [.., 0, _] ? ByteString.Copy(key.Span[..^2]) : key;

    /// <summary>A call has ended. If it has won, its client now runs the command.</summary>
    /// <returns>The result for the client.</returns>
    public OnceResult Conclude(PaxosProposal call, OnceResult result, Instant now)
    {
        OnceTicket ticket = new(call.Proposal.Call, call.Instance);
        NoteCall($"{call.Parameters.Key}", call.Parameters.Period);
        if (result.Outcome == OnceOutcome.Won && call.Parameters.ReportsRun)
        {
            Resume(call.Parameters, ticket, call.Client.IsWaiting, now);
            string start = OnceStartNote.Write($"{Node.Name}", call.Parameters.Period);
            Announce(OnceRunState.Running, ticket.Call, call.Key, start, now);
            return result with { Ticket = ticket };
        }

        if (result.Outcome == OnceOutcome.Won || store?.Set is null)
        {
            return result;
        }

        // The call may be chosen although it has given up.
        if (call.Wanted.Winner.Call == ticket.Call || result.Outcome == OnceOutcome.Busy)
        {
            string text =
                result.Outcome == OnceOutcome.Busy ? $"skipped on {Node.Name}: {result.Detail}" : "";
            Announce(OnceRunState.Released, ticket.Call, call.Key, text, now);
        }

        return result;
    }

    /// <summary>A client's command is running, as long as the client is there.</summary>
    public void Resume(OnceParameters parameters, OnceTicket ticket, Func<bool> isThere, Instant now)
    {
        _running.RemoveAll(run => run.Ticket == ticket);
        if (_running.Count < ResponseCountMax)
        {
            _running.Add(new Run(parameters, ticket, isThere));
            DueAt = Instant.Min(DueAt, now + RenewInterval);
        }
    }

    /// <summary>A client's command has ended, or could not start.</summary>
    /// <param name="detail">The exit status, or the reason.</param>
    public void End(OnceParameters parameters, OnceTicket ticket, bool hasStarted, string detail, Instant now)
    {
        _running.RemoveAll(run => run.Ticket == ticket);
        Announce(
            hasStarted ? OnceRunState.Ended : OnceRunState.Released,
            ticket.Call,
            parameters.KeyOf(ticket.Instance),
            OnceEndNote.Write($"{Node.Name}", hasStarted, detail),
            now);
    }

    /// <summary>Ends a run from before the start of this agent, unless its client has come back.</summary>
    public void EndUnlessResumed(OnceMark run, string reason, Instant now)
    {
        if (!_running.Exists(one => one.Ticket.Call == run.Id))
        {
            string text = OnceEndNote.WriteLoss($"{Node.Name}", reason);
            Announce(OnceRunState.Ended, run.Id, ByteString.FromText(run.Key), text, now);
        }
    }

    /// <param name="since">Earlier answers that it is running do not count.</param>
    /// <param name="asks">Asks the run's node if the answer is not known.</param>
    /// <returns>Null if that is not known yet. A run on a member that is down counts as ended.</returns>
    public bool? IsRunning(OpenRun run, Instant since, bool asks, Instant now)
    {
        ClusterMember? member = members.Find(run.Winner.Node.Span);
        if (HasEnded(run.Winner.Call))
        {
            return false;
        }

        if (_responses.TryGetValue(run.Winner.Call, out (bool IsRunning, Instant At) response) && response.At >= since)
        {
            return true;
        }

        if (!OncePeers.IsLive(member))
        {
            // A node that has just started may not know the member yet.
            return member is null && now < StartedAt + _reconnectTime ? null : false;
        }

        bool isFirstQuestion = _asked.Add(run.Winner.Call ^ (ulong)since.Nanoseconds);
        if (isFirstQuestion || asks)
        {
            peers.Send(member!.Name, new OnceRunUpdate(OnceRunState.Request, run.Winner.Call, run.Key, default), now);
        }

        return null;
    }

    public void HandleUpdate(OnceRunUpdate update, ClusterMember from, Instant now)
    {
        if (update.State == OnceRunState.Request)
        {
            Respond(update, from, now);
            return;
        }

        if (_responses.Count >= ResponseCountMax)
        {
            _responses.Clear();
        }

        // A note about the start may arrive after the one about the end.
        _responses[update.Call] = (update.State == OnceRunState.Running && !HasEnded(update.Call), now);
        if (update.State != OnceRunState.Running)
        {
            store?.RecordWinner(
                update.Key, update.Call, update.State == OnceRunState.Ended ? WinnerState.Ended : WinnerState.Released);
        }

        if (update.Text.IsEmpty)
        {
            return;
        }

        // A client that was only suspended reports its end after the loss.
        (string key, string text) = ($"{NameOf(update.Key)}", $"{update.Text}");
        if (_recorded.Add(update.Call + (OnceEndNote.IsLoss(text) ? 0 : (ulong)update.State)))
        {
            Node.Effects.Audit(new HistoryEntry(Node.Effects.WallTime, HistoryEntry.Once, key, Detail: text));
            NoteCall(key, OnceStartNote.PeriodIn(text));
            if (OnceEndNote.Read(key, text, Node.Effects.WallTime) is { } end)
            {
                Node.Effects.OnceResults?.AddEnd(end);
            }

            if (update.State != OnceRunState.Running)
            {
                Lost.OnEnded(update.Call, OnceEndNote.IsLoss(text));
            }
            else if (!HasEnded(update.Call))
            {
                Lost.OnStarted(key, update.Call, from.Name);
            }
        }
    }

    public override void Advance(Instant now)
    {
        foreach ((OnceRunUpdate Update, int SendCount, Instant At) due in _updates.FindAll(one => one.At <= now))
        {
            _updates.Remove(due);
            Instant next = now + Node.Requests.RetryDelay(default, due.SendCount);
            if (due.SendCount + 1 < SendCount)
            {
                _updates.Add((due.Update, due.SendCount + 1, next));
            }

            ReceiversOf(due.Update).ForEach(name => peers.Send(name, due.Update, now));
        }

        if (DueAt <= now)
        {
            _running.ToList().ForEach(run => Review(run, now));
            DueAt = _running.Count == 0 ? Instant.Never : now + RenewInterval;
        }
    }

    public override void Verify()
    {
        Invariant.Holds(_running.Count <= ResponseCountMax && _responses.Count <= ResponseCountMax);
        Invariant.Holds(_running.Count == 0 || DueAt != Instant.Never, "the votes of running commands are renewed");
    }

    public void NoteCall(string key, TimeSpan period)
    {
        // Nodes recognise a job's runs by the period in their keys.
        string name = OnceEnd.NameOf(key);
        if (name != key && OnceStartNote.IsPeriod(period))
        {
            Node.Effects.OnceResults?.Jobs.AddCall(name, period, Node.Effects.WallTime);
        }
    }

    // The voters are told as well, so that they stop naming a run whose client has died.
    private void Respond(OnceRunUpdate request, ClusterMember requester, Instant now)
    {
        if (isCalling(request.Call)
            || _running.Exists(run => run.Ticket.Call == request.Call && run.IsThere()))
        {
            peers.Send(requester.Name, request with { State = OnceRunState.Running }, now);
        }
        else if (now >= StartedAt + _reconnectTime || HasEnded(request.Call))
        {
            OnceRunUpdate ended = request with { State = OnceRunState.Ended };
            peers.Send(requester.Name, ended, now);
            ReceiversOf(ended).ForEach(name => peers.Send(name, ended, now));
        }
    }

    private bool HasEnded(ulong call) =>
        _responses.TryGetValue(call, out (bool IsRunning, Instant At) response) && !response.IsRunning;

    private void Announce(OnceRunState state, ulong call, ByteString key, string text, Instant now) =>
        _updates.Add((new OnceRunUpdate(state, call, key, OnceRunUpdate.Shorten(ByteText.ToBytes(text))), 0, now));

    // In a large cluster, a call must cost no more than in a small one.
    private List<ByteString> ReceiversOf(OnceRunUpdate update)
    {
        List<ByteString> names = !update.Text.IsEmpty && members.Count <= HistoryMemberCountMax
            ? members.FindOthers(OncePeers.IsLive).ConvertAll(static member => member.Name)
            : [.. Array.ConvertAll(store?.Set?.Voters ?? [], static voter => voter.Name)];
        names.Remove(Node.Name);
        return [Node.Name, .. names];
    }

    private void Review(Run run, Instant now)
    {
        if (run.IsThere())
        {
            Renew(run, now);
        }
        else if (!run.WasMissed)
        {
            // A client that has only lost its connection resumes its run before the next review.
            run.WasMissed = true;
        }
        else
        {
            End(run.Parameters, run.Ticket, hasStarted: true, OnceEndNote.NoResult, now);
        }
    }

    private void Renew(Run run, Instant now)
    {
        if (store?.Set is { } set && run.Parameters.NameSize > 0)
        {
            Vote final =
                new(Ballot.Final, Ballot.Final, new Winner(run.Ticket.Call, Vote.Shorten(Node.Name.Span)));
            int keep = run.Parameters.KeepSeconds;
            BallotRequest request =
                new(0, set.Stamp, keep, run.Parameters.NameSize, run.Parameters.KeyOf(run.Ticket.Instance), final);
            Array.ForEach(set.Voters, voter => peers.Send(voter.Name, request, now));
        }
    }

    private sealed record Run(OnceParameters Parameters, OnceTicket Ticket, Func<bool> IsThere)
    {
        public bool WasMissed { get; set; }
    }
}
