using Serf.Primitives;
using Serf.Swim.Membership;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>A member as clients see it (<c>docs/protocol/rpc.md#members</c>).</summary>
/// <param name="Status">The string that the agent sends, such as <c>alive</c>.</param>
internal record struct RpcMember(
    ByteString Name, NodeAddress Address, Tags Tags, string Status, NodeVersions Versions) : IRecord
{
    private bool _isExpected;

    internal RpcMember(MemberInfo member, bool isDetailed)
        : this(member.Name, member.Address, member.Tags, member.Status.Label(), member.Versions)
    {
        IsDetailed = isDetailed;
        if (isDetailed)
        {
            Release = member.Release.ToString();
            Since = member.Since;
            Reason = member.Reason;
            HasUnknownTags = member.HasUnknownTags;
            Lifetime = member.Lifetime;
            _isExpected = member.IsExpected;
            IsOverdue = member.IsOverdue;
            NeedsSignatures = member.Signers.TextForClients();
        }
    }

    /// <summary>Whether to write the fields below. Only clients of this program ask for them.</summary>
    public bool IsDetailed { get; set; }

    /// <summary>The release of Serf.Native that the member runs. Empty if it runs another program.</summary>
    public string Release { get; set; } = "";

    /// <inheritdoc cref="MemberInfo.Since"/>
    public long Since { get; set; }

    /// <inheritdoc cref="MemberInfo.Reason"/>
    public string Reason { get; set; } = "";

    /// <inheritdoc cref="MemberInfo.HasUnknownTags"/>
    public bool HasUnknownTags { get; set; }

    /// <inheritdoc cref="MemberInfo.IsOverdue"/>
    public bool IsOverdue { get; set; }

    /// <summary>The entries of its <c>signers</c>, with the hints of their keys; <c>*</c> if unknown.</summary>
    public string NeedsSignatures { get; set; } = "";

    /// <summary>The original reports none.</summary>
    public NodeLifetime Lifetime { get; set; }

    /// <summary>It is absent and expected back. Without a lifetime, the status tells that.</summary>
    public readonly bool IsExpected => Lifetime == NodeLifetime.Unspecified ? Status == "failed" : _isExpected;

    /// <summary>As it will be listed when its agent has stopped.</summary>
    public readonly RpcMember AsStopped() =>
        this with { Status = "left", _isExpected = Lifetime == NodeLifetime.Lasting };

    /// <summary>Empty if the lifetime is unspecified.</summary>
    public readonly string LifetimeLabel =>
        Lifetime == NodeLifetime.Lasting ? "lasting" : Lifetime == NodeLifetime.Ephemeral ? "ephemeral" : "";

    /// <summary>The status for people: <c>stopped</c> and <c>vanished</c> where it would mislead.</summary>
    public readonly string Condition => Status switch
    {
        "left" when IsExpected => "stopped",
        "failed" when !IsExpected => "vanished",
        _ => Status,
    };

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        byte[]? ip = fields.Bytes(1, "Addr"u8, IpOf(Address));
        NodeVersions versions = Versions;
        byte delegateCur = fields.Number(10, "DelegateCur"u8, versions.DelegateCur);
        byte delegateMax = fields.Number(9, "DelegateMax"u8, versions.DelegateMax);
        byte delegateMin = fields.Number(8, "DelegateMin"u8, versions.DelegateMin);
        if (fields.Includes(Lifetime != NodeLifetime.Unspecified))
        {
            _isExpected = fields.Flag(16, "Expected"u8, _isExpected);
            Lifetime = fields.Text(15, "Lifetime"u8, LifetimeLabel) switch
            {
                "lasting" => NodeLifetime.Lasting,
                "ephemeral" => NodeLifetime.Ephemeral,
                _ => NodeLifetime.Unspecified,
            };
        }

        Name = fields.Text(0, "Name"u8, Name);
        if (fields.Includes(!string.IsNullOrEmpty(NeedsSignatures)))
        {
            NeedsSignatures = fields.Text(17, "NeedsSignatures"u8, NeedsSignatures);
        }

        IsOverdue = fields.Flag(18, "Overdue"u8, IsOverdue, isOptional: true);
        ushort port = fields.Number(2, "Port"u8, (ushort)Address.Port);
        byte protocolCur = fields.Number(7, "ProtocolCur"u8, versions.ProtocolCur);
        byte protocolMax = fields.Number(6, "ProtocolMax"u8, versions.ProtocolMax);
        byte protocolMin = fields.Number(5, "ProtocolMin"u8, versions.ProtocolMin);
        if (fields.Includes(IsDetailed))
        {
            Reason = fields.Text(13, "Reason"u8, Reason);
            Release = fields.Text(11, "Release"u8, Release);
            Since = fields.Number(12, "Since"u8, Since);
        }

        Status = fields.Text(4, "Status"u8, Status);

        // A member without tags has an empty map, where a request has nil.
        Tags? tags = Tags ?? Tags.Empty;
        fields.Tags(3, "Tags"u8, ref tags);
        Tags = tags ?? Tags.Empty;
        HasUnknownTags = fields.Flag(14, "UnknownTags"u8, HasUnknownTags, isOptional: true);

        // Bytes that are not a valid address are treated as no address, as in the original's client.
        Address = NodeAddress.TryFromBytes(ip, port, out NodeAddress address)
            ? address
            : default(NodeAddress).WithPort(port);
        Versions = new(protocolMin, protocolMax, protocolCur, delegateMin, delegateMax, delegateCur);
    }

    private static byte[]? IpOf(NodeAddress address)
    {
        if (address.IpSize == 0)
        {
            return null;
        }

        byte[] ip = new byte[address.IpSize];
        address.WriteIp(ip);
        return ip;
    }
}
