using System;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Rpc.Server;

namespace Serf.Http;

/// <summary>
/// The content of the HTTP port: finds the answer to each request (<c>docs/http.md</c>), and decides who may
/// access it. Node thread only.
/// </summary>
internal sealed class HttpRouter(IClientAgent agent, HttpGate gate, TokenGuard guard, HttpRoute[] routes)
{
    public const string JsonType = "application/json";

    /// <summary>One JSON object per line.</summary>
    public const string LinesType = "application/x-ndjson";

    public const string TextType = "text/plain; charset=utf-8";

    /// <summary>Memory for one answer at a time.</summary>
    public ByteBuffer Scratch { get; } = new();

    public TokenGuard Guard => guard;

    public HttpGate Gate => gate;

    /// <summary>Set before the first client comes.</summary>
    public HttpRoom Room { get; set; } = new(HttpRoom.ConnectionCountMin);

    public Instant Now => agent.Clock;

    public HttpRoute[] Routes => routes;

    /// <summary>Looks at the head only, so that nothing is read for an unauthorized client.</summary>
    /// <returns>Null if the request will be answered.</returns>
    public HttpError? Check(HttpSession session, in HttpHead head, Instant now)
    {
        if (HttpGate.CheckOrigin(head) is { } error)
        {
            return error;
        }

        HttpRoute? route = Find(head.Path, out _);
        HttpCaller caller = CallerOf(session, route, head, out bool isWrongToken);
        if (isWrongToken && guard.Missed(head.Token, now))
        {
            agent.Log.Write(
                LogLevel.Warn,
                $"agent.http: Many invalid tokens, the last from {session.ClientText}: each has to wait now");
        }

        if (caller == HttpCaller.LockedOut && route?.Right != HttpRight.None)
        {
            return gate.RefusalOf(head.Token);
        }

        if (route is null)
        {
            return head.IsForServer ? null : new HttpError(404, "nothing is here: see docs/http.md");
        }

        return route.CheckMethod(head) ?? (head.IsOptions ? null : gate.CheckRight(caller, route, head.Token));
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
        HttpCaller caller = HttpGate.CallerOf(session.Caller, head);
        if (head.Token.IsEmpty || !HttpGate.GainsByToken(caller, route?.Right ?? HttpRight.Monitor))
        {
            return caller;
        }

        HttpCaller? holder = gate.HolderOf(head.Token);
        isWrongToken = holder is null;
        return holder ?? caller;
    }

    private HttpRoute? Find(ReadOnlySpan<byte> path, out ReadOnlySpan<byte> name)
    {
        foreach (HttpRoute route in routes)
        {
            if (route.Matches(path, out name))
            {
                return route;
            }
        }

        name = default;
        return null;
    }
}
