using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Events;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Deploys.Http;
using Serf.Formats.Json;
using Serf.Jobs;
using Serf.Jobs.Rpc;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;

namespace Serf.Http.Endpoints;

/// <summary>Events and queries over HTTP (<c>docs/http.md</c>).</summary>
internal sealed class EventEndpoints(IClientAgent agent, EventFeeds feeds, HttpGate gate, OpenEvents open)
{
    /// <summary>The events that stay in memory for each of these names.</summary>
    public const int EventsPerNameMax = 10;

    // As much as a node keeps of one output.
    private const int TailSizeMax = 16 << 20;

    private const string EventStreamType = "text/event-stream";

    public HttpRoute[] Routes() =>
    [
        new("GET /v1/events", HttpRight.Read, Follow),
        new("GET /v1/events/*", HttpRight.Local, open.GuardEvent(request => FollowRuns(request, false)))
        {
            FollowsRuns = true,
        },
        new("GET /v1/history", HttpRight.Read, request => HistoryFeed.Begin(request, agent, feeds)),
        new("POST /v1/event/*", HttpRight.Local, SendEvent) { TakesBody = true, FollowsRuns = true },
        new("POST /v1/query/*", HttpRight.Local, SendQuery) { TakesBody = true },
        new("POST /v1/events/*/retry", HttpRight.Token, request => FollowRuns(request, true))
        {
            FollowsRuns = true,
        },
    ];

    /// <summary>
    /// Follows events. A client that names its last event first receives the events after it.
    /// </summary>
    private HttpError? Follow(HttpRequest request)
    {
        HttpParameters parameters = request.Parameters;
        bool isResumed = request.LastEventId.Length > 0;
        bool withMembers = false;
        bool withFiles = false;
        bool withRefused = false;
        bool withAll = false;
        ByteString types = parameters.Take("type");
        int recentCount = 0;
        int perNameCount = 0;
        HttpError? error = parameters.Take("members", ref withMembers)
            ?? parameters.Take("files", ref withFiles)
            ?? parameters.Take("refused", ref withRefused)
            ?? parameters.Take("all", ref withAll)
            ?? parameters.Take("recent", Limits.HistoryCountMax, ref recentCount)
            ?? parameters.Take("per_name", EventsPerNameMax, ref perNameCount)
            ?? parameters.Rest();
        List<EventFilter> filters = [.. EventFilter.ParseList(types.Span)];
        List<string> results = [HistoryEntry.Run, HistoryEntry.Done, HistoryEntry.CommandEvent];
        results.RemoveAll(kind => filters.RemoveAll(filter => filter.Type == kind) == 0);
        EventFilter? wrong = filters.Find(static filter => !filter.IsValid || filter.Type == "query");
        EventId last = default;
        if (isResumed && !EventId.TryParse(request.LastEventId, out last))
        {
            error ??= new HttpError(400, "Last-Event-ID is not a valid event ID");
        }

        if (filters.Find(static filter => filter.Mistake is not null) is { Mistake: { } mistake })
        {
            error ??= new HttpError(400, mistake);
        }

        error ??= wrong is not null ? new HttpError(400, $"no such type of event: {wrong}")
            : feeds.HasRoom ? null
            : new HttpError(503, "too many clients follow events");
        if (error is null)
        {
            EventFeed feed = new(request.Session, feeds, filters, results)
            {
                WantsFiles = withFiles, WantsRefused = withRefused, WantsAll = withAll,
            };
            if (request.Session.Begin(EventStreamType, feed, AccessHeader(request)))
            {
                feed.Start(isResumed ? last : null, withMembers, recentCount, perNameCount);
            }
        }

        return error;
    }

    /// <summary>Reports how the handlers of all nodes have run for an event.</summary>
    /// <param name="isRetry">Failed handlers are retried first.</param>
    private HttpError? FollowRuns(HttpRequest request, bool isRetry)
    {
        TimeSpan wait = TimeSpan.Zero;
        Expectation? counts = null;
        Signature? signature = null;
        long? tail = null;
        bool withEvent = false;
        HttpError? error = TakeWait(request.Parameters, ref wait)
            ?? request.Parameters.Take("event", ref withEvent)
            ?? (isRetry ? TakeSignature(request.Parameters, out signature) : null)
            ?? TakeCounts(request.Parameters, out counts)
            ?? TakeOutput(request.Parameters, out tail)
            ?? request.Parameters.Rest();
        if (error is not null || !EventId.TryParse(request.Name.ToString(), out EventId id))
        {
            return error ?? new HttpError(400, "the event ID is not valid");
        }

        RunFeed feed = new(request.Session, agent, feeds, wait, counts)
        {
            IsRetry = isRetry, Signature = signature, IsReadOnly = request.IsReadOnly, Tail = tail,
            Access = request.Results,
        };
        request.Session.Hold(feed);
        feeds.Past.FindPosition(id, position =>
        {
            if (position is not { } known || (tail is null && counts is null && !withEvent))
            {
                feed.Start(id, isKnown: position is not null);
                return;
            }

            feeds.Past.Read(known, (events, _, _) =>
            {
                UserEvent? found = events is [{ } first, ..] && first.Id == id ? first : null;
                feed.Files = found?.Files;
                bool isDescribed = found is not null && ((withEvent && EventKinds.Runs(found))
                    || (tail is not null && EventKinds.PrecedesOutput(found)));
                feed.Start(id, isKnown: true, isDescribed ? feeds.LineOf(found!) : "");
            });
        });
        return null;
    }

    private HttpError? SendEvent(HttpRequest request)
    {
        HttpParameters parameters = request.Parameters;
        Expectation? counts = null;
        long? tail = null;
        bool coalesce = false;
        TimeSpan expires = TimeSpan.Zero;
        TimeSpan delay = TimeSpan.Zero;
        TimeSpan wait = TimeSpan.Zero;
        List<ByteString> nodes = parameters.TakeAll("node");
        HttpError? unreadable = TakeSignature(parameters, out Signature? signature);
        HttpError? error = parameters.Take("tag", out Tags tags)
            ?? unreadable
            ?? parameters.Take("coalesce", ref coalesce)
            ?? parameters.Take("expires", ref expires)
            ?? TakeDelay(parameters, out delay)
            ?? TakeWait(parameters, ref wait)
            ?? TakeCounts(parameters, out counts)
            ?? TakeOutput(parameters, out tail)
            ?? (parameters.Has("key") ? new HttpError(400, "send the key in the header Idempotency-Key") : null)
            ?? parameters.Rest()
            ?? new PayloadTags(agent, request.Caller).CheckFilters(tags)
            ?? (counts is null || wait != TimeSpan.Zero ? null : new HttpError(400, "counts needs wait"))
            ?? (tail is null || wait != TimeSpan.Zero ? null : new HttpError(400, "output needs wait"));
        EventTarget? target = error is null ? TargetOf(nodes, tags, delay, signature is not null) : null;
        ByteString name = signature?.AddTo(request.Name) ?? request.Name;
        error ??= EventKinds.RefusalOf(target?.AddTo(name) ?? name);
        if (error is null && open.CheckSending(request, tags, signature) is { } closed)
        {
            // A token would not help with an event that all nodes refuse.
            return RefusalByAll(name, target) ?? closed;
        }

        error ??= CheckFilters(agent, tags, nodes, isSigned: signature is not null) ?? RefusalOfKey(request);

        // Checked before the event is sent, because a client resends the event after an error.
        if (error is null && wait > TimeSpan.Zero && agent.NotReadyReason is { } notReadyReason)
        {
            error = new HttpError(503, RpcErrors.OfNotReady(notReadyReason));
        }

        error ??= tail is not null && feeds.OutputRejection(isReadOnly: false) is { } full ? new(503, full) : null;

        // A client that waits sees the refusals among the results. But a key may create a queue.
        error ??= wait == TimeSpan.Zero || request.KeyCount > 0 ? RefusalByAll(name, target) : null;
        if (error is not null)
        {
            return error;
        }

        uint lifetime = (uint)Math.Min(Math.Ceiling(expires.TotalSeconds), uint.MaxValue);
        EventRequest order = new(name, request.Body, coalesce, lifetime)
        {
            Target = target,
            IsAwaited = wait > TimeSpan.Zero,
            Trace = request.Trace,
            Key = request.Key,
        };
        RunFeed? feed = order.IsAwaited
            ? new(request.Session, agent, feeds, wait, counts)
            {
                IsNew = true, HasKey = !order.Key.IsEmpty, Tail = tail, Access = request.Results, Named = nodes,
            }
            : null;
        Publish(request, order, feed);
        return null;
    }

    private HttpError? SendQuery(HttpRequest request)
    {
        HttpParameters parameters = request.Parameters;
        bool wantsAcks = false;
        TimeSpan timeout = TimeSpan.Zero;
        List<ByteString> nodes = parameters.TakeAll("node");
        HttpError? unreadable = TakeSignature(parameters, out Signature? signature);
        HttpError? error = parameters.Take("tag", out Tags tags)
            ?? unreadable
            ?? parameters.Take("ack", ref wantsAcks)
            ?? parameters.Take("timeout", ref timeout)
            ?? parameters.Rest()
            ?? new PayloadTags(agent, request.Caller).CheckFilters(tags)
            ?? open.CheckSending(request, tags, signature);
        List<MemberInfo> members = nodes.Count == 0 ? [] : [.. agent.Members()];
        foreach (ByteString node in nodes)
        {
            error ??= members.Exists(member => member.Name == node) ? null : MemberEndpoints.Unknown(400, node);
        }

        return error ?? QueryFeed.Begin(request, agent, new QueryParameters
        {
            Name = signature?.AddTo(request.Name) ?? request.Name,
            Payload = request.Body,
            FilterNodes = nodes,
            FilterTags = tags,
            RequestAck = wantsAcks,
            Timeout = timeout,
        });
    }

    // The dashboard offers only the actions that this permits.
    private string AccessHeader(HttpRequest request)
    {
        if (request.IsReadOnly)
        {
            return "Serf-Access: read-only\r\n";
        }

        return gate.AllowsControl ? "Serf-Control: true\r\n" : "";
    }

    private HttpError? RefusalByAll(ByteString wireName, EventTarget? target)
    {
        if (agent.RefusalByAll(wireName, target) is not { } reason)
        {
            return null;
        }

        string advice = reason == FailureText.Unsigned ? ". Sign it with a listed key. " + RpcNames.OpenNameAdvice : "";
        return new HttpError(403, RpcNames.RefusedByAll + reason + advice);
    }

    /// <param name="feed">Null if the client does not wait.</param>
    private void Publish(HttpRequest request, EventRequest order, RunFeed? feed)
    {
        request.Hold();
        QueueOperations queues = new(agent, "over HTTP by " + request.Session.ClientText);
        queues.Publish(order, (receipt, rejection) =>
        {
            if (rejection is not null)
            {
                request.Session.Reject(HttpError.Of(WithAdvice(rejection, order)));
                return;
            }

            string? refusal = feed is null ? agent.RefusalBySome(order) : null;
            string? warning = SendWarning.Of(agent.HoldsOnlyCopy, refusal, receipt.Warning);
            string sent = ReceiptOf(receipt, hasKey: !order.Key.IsEmpty, warning);
            if (feed is null)
            {
                request.Session.Reply(200, HttpRouter.JsonType, ByteText.ToBytes(sent));
            }
            else if (!request.IsGone)
            {
                feed.Start(receipt.Id, isKnown: true, sent);
            }
        });
    }

    // The error for a configured limit is HashiCorp Serf's, which names no way out.
    private EventRejection WithAdvice(EventRejection rejection, EventRequest order)
    {
        bool isConfigured = RpcErrors.NamesEventSizeLimit(rejection.Text);
        if (!isConfigured && !rejection.Text.EndsWith(EventSizeLimit.FileAdvice, StringComparison.Ordinal))
        {
            return rejection;
        }

        string text = isConfigured ? $"{rejection.Text}. {EventSizeLimit.FileAdvice}" : rejection.Text;

        // No limit of events can be raised so far, so its sender may have meant a job.
        if (order.Payload?.Length > Limits.UserEventSizeMax && EventTarget.NameIn(order.Name) is { } name
            && !agent.Jobs.IsQueue(name))
        {
            text += $". Only a job may be so large, and {GoText.Quote(name.ToString())} is no queue";
        }

        return rejection with { Text = text };
    }

    // A variable that is not set must not turn the protection off.
    private static HttpError? RefusalOfKey(HttpRequest request)
    {
        if (request.KeyCount > 1)
        {
            return HttpError.Of(JobRejections.OfKey("the header Idempotency-Key comes twice"));
        }

        if (request.KeyCount == 1 && request.Key.Span is [] or [(byte)'"', (byte)'"'])
        {
            return HttpError.Of(JobRejections.OfKey("the header Idempotency-Key is empty"));
        }

        return null;
    }

    private static string ReceiptOf(EventReceipt receipt, bool hasKey, string? warning)
    {
        using JsonWriter json = new();
        json.BeginObject().Text("id"u8, receipt.Id.ToString());
        if (hasKey)
        {
            json.Key("repeat"u8).Bool(receipt.IsRepeat);
        }

        if (receipt.DueAt != 0)
        {
            json.Text("due"u8, Timestamps.Text(receipt.DueAt));
        }

        if (warning is not null)
        {
            json.Text("warning"u8, warning);
        }

        return json.EndObject() + "\n";
    }

    public static HttpError? CheckFilters(IClientAgent agent, Tags tags, List<ByteString> nodes, bool isSigned)
    {
        if (tags.Count == 0)
        {
            return null;
        }

        TagFilters filters = new([.. tags.Entries]);
        string? mistake = filters.Error;

        // The signature covers the expressions, so this agent cannot add the anchors.
        if (mistake is null && isSigned && !filters.IsAnchored)
        {
            mistake = "the filters of a signed event need their anchors. Sign and send "
                + string.Join('&', filters.Anchored.ConvertAll(static one => $"tag={one.Key}={one.Value}"));
        }

        mistake ??= filters.FindNarrowing(nodes, agent.MembersOfCluster(), static (key, text) => $"tag={key}={text}");
        return mistake is null ? null : new HttpError(400, mistake);
    }

    /// <returns>Null for an event that is for all nodes, and at once.</returns>
    public static EventTarget? TargetOf(List<ByteString> nodes, Tags tags, TimeSpan delay, bool isSigned)
    {
        if (nodes.Count + tags.Count == 0 && delay <= TimeSpan.Zero)
        {
            return null;
        }

        // A signature covers the expressions as they were given.
        Tags filters = isSigned ? tags : Tags.From(new TagFilters([.. tags.Entries]).Anchored);
        return new EventTarget(nodes, filters).WithDelay(delay);
    }

    // An empty value is an error: a variable that is not set must not make the job run at once.
    private static HttpError? TakeDelay(HttpParameters parameters, out TimeSpan delay)
    {
        delay = TimeSpan.Zero;
        if (!parameters.Has("delay"))
        {
            return null;
        }

        if (!GoDuration.TryParse(parameters.Take("delay").ToString(), out delay, out _))
        {
            return new HttpError(400, "delay must be a time such as 30s or 3d");
        }

        return JobDelay.ErrorOf(delay) is { } reason ? new HttpError(400, reason) : null;
    }

    // A variable that is not set must not bring status 200 without a verdict.
    private static HttpError? TakeWait(HttpParameters parameters, ref TimeSpan wait) =>
        parameters.HasEmpty("wait")
            ? new HttpError(400, "wait must be a time such as 30s")
            : parameters.Take("wait", ref wait);

    /// <param name="expectation">Null if the client wants no summary.</param>
    private static HttpError? TakeCounts(HttpParameters parameters, out Expectation? expectation)
    {
        bool counts = false;
        HttpError? error = parameters.Take("counts", ref counts);
        ByteString text = parameters.Take("expect");
        bool isValid = Expectation.TryParse(text.IsEmpty ? "100%" : text.ToString(), out Expectation parsed);
        expectation = counts || !text.IsEmpty ? parsed : null;
        return error
            ?? (isValid ? null : new HttpError(400, "expect must be a number, a percentage or alive"));
    }

    /// <param name="tail">See <see cref="RunFeed.Tail"/>.</param>
    private static HttpError? TakeOutput(HttpParameters parameters, out long? tail)
    {
        bool wantsOutput = false;
        int size = -1;
        HttpError? error = parameters.Take("output", ref wantsOutput) ?? parameters.Take("tail", TailSizeMax, ref size);
        tail = !wantsOutput ? null : size < 0 ? long.MaxValue : size;
        return error ?? (size == 0 ? new HttpError(400, "tail must be at least 1")
            : size > 0 && !wantsOutput ? new HttpError(400, "tail needs output=true")
            : null);
    }

    public static HttpError? TakeSignature(HttpParameters parameters, out Signature? signature)
    {
        ByteString text = parameters.Take("signature");
        byte[] bytes = new byte[Signature.Size];
        _ = Convert.FromHexString(text.Span, bytes, out int read, out int size);
        signature = read == text.Length ? Signature.Read(bytes.AsSpan(0, size)) : null;
        return text.IsEmpty || signature is not null
            ? null
            : new HttpError(400, $"signature must be {Signature.Size} bytes in hexadecimal");
    }
}
