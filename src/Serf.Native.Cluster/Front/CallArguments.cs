using System;
using System.Collections.Generic;
using System.Collections.Immutable;
using System.Net;
using System.Runtime.CompilerServices;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Hosts;
using Serf.Once;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Native.Front;

/// <summary>Checks and copies the arguments of calls, and converts between public types and the core's.</summary>
internal static class CallArguments
{
    public static readonly TimeSpan QueryTimeoutMax = TimeSpan.FromHours(24);

    private static readonly TimeSpan _claimTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Checks the name of an event or a query. A NUL would begin a target or a signature.</summary>
    public static ByteString Name(string name, [CallerArgumentExpression(nameof(name))] string parameter = "")
    {
        ArgumentException.ThrowIfNullOrEmpty(name, parameter);
        return name.Contains('\0', StringComparison.Ordinal)
            ? throw new ArgumentException("A name must not contain NUL.", parameter)
            : ByteString.FromText(name);
    }

    public static ByteString QueryName(string name)
    {
        ByteString bytes = Name(name);
        return bytes.Span.StartsWith("_serf_"u8)
            ? throw new ArgumentException("Names that begin with _serf_ are reserved.", nameof(name))
            : bytes;
    }

    public static OutgoingEvent Event(string name, ReadOnlyMemory<byte> payload, PublishOptions? options)
    {
        ByteString bytes = Name(name);
        TagFilters? filters = options is { Tags.Count: > 0 } ? new([.. ToTags(options.Tags).Entries]) : null;
        EventTarget? target = options is null || options.Nodes.Count + options.Tags.Count == 0
            ? null
            : new EventTarget(Names(options.Nodes), filters is null ? Tags.Empty : Tags.From(filters.Anchored));
        if ((filters?.Error ?? target?.Error) is { } error)
        {
            throw new ArgumentException(error, nameof(options));
        }

        return new(bytes, Copy("event", bytes, payload), options?.Coalesce ?? false, target) { Filters = filters };
    }

    public static OutgoingEvent Job(string queue, ReadOnlyMemory<byte> payload) =>
        payload.Length > Limits.JobPayloadSizeMax
            ? throw new ArgumentException(
                $"The job has {payload.Length} bytes, and the limit is {Limits.JobPayloadSizeMax} bytes. Store the "
                + "data elsewhere, and send its key.",
                nameof(payload))
            : new OutgoingEvent(Name(queue), payload.ToArray(), false, null);

    public static QueryParameters Query(string name, ReadOnlyMemory<byte> payload, QueryOptions? options)
    {
        if (options?.Timeout is { } timeout && (timeout <= TimeSpan.Zero || timeout > QueryTimeoutMax))
        {
            throw new ArgumentOutOfRangeException(
                nameof(options), timeout, "The timeout must be above 0, and at most 24 hours.");
        }

        ByteString bytes = QueryName(name);
        QueryParameters query = new()
        {
            Name = bytes,
            Payload = Copy("query", bytes, payload),
            FilterNodes = options is null ? [] : Names(options.Nodes),
            FilterTags = options is null ? Tags.Empty : ToTags(options.Tags),
            Timeout = options?.Timeout ?? TimeSpan.Zero,
        };
        return QuerySelection.TryCreate(query, out _, out string? error)
            ? query
            : throw new ArgumentException(error, nameof(options));
    }

    public static OnceParameters Claim(string key, int voters, TimeSpan keep)
    {
        ByteString bytes = Name(key);
        ArgumentOutOfRangeException.ThrowIfLessThan(voters, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(voters, Limits.OnceVoterCountMax);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(keep, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(keep, TimeSpan.FromSeconds(OnceCoordinator.KeepSecondsMax));
        return bytes.Length <= Limits.OnceKeySizeMax
            ? new OnceParameters(bytes, voters, keep, _claimTimeout)
            : throw new ArgumentException(
                $"The key has {bytes.Length} bytes, and the limit is {Limits.OnceKeySizeMax} bytes.", nameof(key));
    }

    public static List<string> Addresses(IEnumerable<string> addresses)
    {
        ArgumentNullException.ThrowIfNull(addresses);
        List<string> all = [.. addresses];
        all.ForEach(static address => RefuseToken(address, "A join address"));
        return all.Count == 0 || all.Exists(string.IsNullOrWhiteSpace)
            ? throw new ArgumentException("A join needs addresses, and none may be empty.", nameof(addresses))
            : all;
    }

    /// <exception cref="ArgumentException">The text has a token of <c>serf invite</c>.</exception>
    public static void RefuseToken(string? text, string subject)
    {
        if (TokenText.IsIn(text ?? ""))
        {
            throw new ArgumentException(
                $"{subject} has a token from 'serf invite', which only an agent can use. An embedded node needs a "
                + "member's address in Join, and the content of its keyring file in EncryptionKey.");
        }
    }

    public static Tags ToTags(IEnumerable<KeyValuePair<string, string>> tags) => Tags.From(tags.Select(tag =>
        string.IsNullOrEmpty(tag.Key) || tag.Value is null
            ? throw new ArgumentException("A tag needs a name and a value.", nameof(tags))
            : KeyValuePair.Create(ByteString.FromText(tag.Key), ByteString.FromText(tag.Value))));

    public static Member ToMember(MemberInfo member) => ToMember(
        member.Name,
        member.Address,
        member.Status switch
        {
            MemberStatus.Alive => MemberState.Alive,
            MemberStatus.Leaving => MemberState.Leaving,
            MemberStatus.Left => MemberState.Left,
            _ => MemberState.Failed,
        },
        member.Tags);

    public static Member ToMember(ByteString name, in NodeAddress address, MemberState state, Tags tags)
    {
        ImmutableSortedDictionary<string, string>.Builder texts =
            ImmutableSortedDictionary.CreateBuilder<string, string>(StringComparer.Ordinal);
        foreach ((ByteString key, ByteString value) in tags.Entries)
        {
            if (!key.Equals(EmbeddedTag.Key))
            {
                texts[key.ToString()] = value.ToString();
            }
        }

        return new Member(name.ToString(), ToEndPoint(address), state, texts.ToImmutable());
    }

    public static IPEndPoint ToEndPoint(in NodeAddress address)
    {
        Span<byte> ip = stackalloc byte[16];
        int size = address.Canonical().WriteIp(ip);
        return new IPEndPoint(size == 0 ? new IPAddress(0L) : new IPAddress(ip[..size]), address.Port);
    }

    public static QueryOutcome ToOutcome(QuerySilence reason) => reason switch
    {
        QuerySilence.NoHandler => QueryOutcome.NoHandler,
        QuerySilence.NoOutput => QueryOutcome.NoOutput,
        QuerySilence.Failed => QueryOutcome.Failed,
        QuerySilence.TooLong => QueryOutcome.TooLong,
        _ => QueryOutcome.Missing,
    };

    private static List<ByteString> Names(IEnumerable<string> nodes) =>
        [.. nodes.Select(static node => Name(node, nameof(nodes)))];

    // The limit in effect is lower, and only the backend knows it. This one bounds the copy.
    private static byte[] Copy(string kind, ByteString name, ReadOnlyMemory<byte> payload) =>
        name.Length + (long)payload.Length is > Limits.PacketSizeMax and long size
            ? throw ClusterErrors.Invalid(
                kind, size, "by default, the limit is 512 bytes for events and 1024 for queries. Store the data "
                    + "elsewhere, and send its key")
            : payload.ToArray();
}
