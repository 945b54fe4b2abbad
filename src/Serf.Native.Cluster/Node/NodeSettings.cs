using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Hosts;
using Serf.Native.Front;
using Serf.Primitives;
using Serf.Swim;
using Serf.Wire.Crypto;
using Serf.Wire.Framing;
using Serf.Wire.Messages;

namespace Serf.Native.Node;

/// <summary>A checked copy of the options that do not concern sockets or files.</summary>
internal sealed class NodeSettings
{
    /// <summary>For errors. In a configuration, a bare number counts days.</summary>
    public const string DurationFormat = "Write a duration as hours:minutes:seconds, such as 00:00:04.";

    /// <summary>Larger tags leave no room for the release, and members would take the node for an original.</summary>
    private const int TagsSizeMax = 507;

    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public NodeSettings(SerfNodeOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        Name = ByteString.FromText(options.Name ?? "");
        ByteString label = ByteString.FromText(options.Label ?? "");
        CallArguments.RefuseToken(options.Name, nameof(options.Name));
        CallArguments.RefuseToken(options.Label, nameof(options.Label));
        CallArguments.RefuseToken(options.DataDirectory, nameof(options.DataDirectory));
        CallArguments.RefuseToken(options.EncryptionKey, nameof(options.EncryptionKey));
        string? keyError = ReadKeys(options.EncryptionKey ?? "", out List<byte[]> keys);
        Keys = keys;
        Join = new(
            options.Join.Count == 0 ? [] : JoinList.Split(CallArguments.Addresses(options.Join)),
            Replays: false,
            options.RetryInterval,
            CountMax: 0);
        JoinTimeout = options.JoinTimeout;
        string? error = NodeName.Error(Name.Span, isStrict: false)
            ?? keyError
            ?? (label.Length > Label.SizeMax
                ? $"Label has {label.Length} bytes, and the limit is {Label.SizeMax} bytes."
            : options.RetryInterval <= TimeSpan.Zero ? "RetryInterval must be above 0."
            : JoinTimeout < TimeSpan.Zero || JoinTimeout > TimeSpan.FromDays(1)
                ? "JoinTimeout must be 0 to 1 day. " + DurationFormat
            : !Enum.IsDefined(options.Profile) ? $"There is no profile {options.Profile}."
            : !Enum.IsDefined(options.Lifetime) ? $"There is no lifetime {options.Lifetime}."
            : SizeError(nameof(options.EventSizeLimit), options.EventSizeLimit)
                ?? SizeError(nameof(options.QuerySizeLimit), options.QuerySizeLimit) ?? AddressError(Join.Addresses));
        if (error is not null)
        {
            throw new ArgumentException(TokenText.Hide(error), nameof(options));
        }

        Tags tags = CallArguments.ToTags(options.Tags);
        NodeLifetime lifetime = options.Lifetime == MemberLifetime.Lasting ? NodeLifetime.Lasting
            : options.Lifetime == MemberLifetime.Ephemeral ? NodeLifetime.Ephemeral
            : NodeLifetime.Unspecified;
        Cluster = new SerfOptions
        {
            Tags = TagsError(tags, lifetime) is { } invalid ? throw invalid : Marked(tags, lifetime),
            Lifetime = lifetime,
            RejoinsAfterLeave = lifetime == NodeLifetime.Lasting,
            MissesServers = true,
            CoalescePeriod = TimeSpan.Zero,
            EventHandoverTimeout = NodeRunner.EventHandoverTimeout,
            UserEventSizeMax = options.GivenEventSizeLimit,
            QuerySizeMax = options.QuerySizeLimit,
            ExpectsPeers = Join.Addresses.Count > 0,
            HasSeeds = Join.Addresses.Count > 0,
            JoinAddressCount = new HashSet<string>(Join.Addresses).Count,
        };
        SwimOptions profile = options.Profile == NetworkProfile.Wan ? SwimOptions.Wan
            : options.Profile == NetworkProfile.Local ? SwimOptions.Local
            : SwimOptions.Lan;
        Swim = profile with { Label = label };
    }

    /// <summary>Empty for the default.</summary>
    public ByteString Name { get; }

    /// <summary>The primary key comes first. Empty for none.</summary>
    public List<byte[]> Keys { get; }

    public RetryJoinOptions Join { get; }

    public TimeSpan JoinTimeout { get; }

    public SerfOptions Cluster { get; }

    /// <summary>Without the name, the addresses and the keys.</summary>
    public SwimOptions Swim { get; }

    public static ArgumentException? TagsError(Tags tags, NodeLifetime lifetime) =>
        TokenText.RefusalOf(tags) is { } refusal ? new ArgumentException($"The tags are refused: {refusal}.")
        : TagsCodec.Encode(LifetimeTag.AddTo(tags, lifetime), SerfOptions.ProtocolVersionMax).Length
            is > TagsSizeMax and int size
            ? ClusterErrors.TagsTooLarge(size, TagsSizeMax)
            : null;

    /// <summary>Adds the <see cref="EmbeddedTag"/> if the application's tags leave room for it.</summary>
    public static Tags Marked(Tags tags, NodeLifetime lifetime) =>
        EmbeddedTag.AddTo(tags) is { } marked && TagsError(marked, lifetime) is null ? marked : tags;

    // A keyring file is such a list too, with brackets and quotes.
    private static string? ReadKeys(string text, out List<byte[]> keys)
    {
        string list = KeyringText.Bare(text).TrimStart('[').TrimEnd(']').Replace('"', ' ');
        string? error = KeyringText.ParseList(list, out keys, out int count);
        int wrong = keys.FindIndex(static key => !Keyring.IsKeySize(key.Length));
        string subject = count <= 1 ? "EncryptionKey" : $"Key {(wrong < 0 ? keys.Count : wrong) + 1} of EncryptionKey";
        return count > InternalQueries.KeyCountMax
            ? $"EncryptionKey has {count} keys, and the limit is {InternalQueries.KeyCountMax}."
            : wrong >= 0 || (count == 0 && !string.IsNullOrWhiteSpace(text))
                ? $"{subject} has {(wrong < 0 ? 0 : keys[wrong].Length)} bytes, and must have 16, 24 or 32."
            : error is null ? null
            : $"{subject} is not Base64: {error}";
    }

    private static string? SizeError(string option, int size) => size is < 1 or > Limits.UserEventSizeMax
        ? $"{option} is {size} bytes, and must be 1 to {Limits.UserEventSizeMax}."
        : null;

    // The node would retry such an address for ever.
    private static string? AddressError(IReadOnlyList<string> addresses)
    {
        foreach (string text in addresses)
        {
            if (JoinAddress.Split(text, 1, out string host, out ushort port) is not null
                || !(JoinAddress.IsName(host) || JoinAddress.TryReadAddress(host, port, out _)))
            {
                string shown = KeyText.IsIn(text, static _ => false) ? KeyText.Hidden : $"'{text}'";
                return $"The join address {shown} is not host or host:port.";
            }
        }

        return null;
    }
}
