using System;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Hosts.History;
using Serf.Primitives;
using Serf.Rpc.Server;
using Serf.Wire.Messages;

namespace Serf.Http.Endpoints;

/// <summary>
/// Limits a local caller without a token to unsigned events whose names need no signature on this node
/// (<c>docs/http.md#access</c>). To know the ID of such an event is the right to follow and to cancel it.
/// </summary>
internal sealed class OpenEvents(IClientAgent agent, IPastEvents past)
{
    // An ID has a public hash of the payload, so each wrong one may be a guess at a secret, such as a short code.
    private const int MissCountMax = 1000;
    private static readonly TimeSpan _missInterval = TimeSpan.FromMilliseconds(100);

    private static readonly HttpError _tooManyMisses = new(
        429, "local users have asked for too many unknown IDs. Repeat this, or send the token", "Retry-After: 1\r\n");

    // Each miss moves this on by the interval.
    private Instant _missesEnd = Instant.LongAgo;

    public bool Includes(UserEvent userEvent) =>
        userEvent is { Role: EventRole.Plain, Signature: null } && !agent.NeedsSignature(userEvent.Name);

    /// <param name="tags">The filters of the request.</param>
    /// <returns>Null if the caller may send the event or the query.</returns>
    public HttpError? CheckSending(HttpRequest request, Tags tags, Signature? signature)
    {
        if (request.Caller > HttpCaller.Local)
        {
            return null;
        }

        // This byte begins the marks of files, rollouts and kept events.
        bool hasMark = request.Name.Span.Contains((byte)0);
        foreach ((ByteString key, _) in tags.Entries)
        {
            hasMark |= key.Span.Contains((byte)0);
        }

        return hasMark || signature is not null || agent.NeedsSignature(request.Name) ? HttpGate.NeedsToken : null;
    }

    /// <summary>For a route that acts only on this node's table of jobs, and so may get any unknown ID.</summary>
    public Func<HttpRequest, HttpError?> GuardJob(Func<HttpRequest, HttpError?> respond) =>
        request => Guard(request, respond, _ => respond(request));

    /// <summary>For a route that asks the other members, which may know the ID as that of a command.</summary>
    public Func<HttpRequest, HttpError?> GuardEvent(Func<HttpRequest, HttpError?> respond) =>
        request => Guard(request, respond, id =>
        {
            if (agent.Jobs.FindEnd(id) is null)
            {
                return new HttpError(404, "this node does not know this event");
            }

            // The end of a job outlasts its event, and does not tell its name.
            request.Results = ResultAccess.Verdict;
            return respond(request);
        });

    /// <param name="respondToUnknown">Answers if this node does not have the event.</param>
    private HttpError? Guard(
        HttpRequest request, Func<HttpRequest, HttpError?> respond, Func<EventId, HttpError?> respondToUnknown)
    {
        // The route itself refuses an invalid ID.
        if (request.Caller > HttpCaller.Local || !EventId.TryParse(request.Name.ToString(), out EventId id))
        {
            return respond(request);
        }

        request.Hold();
        Find(id, found =>
        {
            if (!request.IsGone && Answer(found) is { } error)
            {
                request.Session.Reject(error);
            }
        });
        return null;

        HttpError? Answer(UserEvent? found)
        {
            // Right IDs are refused too, or the refusal itself would answer the guess.
            if (_missesEnd >= request.Now + (MissCountMax * _missInterval))
            {
                return _tooManyMisses;
            }

            if (found is null && agent.Jobs.FindEnd(id) is null)
            {
                _missesEnd = Instant.Max(_missesEnd, request.Now) + _missInterval;
            }

            if (found is null)
            {
                return respondToUnknown(id);
            }

            return Includes(found) ? respond(request) : HttpGate.NeedsToken;
        }
    }

    private void Find(EventId id, Action<UserEvent?> found)
    {
        if (agent.Jobs.Find(id) is { } job)
        {
            found(job.Event);
            return;
        }

        // The job may arrive while the store searches.
        past.FindEvent(id, stored => found(stored ?? agent.Jobs.Find(id)?.Event));
    }
}
