using System;
using System.Collections.Generic;
using System.Text.Unicode;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Jobs;
using Serf.Jobs.Handlers;
using Serf.Primitives;

namespace Serf.Formats.Json;

/// <summary>
/// An event as a worker reads it: one JSON object per line (<c>docs/event-handlers.md#persistent-handlers</c>).
/// </summary>
internal static class WorkerLine
{
    public static void Write(HandlerInvocation invocation, JsonWriter json)
    {
        json.Clear();
        json.BeginObject();
        json.Text("event"u8, invocation.Event.Kind.Label());
        switch (invocation.Event)
        {
            case UserEvent user:
                json.Text("id"u8, user.Id.ToString());
                WriteMessage(user.Name, user.LamportTime, invocation.LargePayload ?? user.Payload, json);
                json.Number("attempt"u8, invocation.Attempt);
                if (user.SentAt != 0)
                {
                    json.Text("time"u8, Timestamps.Text(user.SentAt));
                }

                WriteSender(user.Sender, json);
                if (user.Trace is { } trace)
                {
                    json.Text("traceparent"u8, trace);
                }

                _ = invocation.FilePath is { } file ? json.Text("file"u8, file) : json;
                break;
            case QueryEvent query:
                WriteMessage(query.Name, query.LamportTime, query.Payload, json);
                WriteSender(query.SourceNode, json);
                break;
            case MemberEvent changed:
                WriteMembers(changed.Members, json);
                break;
        }

        // An event that has waited for the clock is valid by the time of its run.
        Admission? admission = invocation.Event.Admission;
        WriteSigner(admission is { IsInDoubt: true } ? admission with { Rejection = null } : admission, json);
        _ = invocation.Retry?.Signer is { } retrier ? json.Text("retry_signer"u8, retrier.Name) : json;
        json.EndObject();
    }

    public static void WriteSigner(Admission? admission, JsonWriter json)
    {
        _ = admission?.Signer is { } signer ? json.Text("signer"u8, signer.Name) : json;
        _ = admission?.Rejection is { } rejection ? json.Text("refused"u8, rejection) : json;
    }

    /// <summary>The fields that user events and queries share.</summary>
    public static void WriteMessage(ByteString name, ulong time, byte[]? payload, JsonWriter json)
    {
        json.Text("name"u8, name.Span);
        json.Number("ltime"u8, time);
        bool isText = Utf8.IsValid(payload);
        json.Key(isText ? "payload"u8 : "payload_base64"u8);
        if (isText)
        {
            json.Text(payload ?? []);
        }
        else
        {
            json.Text(Convert.ToBase64String(payload!));
        }
    }

    /// <param name="name">Empty if it is not known.</param>
    public static void WriteSender(ByteString name, JsonWriter json)
    {
        if (!name.IsEmpty)
        {
            json.Text("sender"u8, name.Span);
        }
    }

    private static void WriteMembers(IReadOnlyList<MemberInfo> members, JsonWriter json)
    {
        json.Key("members"u8);
        json.BeginArray();
        foreach (MemberInfo member in members)
        {
            json.BeginObject();
            json.Text("name"u8, member.Name.Span);
            json.Text("addr"u8, member.Address.IpText());
            json.Key("tags"u8).Texts(member.Tags.Entries);
            json.EndObject();
        }

        json.EndArray();
    }
}
