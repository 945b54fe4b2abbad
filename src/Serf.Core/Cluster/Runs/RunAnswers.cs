using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim;
using Serf.Wire;

namespace Serf.Cluster;

/// <summary>
/// Reports the results of this node's handlers for an event (<c>docs/protocol/extensions.md#results</c>). If
/// they have not ended, the last member that asked receives another answer when they end. That is only a
/// shortcut: members ask again, so this state need not survive a restart.
/// </summary>
/// <param name="loopback">Receives the answers for this node itself, with their tokens.</param>
internal sealed class RunAnswers(
    NodeContext node, IMemberView members, EventHistory history, PeerCalls peers,
    Action<EventReport, ulong, Instant> loopback)
    : NodePart(node)
{
    // In a large cluster all handlers may end at one moment. Their answers are spread over this time for each
    // member, so that they do not overflow the receive buffer of the asking node.
    private static readonly TimeSpan _spread = TimeSpan.FromMicroseconds(100);

    private readonly Dictionary<EventId, Asker> _askers = [];

    // Events with news for their askers.
    private readonly List<Asker> _due = [];
    private int _answerCount;

    /// <summary>A member waits for the results of some event.</summary>
    public bool IsAwaited => _askers.Count > 0;

    public void Answer(ClusterMember member, ulong token, EventId id, RetryOrder retry, int outputSizeMax)
    {
        if (_askers.Count >= Limits.RunWatchCountMax)
        {
            _askers.Clear();
        }

        Asker asker = new(member, token, id, outputSizeMax);
        _askers[id] = asker;
        Look(asker, retry, isAsked: true);
    }

    /// <summary>The handlers have received the event, or one of them has ended.</summary>
    public void NoteNews(EventId id, Instant now)
    {
        if (_askers.TryGetValue(id, out Asker? asker) && !_due.Contains(asker))
        {
            _due.Add(asker);
            bool isLarge = members.Count > Limits.RunBurstCountMax;
            DueAt = Instant.Min(
                DueAt, now + (isLarge ? Node.Chance.NextDelay(_spread * members.Count) : default));
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = Instant.Never;
        _due.ForEach(asker => Look(asker, retry: default, isAsked: false));
        _due.Clear();
    }

    private void Look(Asker asker, RetryOrder retry, bool isAsked)
    {
        bool isSelf = asker.Member.Name == Node.Name;
        if (Node.Effects.Runs is not { } runs || (!isSelf && _answerCount >= Limits.RunAnswerCountMax))
        {
            return;
        }

        _answerCount++;
        runs.Find(asker.Id, retry, found => Node.Later(now =>
        {
            bool isNew = found.State == RunState.Unknown && asker.Id.Time < history.NewSince;
            EventReport report =
                isNew ? found with { State = RunState.JoinedLater } : Review(found, asker.Id);
            if (report.IsFinal && _askers.GetValueOrDefault(asker.Id) == asker)
            {
                _askers.Remove(asker.Id);
            }

            _answerCount--;
            if (isSelf)
            {
                loopback(report, asker.Token, now);
            }
            else if (isAsked || report.IsFinal)
            {
                Send(asker, report, now);
            }
        }));
    }

    // The member that asks may never have known the tags that this node had when the event was sent.
    private EventReport Review(EventReport report, EventId id) => report.State == RunState.NoHandler
        && FormerTags.Deselect(Node.Roll?.OwnTags, members.Find(Node.Name.Span)!, report.Target, id.Time)
        ? report with { State = RunState.NotRun, Nearest = "" }
        : report;

    private void Send(Asker asker, EventReport report, Instant now)
    {
        using ByteBuffer message = new();
        message.WriteByte((byte)SerfMessageType.RunsAnswer);
        report = asker.Member.Release.KnowsReplacements ? report : report.WithoutReplacement;
        report = asker.Member.Release.SharesWork ? report : report.ForEarlierRelease;
        report = asker.Member.Release.KnowsSignatures ? report : report with { Signer = "" };
        report = asker.Member.Release.KnowsRetrySigners ? report : report with
        {
            Results = new List<HandlerResult>(report.Results).ConvertAll(
                static result => result with { RetrySigner = "" }),
        };
        RunsAnswer.Write(asker.Token, Node.Name.Span, report, asker.OutputSizeMax, message);
        NodeAddress address = asker.Member.Address;
        if (message.Length <= Node.Options.QueryResponseSizeMax)
        {
            Node.Swim.SendUserMessage(address, message.Written, checksum: false);
        }
        else if (peers.Send(address, message.Written, now, (_, _) => _answerCount--) != StreamId.None)
        {
            _answerCount++;
        }
    }

    private sealed class Asker(ClusterMember member, ulong token, EventId id, int outputSizeMax)
    {
        public ClusterMember Member { get; } = member;

        public ulong Token { get; } = token;

        public EventId Id { get; } = id;

        public int OutputSizeMax { get; } = outputSizeMax;
    }
}
