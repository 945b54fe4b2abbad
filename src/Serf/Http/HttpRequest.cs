using Serf.Formats.Json;
using Serf.Http.Endpoints;
using Serf.Primitives;

namespace Serf.Http;

/// <summary>A whole request that may be answered. As a feed, it represents one deferred response.</summary>
internal sealed class HttpRequest(HttpSession session, HttpParameters parameters) : IHttpFeed
{
    public HttpSession Session => session;

    public HttpParameters Parameters => parameters;

    /// <summary>The name in the path, decoded; empty for none.</summary>
    public ByteString Name { get; init; }

    /// <summary>Null if it is empty.</summary>
    public byte[]? Body { get; init; }

    /// <summary>The header Last-Event-ID; empty for none.</summary>
    public string LastEventId { get; init; } = "";

    /// <inheritdoc cref="HttpHead.Key"/>
    public ByteString Key { get; init; }

    /// <inheritdoc cref="HttpHead.KeyCount"/>
    public int KeyCount { get; init; }

    /// <summary>A valid header <c>traceparent</c>; otherwise empty.</summary>
    public ByteString Trace { get; init; }

    public Instant Now { get; init; }

    public HttpCaller Caller { get; init; }

    /// <summary>The client has sent the read-only token.</summary>
    public bool IsReadOnly => Caller == HttpCaller.Reader;

    /// <summary>What the client may learn from the results of the event that it sends or names.</summary>
    public ResultAccess Results
    {
        get => Caller > HttpCaller.Local ? ResultAccess.All : field;
        set;
    } = ResultAccess.OwnEvent;

    /// <summary>It asks the agent to leave.</summary>
    public bool IsLeave { get; set; }

    /// <summary>The client has not waited for the answer.</summary>
    public bool IsGone { get; private set; }

    /// <summary>The answer comes later.</summary>
    public void Hold() => session.Hold(this);

    public void Abandoned() => IsGone = true;

    /// <summary>Answers with a whole JSON value, and frees it.</summary>
    /// <returns>Null, for a route to return.</returns>
    public HttpError? Reply(JsonWriter json, int status = 200)
    {
        session.Reply(status, HttpRouter.JsonType, [.. json.Written, (byte)'\n']);
        json.Dispose();
        return null;
    }
}
