using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;

namespace Serf.Cluster.Queries;

/// <summary>
/// Answers queries that nodes send to each other (<c>docs/protocol/cluster.md#internal-queries</c>): about a
/// disputed name, and about keys. The application never sees them.
/// </summary>
internal sealed class InternalQueries(NodeContext node, IMemberView members, QueryResponder responder)
{
    /// <summary>Keys on a ring that peers add to: a forged packet is tried with each of them.</summary>
    public const int KeyCountMax = 256;

    /// <summary>The error for every key operation on a node with partial encryption.</summary>
    public const string PlaintextRejection = "Key operations are refused while this node sends or accepts "
        + "plaintext: set encrypt_verify_incoming and encrypt_verify_outgoing to true";

    private const string NoKeyring = "No keyring to modify (encryption not enabled)";
    private const string EmptyKeyring = "Keyring is empty (encryption not enabled)";
    private const string NoKeyringFile = "No keyring file is set: the next start undoes this change";

    // The size of the shortest key in an answer. It determines how many keys the first attempt includes.
    private const int ListedKeySizeMin = 25;

    private readonly KeyRemovals _removals = new();

    /// <summary>
    /// Whether the query is about keys, and this node's encryption is partial. The node then neither obeys
    /// nor forwards it. The sender may have no key: it could read the answer, or install a key of its own
    /// first. Forwarding would encrypt such a query for nodes that trust it, or send a new key as plaintext.
    /// </summary>
    public bool Rejects(ReadOnlySpan<byte> name) =>
        node.Swim.Options.Encryption is { IsPartial: true }
        && (name.SequenceEqual("_serf_list-keys"u8) || name.SequenceEqual("_serf_install-key"u8)
            || name.SequenceEqual("_serf_use-key"u8) || name.SequenceEqual("_serf_remove-key"u8));

    public void Handle(QueryEvent query, Instant now)
    {
        if (Rejects(query.Name.Span))
        {
            node.ThrottledLog.Write(
                now, LogLevel.Warn, $"serf: {PlaintextRejection} ({query.Name} from {query.Source})");
            KeyResponse rejection = new() { Message = Encoding.UTF8.GetBytes(PlaintextRejection) };
            Respond(query, node.Encode(rejection).ToArray(), now);
            return;
        }

        switch (query.Name.ToString())
        {
            case "_serf_ping":
                // The ack is the whole answer.
                break;
            case "_serf_conflict":
                RespondConflict(query, now);
                break;
            case "_serf_install-key" or "_serf_use-key" or "_serf_remove-key":
                ChangeKeys(query, now);
                break;
            case "_serf_list-keys":
                ListKeys(query, now);
                break;
            default:
                node.ThrottledLog.Write(now, LogLevel.Warn, $"serf: Unhandled internal query '{query.Name}'");
                break;
        }
    }

    private void Respond(QueryEvent query, ReadOnlySpan<byte> response, Instant now)
    {
        if (responder.Respond(query, response, now) is { } error)
        {
            node.ThrottledLog.Write(
                now, LogLevel.Err, $"serf: Failed to respond to query '{query.Name}': {error}");
        }
    }

    // The node whose name is disputed does not answer.
    private void RespondConflict(QueryEvent query, Instant now)
    {
        if (node.Name.Equals(query.Payload))
        {
            return;
        }

        byte[] reply = [(byte)SerfMessageType.ConflictResponse, MsgpackCode.Nil];
        if (members.Find(query.Payload) is { } member)
        {
            byte[] ip = new byte[member.Address.IpSize];
            member.Address.WriteIp(ip);
            ConflictResponse response = new()
            {
                Name = member.Name.Span,
                Address = ip,
                Port = member.Address.Port,
                Tags = member.Tags,
                Status = (long)member.Status,
                ProtocolMin = member.Versions.ProtocolMin,
                ProtocolMax = member.Versions.ProtocolMax,
                ProtocolCur = member.Versions.ProtocolCur,
                DelegateMin = member.Versions.DelegateMin,
                DelegateMax = member.Versions.DelegateMax,
                DelegateCur = member.Versions.DelegateCur,
            };
            reply = node.Encode(response).ToArray();
        }

        Respond(query, reply, now);
    }

    private void ChangeKeys(QueryEvent query, Instant now)
    {
        // A node that is killed and comes back while the query is still gossiped must not carry it out again:
        // it could remove a key that was reinstalled since then.
        node.Snapshot?.Secure(now);

        // No node checks the type byte. A request that cannot be decoded fails with an empty message.
        ReadOnlySpan<byte> payload = query.Payload;
        Keyring? keyring = node.Swim.Options.Encryption?.Keyring;
        string? rejection = "";
        if (!payload.IsEmpty && WireCodec.Read(payload[1..], out KeyRequest request) == ReadStatus.Ok)
        {
            rejection = keyring is null ? NoKeyring : ChangeKeyring(keyring, query, request.Key);
        }

        if (rejection == NoKeyring)
        {
            node.Log.Write(LogLevel.Err, $"serf: {rejection}");
        }

        if (rejection is null)
        {
            node.Effects.SaveKeyring(keyring!, (error, end) => OnKeyringSaved(query, error, end), now);
        }
        else
        {
            RespondKeyChange(query, rejection, now);
        }
    }

    private void OnKeyringSaved(QueryEvent query, string? error, Instant now)
    {
        if (error is not null)
        {
            node.Log.Write(LogLevel.Err, $"serf: {error}");
        }
        else if (!node.Effects.HasKeyringFile)
        {
            node.Log.Write(LogLevel.Warn, $"serf: {NoKeyringFile}");
        }

        if (node.State != LifecycleState.Shutdown)
        {
            RespondKeyChange(query, error, now);
        }
    }

    private void RespondKeyChange(QueryEvent query, string? error, Instant now)
    {
        // A success with a message is a warning, as in a list that was truncated.
        string? message = error ?? (node.Effects.HasKeyringFile ? null : NoKeyringFile);
        KeyResponse response = new()
        {
            Result = error is null,
            Message = message is null ? default : ByteText.ToBytes(message),
        };
        Respond(query, node.Encode(response).ToArray(), now);
    }

    /// <returns>Null, or the error.</returns>
    private string? ChangeKeyring(Keyring keyring, QueryEvent query, ReadOnlySpan<byte> key)
    {
        string change = query.Name.ToString()["_serf_".Length..];
        node.Log.Write(LogLevel.Info, $"serf: Received {change} query");
        (string purpose, string? rejection) = change switch
        {
            "install-key" when keyring.Count >= KeyCountMax && !keyring.Has(key) =>
                ("install key", $"keyring exceeds limit of {KeyCountMax} keys"),
            "install-key" when !keyring.Has(key) && _removals.IsRemovedAfter(key, query.LamportTime) =>
                ("install key", "a later request has removed this key"),
            "install-key" =>
                ("install key", keyring.Add(key) ? null : "key size must be 16, 24 or 32 bytes"),
            "use-key" =>
                ("change primary key", keyring.Use(key) ? null : "requested key is not in the keyring"),
            _ => ("remove key", keyring.Remove(key) ? null : "removing the primary key is not allowed"),
        };
        if (rejection is not null)
        {
            node.Log.Write(LogLevel.Err, $"serf: Failed to {purpose}: {rejection}");
            return rejection;
        }

        if (change == "remove-key")
        {
            _removals.Add(key, query.LamportTime);
        }

        node.Effects.Audit(new HistoryEntry(
            node.Effects.WallTime,
            change,
            ByteText.FromBytes(ForcedLeaves.Shortened(query.SourceNode.Span)),
            Detail: $"requested from {query.Source}"));
        return null;
    }

    private void ListKeys(QueryEvent query, Instant now)
    {
        if (node.Swim.Options.Encryption is not { IsOn: true } encryption)
        {
            node.Log.Write(LogLevel.Err, $"serf: {EmptyKeyring}");
            KeyResponse none = new() { Message = Encoding.UTF8.GetBytes(EmptyKeyring) };
            Respond(query, node.Encode(none).ToArray(), now);
            return;
        }

        node.Log.Write(LogLevel.Info, "serf: Received list-keys query");
        List<ByteString> keys = [];
        for (int index = 0; index < encryption.Keyring.Count; index++)
        {
            keys.Add(ByteString.FromText(Convert.ToBase64String(encryption.Keyring.KeyAt(index))));
        }

        KeyResponse response = new() { Result = true, Keys = keys, PrimaryKey = keys[0].Span };
        int sizeMax = responder.SizeMaxFor(query);

        // An original has no use for the names, and they would take the room of keys.
        response.Returned = query.WantsReport ? node.ForcedLeaves.Returned(members, now) : null;
        byte[] reply = node.Encode(response).ToArray();
        int count = Math.Min(keys.Count, sizeMax / ListedKeySizeMin);
        while (responder.SizeOf(query, reply) > sizeMax && count > 0)
        {
            response.Keys = keys.GetRange(0, count);
            response.Message = Encoding.UTF8.GetBytes(
                $"truncated key list response, showing first {count} of {keys.Count} keys");
            reply = node.Encode(response).ToArray();
            count--;
        }

        // An answer that is still too long is refused and logged. An empty list would be wrong.
        Respond(query, reply, now);
    }
}
