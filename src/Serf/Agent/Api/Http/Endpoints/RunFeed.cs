using System;
using System.Collections.Generic;
using System.Text;
using Serf.Agent.Json;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;

namespace Serf.Agent.Api.Http.Endpoints;

/// <summary>
/// One client that receives a line for each node about the handlers of one event. The answer begins when some
/// node knows the event, because it is an error if none does.
/// </summary>
/// <param name="wait">Time that the handlers have to end; zero to report their present state.</param>
/// <param name="expectation">Null, or the condition for success in a last line with counts.</param>
internal sealed class RunFeed(
    HttpSession session, IClientAgent agent, TimeSpan wait, Expectation? expectation)
    : IResultSink, IHttpFeed
{
    // Time that nodes have to report their present state.
    private static readonly TimeSpan _pollTimeout = TimeSpan.FromSeconds(2);

    private readonly EventOutcome _outcome = new(expectation ?? Expectation.All);
    private Instant _pollEnd = Instant.Never;
    private bool _hasBegun;
    private bool _isOver;

    /// <summary>Handlers whose last run has failed run again.</summary>
    public bool IsRetry { get; init; }

    /// <summary>The client has the read-only token.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>The signature of the retry; null for none.</summary>
    public Signature? Signature { get; init; }

    /// <param name="isKnown">This node knows the event.</param>
    /// <param name="first">A line that comes first, if the event is known; may be empty.</param>
    public void Start(EventId id, bool isKnown, string first = "")
    {
        if (_isOver)
        {
            return;
        }

        bool follows = wait > TimeSpan.Zero && !session.IsHead;
        FollowRunsRequest request =
            new("", follows, IsRetry, Timeout: 0, Limits.RunOutputSizeMax, Signature?.Bytes.ToArray());
        request.IsReadOnly = IsReadOnly;
        session.Hold(this);
        _pollEnd = agent.Clock + _pollTimeout;

        // The first report comes after this call.
        if (agent.FollowRuns(id, request, follows ? wait : _pollTimeout, this) is { } rejection)
        {
            session.Reject(new HttpError(503, rejection));
        }
        else if (isKnown)
        {
            Begin();
            Send(first);
        }
    }

    public void Reported(ByteString node, EventReport report)
    {
        // A node without handlers and without a store says "no handler" for any event.
        if (report.State is not
            (RunState.Unknown or RunState.Down or RunState.Foreign or RunState.JoinedLater)
            && (report.State != RunState.NoHandler || report.KeepsEvents))
        {
            Begin();
        }

        _outcome.Add(node.ToString(), report);
        SendReport(node.ToString());
    }

    public void Ended()
    {
        if (!_hasBegun && !_isOver)
        {
            session.Reject(new HttpError(404, "no live node knows this event"));
        }
        else if (!_isOver)
        {
            new List<string>(_outcome.Reports.Keys).FindAll(IsSentLast)
                .ForEach(node => Send(RunJson.Line(node, _outcome)));
            Send(expectation is null ? "" : Counts());
            session.End();
        }

        _isOver = true;
    }

    // A wrong ID must not use up the whole timeout.
    public void Advance(Instant now)
    {
        if (!_hasBegun && now >= _pollEnd && new List<MemberInfo>(agent.Members()).TrueForAll(
            member => member.Status != MemberStatus.Alive || _outcome.Reports.ContainsKey($"{member.Name}")))
        {
            agent.AbandonRecords(this);
            Ended();
        }
    }

    public void Abandoned()
    {
        _isOver = true;
        agent.AbandonRecords(this);
    }

    private void Begin()
    {
        if (_hasBegun || _isOver)
        {
            return;
        }

        _hasBegun = true;
        _isOver = !session.Begin(HttpRouter.LinesType, this);
        foreach (string node in _outcome.Reports.Keys)
        {
            SendReport(node);
        }
    }

    private bool IsSentLast(string node) => RunJson.ComesLast(_outcome.Reports[node]);

    private void SendReport(string node) => Send(IsSentLast(node) ? "" : RunJson.Line(node, _outcome));

    private void Send(string line)
    {
        if (_hasBegun && !_isOver)
        {
            session.Send(Encoding.UTF8.GetBytes(line));
        }
    }

    private string Counts()
    {
        using JsonWriter json = new();
        json.BeginObject().Text("kind"u8, RpcNames.Done).Number("counted"u8, _outcome.CountedCount);
        json.Number("succeeded"u8, _outcome.SucceededCount);
        json.Number("failed"u8, _outcome.Count(NodeOutcome.Failed));
        json.Key("success"u8).Bool(_outcome.Verdict == OutcomeVerdict.Success);
        return json.EndObject() + "\n";
    }
}
