using System;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Keys;
using Serf.Deploys.Formats;
using Serf.Http.Endpoints;
using Serf.Jobs.Http;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Server;

namespace Serf.Http;

/// <summary>
/// The content of the HTTP port: finds the answer to each request (<c>docs/http.md</c>), and decides who may
/// access it. Node thread only.
/// </summary>
internal sealed class HttpRouter(
    IClientAgent agent, HttpGate gate, TokenGuard guard, EventFeeds feeds, MetricsPage metrics,
    IEntropy entropy)
{
    public const string JsonType = "application/json";

    /// <summary>One JSON object per line.</summary>
    public const string LinesType = "application/x-ndjson";

    private const string TextType = "text/plain; charset=utf-8";

    // Placeholder for the nonce in the dashboard. The browser accepts only a style and a script with the
    // nonce.
    private const string NonceMark = "NONCE-NONCE-NONCE";

    /// <summary>Memory for one answer at a time.</summary>
    public ByteBuffer Scratch { get; } = new();

    public TokenGuard Guard => guard;

    public HttpGate Gate => gate;

    /// <summary>Set before the first client comes.</summary>
    public HttpRoom Room { get; set; } = new(HttpRoom.ConnectionCountMin);

    public Instant Now => agent.Clock;

    public HttpRoute[] Routes => field ??= NewRoutes();

    /// <summary>Looks at the head only, so that nothing is read for an unauthorized client.</summary>
    /// <returns>Null if the request will be answered.</returns>
    public HttpError? Check(HttpSession session, in HttpHead head, Instant now)
    {
        if (gate.CheckPlace(head) is { } error)
        {
            return error;
        }

        HttpRoute? route = Find(head.Path, out _);
        HttpCaller caller = CallerOf(session, route, head, out bool isWrongToken);
        if (isWrongToken && guard.Missed(head.Authorization, now))
        {
            agent.Log.Write(
                LogLevel.Warn,
                $"agent.http: Many invalid tokens, the last from {session.ClientText}: each has to wait now");
        }

        if (caller == HttpCaller.LockedOut && route?.Right != HttpRight.None)
        {
            return gate.RefusalOf(head.Authorization);
        }

        if (route is null)
        {
            return head.IsForServer ? null : new HttpError(404, "nothing is here: see docs/http.md");
        }

        return route.CheckMethod(head) ?? (head.IsOptions ? null : gate.CheckRight(caller, route, head.Authorization));
    }

    /// <summary>Other requests may come from anybody, so they get none of the room for large bodies.</summary>
    public bool TakesBody(in HttpHead head) => !head.IsOptions && Find(head.Path, out _) is { TakesBody: true };

    /// <summary>How long a request will follow the runs of an event; zero if it will not.</summary>
    public TimeSpan WaitOf(in HttpHead head)
    {
        TimeSpan wait = TimeSpan.Zero;
        if (!head.IsOptions && !head.Query.IsEmpty && Find(head.Path, out _) is { FollowsRuns: true }
            && HttpParameters.Read(head.Query, out HttpParameters parameters) is null)
        {
            // The route refuses a wrong value.
            _ = parameters.Take("wait", ref wait);
        }

        return wait;
    }

    /// <summary>Answers a request that has passed <see cref="Check"/>.</summary>
    public void Respond(HttpSession session, in HttpHead head, ReadOnlySpan<byte> body, Instant now)
    {
        HttpRoute? route = Find(head.Path, out ReadOnlySpan<byte> rest);
        if (route is null || head.IsOptions)
        {
            session.Reply(200, TextType, default, route?.Allow ?? "Allow: GET, HEAD, POST, OPTIONS\r\n");
            return;
        }

        ByteString name = default;
        HttpError? error = HttpParameters.Read(head.Query, out HttpParameters parameters);
        if (error is null && !HttpParameters.TryDecode(rest, isForm: false, out name))
        {
            error = new HttpError(400, "a percent sign must come before two hexadecimal digits");
        }

        error ??= route.Respond(new HttpRequest(session, parameters)
        {
            Name = name,
            Body = body.IsEmpty ? null : body.ToArray(),
            LastEventId = ByteText.FromBytes(head.LastEventId),
            Key = head.Key.IsEmpty ? default : ByteString.Copy(head.Key),
            KeyCount = head.KeyCount,
            Trace = TraceMark.IsValid(head.Trace) ? ByteString.Copy(head.Trace) : default,
            Now = now,
            Caller = CallerOf(session, route, head, out _),
        });
        if (error is not null)
        {
            session.Reject(error);
        }
    }

    // A token that would change nothing is not looked at, so an outdated one does no harm and tells nothing.
    private HttpCaller CallerOf(HttpSession session, HttpRoute? route, in HttpHead head, out bool isWrongToken)
    {
        isWrongToken = false;
        if (head.Authorization.IsEmpty || !HttpGate.GainsByToken(session.Caller, route?.Right ?? HttpRight.Monitor))
        {
            return session.Caller;
        }

        HttpCaller? holder = gate.HolderOf(head.Authorization);
        isWrongToken = holder is null;
        return holder ?? session.Caller;
    }

    private HttpRoute[] NewRoutes()
    {
        MemberEndpoints members = new(agent, feeds);
        OpenEvents open = new(agent, feeds.Past);
        EventEndpoints events = new(agent, feeds, gate, open);
        ControlEndpoints control = new(agent, gate);
        QueueEndpoints queues = new(agent, gate, open);
        return
        [
            new("GET /", HttpRight.None, request => request.Parameters.Rest() ?? RespondPage(request.Session)),
            new("GET /healthz", HttpRight.None, static request => RespondText(request, 200, "ok")),
            new("GET /readyz", HttpRight.None, request => agent.UnhealthyReason is { } reason
                ? RespondText(request, 503, reason)
                : RespondText(request, 200, "ready")),
            new("GET /metrics", HttpRight.Monitor, request =>
                request.Parameters.Rest() ?? RespondMetrics(request)),
            new("GET /v1/members", HttpRight.Local, members.List),
            new("GET /v1/members/*", HttpRight.Local, members.Show),
            new("GET /v1/coordinates", HttpRight.Read, members.ListCoordinates),
            new("GET /v1/targets", HttpRight.Monitor, members.ListTargets),
            new("GET /v1/events", HttpRight.Read, events.Follow),
            new("GET /v1/events/*", HttpRight.Local, open.GuardEvent(request => events.FollowRuns(request, false)))
            {
                FollowsRuns = true,
            },
            new("GET /v1/history", HttpRight.Read, request => HistoryFeed.Begin(request, agent, feeds)),
            new("GET /v1/info", HttpRight.Read, control.Info),
            new("GET /v1/alarms", HttpRight.Read, control.ListAlarms),
            new("GET /v1/handlers", HttpRight.Read, control.ListHandlers),
            new("GET /v1/kept", HttpRight.Read, request =>
                request.Parameters.Rest() ?? request.Reply(KeptJson.Write(new(), agent.Kept(), claims: []))),
            new("GET /v1/queues", HttpRight.Read, queues.List),
            new("GET /v1/queues/*/jobs", HttpRight.Read, queues.ListJobs),
            new("GET /v1/queues/*/failed", HttpRight.Read, queues.ListFailedIds),
            new("GET /v1/jobs/*", HttpRight.Local, open.GuardJob(queues.Show)),
            new("POST /v1/event/*", HttpRight.Local, events.SendEvent) { TakesBody = true, FollowsRuns = true },
            new("POST /v1/query/*", HttpRight.Local, events.SendQuery) { TakesBody = true },
            new("POST /v1/events/*/retry", HttpRight.Token, request => events.FollowRuns(request, true))
            {
                FollowsRuns = true,
            },
            new("POST /v1/members/*/force-leave", HttpRight.Token, control.ForceLeave),
            new("POST /v1/jobs/*/retry", HttpRight.Token, queues.Retry),
            new("POST /v1/jobs/*/cancel", HttpRight.Local, open.GuardJob(queues.Cancel)),
            new("POST /v1/queues/*/retry", HttpRight.Token, queues.RetryAll) { TakesBody = true },
            new("POST /v1/queues/*/clear-failed", HttpRight.Token, queues.ClearFailed) { TakesBody = true },
            new("POST /v1/queues/*/create", HttpRight.Control, queues.Create),
            new("POST /v1/queues/*/clear", HttpRight.Control, queues.Clear),
            new("POST /v1/queues/*/delete", HttpRight.Control, queues.Delete),
            new("POST /v1/drain", HttpRight.Control, request => queues.SetDraining(request, true)),
            new("POST /v1/resume", HttpRight.Control, request => queues.SetDraining(request, false)),
            new("POST /v1/handlers/skip", HttpRight.Control, queues.SkipHandler),
            new("POST /v1/join", HttpRight.Control, control.Join),
            new("POST /v1/leave", HttpRight.Control, control.Leave),
            new("POST /v1/tags", HttpRight.Control, control.SetTags),
            new("POST /v1/keys/rotate", HttpRight.Keys, control.RotateKeys),
            Keys("GET /v1/keys", KeyOperation.List),
            Keys("POST /v1/keys/install", KeyOperation.Install),
            Keys("POST /v1/keys/use", KeyOperation.Use),
            Keys("POST /v1/keys/remove", KeyOperation.Remove),
        ];

        HttpRoute Keys(string line, KeyOperation operation) =>
            new(line, HttpRight.Keys, request => control.ChangeKeys(request, operation))
            {
                TakesBody = true,
            };
    }

    private HttpRoute? Find(ReadOnlySpan<byte> path, out ReadOnlySpan<byte> name)
    {
        foreach (HttpRoute route in Routes)
        {
            if (route.Matches(path, out name))
            {
                return route;
            }
        }

        name = default;
        return null;
    }

    // Parameters are ignored, because monitors add their own to get past caches.
    private static HttpError? RespondText(HttpRequest request, int status, string line)
    {
        request.Session.Reply(status, TextType, Encoding.UTF8.GetBytes(line + "\n"));
        return null;
    }

    private HttpError? RespondMetrics(HttpRequest request)
    {
        request.Hold();
        MetricsPage page = request.Caller >= HttpCaller.Reader ? metrics : metrics.WithoutArguments;
        page.Read(request.Now, text => request.Session.Reply(200, "text/plain; version=0.0.4; charset=utf-8", text));
        return null;
    }

    private HttpError? RespondPage(HttpSession session)
    {
        Span<byte> random = stackalloc byte[NonceMark.Length];
        entropy.Fill(random);
        string nonce = Convert.ToHexStringLower(random);
        session.Reply(
            200,
            "text/html; charset=utf-8",
            Encoding.UTF8.GetBytes(
                Encoding.UTF8.GetString(PageText.Bytes).Replace(NonceMark, nonce, StringComparison.Ordinal)),
            $"Content-Security-Policy: default-src 'none'; script-src 'nonce-{nonce}'; "
            + $"style-src 'nonce-{nonce}'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
            + "frame-ancestors 'none'\r\nReferrer-Policy: no-referrer\r\n");
        return null;
    }
}
