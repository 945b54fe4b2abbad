using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Formats.Json;
using Serf.Http.Metrics;
using Serf.Jobs.Formats;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;

namespace Serf.Http.Endpoints;

/// <summary>
/// One client that receives a line for each node about the handlers of one event, and their output if it
/// wants that. The answer begins when some node knows the event, because it is an error if none does. A wait without
/// output is answered at its end, so that the status can be its verdict.
/// </summary>
/// <param name="wait">Time that the handlers have to end; zero to report their present state.</param>
/// <param name="expectation">The condition for success. Null if the client has asked for no counts.</param>
internal sealed class RunFeed(
    HttpSession session, IClientAgent agent, EventFeeds feeds, TimeSpan wait, Expectation? expectation)
    : IOutputSink, IHttpFeed
{
    // The event was sent, so a 5xx would make clients send it again. Some also do that after 408 and 409.
    private const int NoSuccessStatus = 424;

    // Output is followed with long waits. A node that lacks an earlier event must not use them up.
    private static readonly TimeSpan _unknownTimeout = TimeSpan.FromSeconds(3);

    private readonly EventOutcome _outcome = new(expectation ?? Expectation.All);

    // Nodes that have printed something and have no final result yet.
    private readonly HashSet<string> _printing = [];

    // Null unless the client receives output.
    private OutputBacklog? _backlog;
    private EventId _id;
    private Instant _pollEnd = Instant.Never;
    private bool _hasBegun;
    private bool _isWhole;
    private bool _isOver;

    // The line before the results; may be empty.
    private string _first = "";

    /// <summary>The event was sent for this request.</summary>
    public bool IsNew { get; init; }

    /// <summary>The event has a key, so its request may be repeated.</summary>
    public bool HasKey { get; init; }

    /// <summary>The nodes that the request has named, which count even without a handler.</summary>
    public IReadOnlyList<ByteString> Named
    {
        init => _outcome.MarkNamed(value);
    }

    /// <summary>The client wants output: at most so many bytes behind each node's newest. Null for none.</summary>
    public long? Tail { get; init; }

    /// <summary>The files of the event; null if it has none, or if this node does not know it.</summary>
    public EventFiles? Files { get; set; }

    bool IOutputSink.WantsOutput => _backlog is not null;

    bool IOutputSink.FollowsReplacement => Access == ResultAccess.All;

    bool IOutputSink.TakesSharedOutput => Access == ResultAccess.All;

    bool IOutputSink.HasRoomForOutput => _backlog!.IsEmpty && session.HasRoom;

    long IOutputSink.TailSize => Tail!.Value;

    /// <summary>Handlers whose last run has failed run again.</summary>
    public bool IsRetry { get; init; }

    /// <summary>The client has the read-only token.</summary>
    public bool IsReadOnly { get; init; }

    public ResultAccess Access { get; init; }

    /// <summary>The signature of the retry; null for none.</summary>
    public Signature? Signature { get; init; }

    public bool IsHeld => wait > TimeSpan.Zero && Tail is null && !session.IsHead;

    private bool IsStreaming => _hasBegun && !_isOver && !IsHeld;

    private bool HasOutput => !session.IsHead && Access != ResultAccess.Verdict;

    /// <param name="isKnown">This node knows the event.</param>
    /// <param name="first">A line that comes first, if the event is known; may be empty.</param>
    public void Start(EventId id, bool isKnown, string first = "")
    {
        if (_isOver)
        {
            return;
        }

        _id = id;
        bool follows = wait > TimeSpan.Zero && !session.IsHead;
        FollowRunsRequest request =
            new("", follows, IsRetry, Timeout: 0, Limits.RunOutputSizeMax, Signature?.Bytes.ToArray());
        request.IsReadOnly = IsReadOnly;
        request.UnknownTimeout = Tail is null || IsNew ? 0 : _unknownTimeout.Ticks * TimeSpan.NanosecondsPerTick;
        session.Hold(this);
        _pollEnd = agent.Clock + FollowRunsRequest.PollTimeout;

        // The first report comes after this call.
        TimeSpan limit = follows ? wait : FollowRunsRequest.PollTimeout;
        string? rejection = Watch(id, request, limit, hasOutput: Tail is not null && HasOutput);
        if (rejection is not null && IsNew && Tail is not null)
        {
            // After an error the client would send the event again.
            first += new JsonWriter().BeginObject().Text("kind"u8, "no-output").Text("error"u8, rejection).EndObject()
                + "\n";
            rejection = Watch(id, request, limit, hasOutput: false);
        }

        if (rejection is not null && IsNew)
        {
            Reply(NoSuccessStatus, first + Undecided("it was sent, but cannot be waited for: " + rejection));
        }
        else if (rejection is not null)
        {
            session.Reject(new HttpError(503, rejection));
        }
        else if (isKnown)
        {
            _first = first;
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

        _outcome.Add(node.ToString(), Access.Permit(report));
        SendReport(node.ToString());
    }

    public void Printed(ByteString node, long skipped, ReadOnlySpan<byte> bytes)
    {
        int excess = (int)Math.Max(bytes.Length - Tail!.Value, 0);
        Begin();
        _printing.Add(node.ToString());
        _backlog!.AddOutput(node.ToString(), skipped < 0 ? skipped : skipped + excess, bytes[excess..]);
        session.AwaitRoom();
    }

    public void Concluded(EventFate fate)
    {
        _outcome.Add(Access.Permit(fate));
        if (_outcome.Fate is { Worker.Length: > 0 })
        {
            SendReport(fate.Worker);
        }
    }

    public void Ended()
    {
        if (!_hasBegun && !_isOver)
        {
            Release();
            session.Reject(new HttpError(404, "no live node knows this event"));
        }
        else if (!_isOver && IsHeld)
        {
            string lines = _first + string.Concat(_outcome.Reports.Keys.Select(LineOf)) + Counts();
            Reply(_outcome.Verdict == OutcomeVerdict.Success ? 200 : NoSuccessStatus, lines);
        }
        else if (!_isOver)
        {
            // A node that has not finished gets a last line after its output.
            _outcome.Reports.Keys.Where(node => IsSentLast(node) || _printing.Contains(node)).ToList()
                .ForEach(node => Send(LineOf(node), endedNode: node));
            Send(expectation is not null || wait > TimeSpan.Zero ? Counts() : "");
            _isWhole = true;
            _ = SendLate(default);
        }
    }

    // The response ends when the kernel has all of it, because a connection that closes has little time.
    public bool SendLate(Instant now)
    {
        _backlog?.SendSome(session);
        bool isSent = _backlog is null || (_backlog.IsEmpty && (!_isWhole || session.IsFlushed));
        if (isSent && _isWhole && !_isOver)
        {
            Release();
            session.End();
        }

        return isSent;
    }

    // A wrong ID must not use up the whole timeout.
    public void Advance(Instant now)
    {
        if (!_hasBegun && now >= _pollEnd && agent.Members().All(
            member => member.Status != MemberStatus.Alive || _outcome.Reports.ContainsKey($"{member.Name}")))
        {
            agent.AbandonRecords(this);
            Ended();
        }
    }

    public void AgentStopping()
    {
        // A whole answer has its verdict already, and a request whose event is still looked up has no ID.
        if (_isOver || _isWhole || _id == default)
        {
            return;
        }

        agent.AbandonRecords(this);
        string reason = $"the agent stops before the result of {_id}, which may still succeed";
        if (IsStreaming)
        {
            Release();
            session.Send(Encoding.UTF8.GetBytes(Undecided(reason)));
            session.End();
        }
        else if (IsRetry || (IsNew && !HasKey))
        {
            Reply(NoSuccessStatus, _first + Undecided($"{reason}. Ask again with GET /v1/events/{_id}"));
        }
        else
        {
            Release();
            session.Reject(new HttpError(503, $"{reason}. Repeat the request"));
        }
    }

    public void Abandoned()
    {
        Release();
        agent.AbandonRecords(this);
    }

    /// <summary>The last line of a wait that has no verdict.</summary>
    private static string Undecided(string reason)
    {
        using JsonWriter json = new();
        json.BeginObject().Text("kind"u8, RpcNames.Done).Key("success"u8).Bool(false).Text("error"u8, reason);
        return json.EndObject() + "\n";
    }

    /// <returns>Null, or the reason why the event is not watched.</returns>
    private string? Watch(EventId id, FollowRunsRequest request, TimeSpan limit, bool hasOutput)
    {
        _backlog = hasOutput ? new OutputBacklog() : null;
        string? rejection = (hasOutput ? feeds.OutputRejection(IsReadOnly) : null)
            ?? agent.FollowRuns(id, request, limit, this);
        if (rejection is null && hasOutput)
        {
            feeds.OutputReaders.Add(this);
        }

        return rejection;
    }

    private void Release()
    {
        _isOver = true;
        feeds.OutputReaders.Remove(this);
    }

    private void Reply(int status, string lines)
    {
        Release();
        session.Reply(status, HttpRouter.LinesType, Encoding.UTF8.GetBytes(lines));
    }

    private void Begin()
    {
        if (_hasBegun || _isOver)
        {
            return;
        }

        _hasBegun = true;
        if (IsHeld)
        {
            return;
        }

        _isOver = !session.Begin(HttpRouter.LinesType, this);
        foreach (string node in _outcome.Reports.Keys)
        {
            SendReport(node);
        }
    }

    private bool IsSentLast(string node) => RunJson.ComesLast(_outcome.Reports[node]);

    private void SendReport(string node)
    {
        bool isFinal = _outcome.Reports[node].IsFinal;
        _ = isFinal && _printing.Remove(node);
        if (IsStreaming)
        {
            Send(IsSentLast(node) ? "" : LineOf(node), endedNode: isFinal ? node : null);
        }
    }

    // A client that has asked for no counts may read only the lines of the nodes.
    private string LineOf(string node)
    {
        EventReport report = _outcome.Reports[node];
        bool isFailure = report.State is RunState.NoHandler or RunState.Down or RunState.Silent or RunState.NotRun
            || report is { State: RunState.Ended, IsSuccess: false };
        OutcomeVerdict verdict = report.State == RunState.NoHandler ? OutcomeVerdict.NoHandler : OutcomeVerdict.TooFew;
        string? kept = expectation is null && isFailure ? Kept(verdict) : null;
        if (Access == ResultAccess.All)
        {
            return RunJson.Line(node, _outcome, kept);
        }

        // The arguments of handlers may be secrets.
        return RunJson.Line(node, _outcome, kept, namesOthers: false, labelOf: RunTotals.OpenLabelOf);
    }

    private string? Kept(OutcomeVerdict verdict)
    {
        JobInfo? job = agent.Jobs.Find(_id) is { } found
            ? Access.Permit(agent.Jobs.WithWaits([found], agent.Clock)[0])
            : null;
        return KeptNotice.Of(
            verdict, job, agent.Jobs.ReliesOnOtherStores, agent.Jobs.PauseOf(agent.Clock),
            $"POST /v1/jobs/{_id}/cancel");
    }

    private void Send(string line, string? endedNode = null)
    {
        if (IsStreaming && _backlog is not null)
        {
            _backlog.AddLine(line, endedNode);
            session.AwaitRoom();
        }
        else if (IsStreaming)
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
        if (_outcome.Fate is { } fate)
        {
            json.Text("job_state"u8, fate.State).Text("note"u8, fate.Text);
        }

        _ = Kept(_outcome.Verdict) is { } kept ? json.Text("kept"u8, kept) : json;
        if (Files is not null && agent.ManifestOf(Files.Id) is { } manifest)
        {
            json.Text("files"u8, $"{manifest}, {FileManifest.SizeText(manifest.Size)}");
        }

        return json.EndObject() + "\n";
    }
}
