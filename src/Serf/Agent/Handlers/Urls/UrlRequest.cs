using System;
using System.Text;
using System.Text.Unicode;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Signing;
using Serf.Formats.Json;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Agent.Handlers.Urls;

/// <summary>
/// Writes an event as a POST in the binary mode of CloudEvents (<c>docs/protocol/urls.md#request</c>).
/// </summary>
/// <param name="variables">It must inherit nothing from the agent: each of its variables becomes a header.</param>
internal sealed class UrlRequest(HandlerUrl url, HandlerEnvironment variables)
{
    // The source and the ID identify an event. Not every node knows the sender, so that cannot be the source.
    private readonly byte[] _start = Encoding.ASCII.GetBytes(
        $"POST {url.Target} HTTP/1.1\r\nHost: {url.Authority}\r\nUser-Agent: Serf.Native/{ProgramVersion.Text}\r\n"
        + "ce-specversion: 1.0\r\nce-source: /serf\r\n");

    private readonly ByteBuffer _prepared = new();

    // What that request was written from. An event's admission can change while it waits.
    private (HandlerInvocation? Invocation, Admission? Admission) _preparedFor;

    // A member event has no ID of its own. It keeps this one while it is repeated.
    private (SerfEvent? Event, string Id) _lastMembers;

    /// <summary>Writes a request in advance. <see cref="TryWrite"/> uses it only for an equal invocation.</summary>
    /// <param name="invocation">Null only drops the last such request.</param>
    public void Prepare(HandlerInvocation? invocation)
    {
        _prepared.Dispose();
        Admission? admission = invocation?.Event.Admission;
        _preparedFor = invocation is not null && TryBuild(invocation, _prepared) ? (invocation, admission) : default;
    }

    /// <returns>False if a name or a tag has a NUL byte, with which a script would not run either.</returns>
    public bool TryWrite(HandlerInvocation invocation, ByteBuffer output)
    {
        if (_preparedFor != (invocation, invocation.Event.Admission))
        {
            return TryBuild(invocation, output);
        }

        _prepared.MoveTo(output);
        _preparedFor = default;
        return true;
    }

    private bool TryBuild(HandlerInvocation invocation, ByteBuffer output)
    {
        if (!variables.TryBuild(invocation))
        {
            return false;
        }

        output.Write(_start);
        WriteAttributes(invocation.Event, output);
        for (int index = 0; index < variables.Count; index++)
        {
            WriteVariable(variables.Entry(index), output);
        }

        if (invocation.Options.Auth is { } auth)
        {
            WriteHeader("Authorization: "u8, auth.Header, output);
        }

        WriteBody(invocation, output);
        return true;
    }

    private void WriteAttributes(SerfEvent serfEvent, ByteBuffer output)
    {
        (string id, ByteString name) = serfEvent switch
        {
            UserEvent user => (user.Id.ToString(), user.Name),
            QueryEvent query => ($"{query.LamportTime}-{query.Id:x8}", query.Name),
            _ => (IdOfMembers(serfEvent), default),
        };
        WriteHeader("Idempotency-Key: "u8, id, output);
        WriteHeader("ce-id: "u8, id, output);
        WriteHeader("ce-type: serf."u8, serfEvent.Kind.Label(), output);
        if (IsSubject(name.Span))
        {
            output.Write("ce-subject: "u8);
            WriteEncoded(name.Span, output);
        }

        if (serfEvent is UserEvent { SentAt: not 0 and long sentAt })
        {
            WriteHeader("ce-time: "u8, Timestamps.Text(sentAt), output);
        }
    }

    private string IdOfMembers(SerfEvent changed)
    {
        if (_lastMembers.Event != changed)
        {
            Span<byte> random = stackalloc byte[16];
            Libc.FillRandom(random);
            _lastMembers = (changed, Convert.ToHexStringLower(random));
        }

        return _lastMembers.Id;
    }

    // CloudEvents allows no other strings, and an SDK would refuse the whole event.
    private static bool IsSubject(ReadOnlySpan<byte> name)
    {
        if (name.IsEmpty || !Utf8.IsValid(name))
        {
            return false;
        }

        foreach (Rune letter in Encoding.UTF8.GetString(name).EnumerateRunes())
        {
            bool isNoncharacter = letter.Value is >= 0xFDD0 and <= 0xFDEF || (letter.Value & 0xFFFE) == 0xFFFE;
            if (Rune.IsControl(letter) || isNoncharacter)
            {
                return false;
            }
        }

        return true;
    }

    // SERF_USER_EVENT becomes Serf-User-Event. The name has only capitals, digits and underscores.
    private static void WriteVariable(ReadOnlySpan<byte> entry, ByteBuffer output)
    {
        int end = entry.IndexOf((byte)'=');
        bool beginsWord = entry.StartsWith("SERF_"u8);
        foreach (byte letter in entry[..end])
        {
            byte shown = beginsWord ? letter : (byte)char.ToLowerInvariant((char)letter);
            beginsWord = letter == '_';
            output.WriteByte(beginsWord ? (byte)'-' : shown);
        }

        output.Write(": "u8);
        WriteEncoded(entry[(end + 1)..], output);
    }

    // The percent-encoding of CloudEvents. No value can end its line, or lose its spaces.
    private static void WriteEncoded(ReadOnlySpan<byte> value, ByteBuffer output)
    {
        ReadOnlySpan<byte> digits = "0123456789ABCDEF"u8;
        foreach (byte letter in value)
        {
            if (letter is <= (byte)' ' or > (byte)'~' or (byte)'"' or (byte)'%')
            {
                output.Write([(byte)'%', digits[letter >> 4], digits[letter & 15]]);
            }
            else
            {
                output.WriteByte(letter);
            }
        }

        output.Write("\r\n"u8);
    }

    private static void WriteBody(HandlerInvocation invocation, ByteBuffer output)
    {
        if (invocation.Event is MemberEvent)
        {
            JsonWriter json = new();
            WorkerLine.Write(invocation, json);
            WriteBody("application/json", json.Written, output);
            json.Dispose();
            return;
        }

        byte[]? payload = invocation.Event is UserEvent user
            ? invocation.LargePayload ?? user.Payload
            : ((QueryEvent)invocation.Event).Payload;
        WriteBody("application/octet-stream", payload, output);
    }

    private static void WriteBody(string type, ReadOnlySpan<byte> body, ByteBuffer output)
    {
        WriteHeader("Content-Type: "u8, type, output);
        WriteHeader("Content-Length: "u8, $"{body.Length}", output);
        output.Write("\r\n"u8);
        output.Write(body);
    }

    /// <param name="value">Printable ASCII, which no other node has chosen.</param>
    private static void WriteHeader(ReadOnlySpan<byte> start, string value, ByteBuffer output)
    {
        output.Write(start);
        output.Advance(Encoding.ASCII.GetBytes(value, output.GetSpan(value.Length)));
        output.Write("\r\n"u8);
    }
}
