using System;
using System.Collections.Generic;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>
/// A member that has failed or left, in a state exchange (<c>docs/protocol/results.md#selected-nodes</c>).
/// A node that starts later hears only its name otherwise, and cannot tell whether an event is for it.
/// </summary>
/// <param name="GoneAt">See <see cref="ClusterMember.GoneAt"/>.</param>
internal sealed record GoneMember(Tags Tags, ulong GoneAt)
{
    // Ten years, in seconds. The difference of two instants must not overflow.
    private const ulong AgeMax = 10UL * 365 * 24 * 3600;

    public NodeLifetime Lifetime { get; init; }

    public SignerSummary Signers { get; init; }

    /// <inheritdoc cref="ClusterMember.HasStopped"/>
    public bool HasStopped { get; init; }

    /// <summary>A retired member is not described as lasting, or peers would expect it back.</summary>
    public static GoneMember Of(ClusterMember member) => new(member.Tags, member.GoneAt)
    {
        Lifetime = member is { Lifetime: NodeLifetime.Lasting, Status: MemberStatus.Left, HasStopped: false }
            ? NodeLifetime.Unspecified
            : member.Lifetime,
        HasStopped = member.HasStopped,
        Signers = member.Signers,
    };

    /// <summary>Writes an element of the state's key <c>GoneFor</c>.</summary>
    /// <remarks>Rounded up, or an absence would stay short by passing from node to node.</remarks>
    public static void WriteAge(long milliseconds, ByteBuffer output) =>
        Varint.Write(Math.Min(((ulong)Math.Max(milliseconds, 0) + 999) / 1000, AgeMax), output);

    /// <summary>Writes an element of the state's key <c>GoneFrom</c>.</summary>
    public static void WriteAddress(in NodeAddress address, ByteBuffer output)
    {
        Span<byte> ip = stackalloc byte[16];
        Varint.WriteText(ip[..address.WriteIp(ip)], output);
        Varint.Write(address.Port, output);
    }

    public void Write(ByteString name, ByteBuffer output)
    {
        Varint.WriteText(name.Span, output);
        Varint.Write(GoneAt, output);
        WriteTags(LifetimeTag.AddTo(Signers.AddTo(Tags), Lifetime, HasStopped), output);
    }

    public static void WriteTags(Tags tags, ByteBuffer output)
    {
        Varint.Write((ulong)tags.Count, output);
        foreach ((ByteString key, ByteString value) in tags.Entries)
        {
            Varint.WriteText(key.Span, output);
            Varint.WriteText(value.Span, output);
        }
    }

    /// <summary>Reads up to the first damaged or oversized entry.</summary>
    /// <remarks>The ages or the addresses may be missing.</remarks>
    /// <param name="agesEnd">The instant up to which the peer has counted the ages.</param>
    public static List<Report> Read(in SerfPushPullView state, Instant agesEnd)
    {
        List<Report> reports = [];
        VarintReader ages = new(state.GoneFor);
        VarintReader addresses = new(state.GoneFrom);
        VarintReader parts = new(state.Gone);
        while (reports.Count < Limits.RecentIntentCountMax && !parts.Rest.IsEmpty)
        {
            ReadOnlySpan<byte> name = parts.Text();
            if (ReadAfterName(ref parts) is not { } gone || name.Length > Limits.NameSizeMax)
            {
                break;
            }

            TimeSpan age = TimeSpan.FromSeconds((long)ages.Number(AgeMax));
            Instant? since = ages.IsDamaged ? null : agesEnd + -age;
            reports.Add(new Report(ByteString.Copy(name), gone, since, ReadAddress(ref addresses)));
        }

        return reports;
    }

    /// <returns>Null if the entry is damaged or oversized.</returns>
    public static GoneMember? ReadAfterName(ref VarintReader parts)
    {
        ulong goneAt = parts.Number();
        if (ReadTags(ref parts) is not { } tags)
        {
            return null;
        }

        NodeLifetime lifetime = LifetimeTag.TakeFrom(ref tags, out bool hasStopped);
        SignerSummary signers = SignerSummary.TakeFrom(ref tags);
        return new GoneMember(tags, goneAt) { Lifetime = lifetime, HasStopped = hasStopped, Signers = signers };
    }

    /// <returns>Null if the tags are damaged or oversized.</returns>
    public static Tags? ReadTags(ref VarintReader parts)
    {
        int end = parts.Rest.Length - (2 * Limits.MetaSizeMax);
        List<KeyValuePair<ByteString, ByteString>> tags = [];
        for (ulong left = parts.Number(Limits.MetaSizeMax); left > 0 && parts.Rest.Length >= end; left--)
        {
            tags.Add(new(ByteString.Copy(parts.Text()), ByteString.Copy(parts.Text())));
        }

        return parts.IsDamaged || parts.Rest.Length < end ? null : Tags.From(tags);
    }

    /// <returns>None if the address is missing or damaged.</returns>
    public static NodeAddress ReadAddress(ref VarintReader parts)
    {
        ReadOnlySpan<byte> ip = parts.Text();
        ushort port = (ushort)parts.Number(ushort.MaxValue);
        if (parts.IsDamaged || port == 0 || !NodeAddress.TryFromBytes(ip, port, out NodeAddress address))
        {
            return default;
        }

        return address;
    }

    /// <param name="Since">When the member went; null if the peer does not say.</param>
    /// <param name="Address">Its last address; none if the peer does not say.</param>
    public sealed record Report(ByteString Name, GoneMember Gone, Instant? Since, NodeAddress Address = default);
}
