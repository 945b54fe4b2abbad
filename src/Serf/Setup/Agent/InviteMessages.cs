using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Serf.Agent.Signing;
using Serf.Agent.State;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Setup.Formats;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Framing;

namespace Serf.Setup.Agent;

/// <summary>The header of both messages (<c>docs/protocol/invites.md#exchange</c>).</summary>
internal static class InviteFrame
{
    public const byte Request = 222;
    public const byte Response = 223;
    public const int HeaderSize = 6;
    public const int RequestSizeMax = 1200;
    public const int ResponseSizeMax = 256 * 1024;

    private const byte Version = 1;

    public static byte[] Of(byte type, ReadOnlySpan<byte> body)
    {
        byte[] frame = [type, Version, 0, 0, 0, 0, .. body];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(2), body.Length);
        return frame;
    }

    /// <param name="bytes">What has arrived so far.</param>
    public static ReadStatus Read(byte type, ReadOnlySpan<byte> bytes, out ReadOnlySpan<byte> body)
    {
        body = default;
        if (bytes.Length < HeaderSize)
        {
            return ReadStatus.NeedMore;
        }

        long size = HeaderSize + (long)BinaryPrimitives.ReadUInt32BigEndian(bytes[2..]);
        ReadStatus status = bytes[0] != type || bytes[1] != Version ? ReadStatus.Mismatch
            : size > (type == Request ? RequestSizeMax : ResponseSizeMax) ? ReadStatus.TooLarge
            : size > bytes.Length ? ReadStatus.NeedMore
            : ReadStatus.Ok;
        body = status == ReadStatus.Ok ? bytes[HeaderSize..(int)size] : default;
        return status;
    }

    public static void WriteAddress(in NodeAddress address, ByteBuffer output)
    {
        Span<byte> ip = stackalloc byte[16];
        Varint.WriteText(ip[..address.Canonical().WriteIp(ip)], output);
        Varint.Write(address.Port, output);
    }

    /// <returns>None if the address is damaged.</returns>
    public static NodeAddress ReadAddress(ref VarintReader reader) =>
        NodeAddress.TryFromBytes(reader.Text(), (ushort)reader.Number(ushort.MaxValue), out NodeAddress address)
            ? address
            : default;
}

/// <summary>The content of the new node's box.</summary>
/// <param name="Key">The public key to which the response is encrypted.</param>
/// <param name="Address">The address that the node will advertise.</param>
internal sealed record AdmissionRequest(byte[] Key, ByteString Name, NodeAddress Address)
{
    /// <summary>The node has the files of a member, so only its own cluster may admit it.</summary>
    public bool IsBack { get; init; }

    /// <summary>The cluster of a node that is back; empty if its data has no ID.</summary>
    public ByteString ClusterId { get; init; }

    /// <returns>Null if the content is damaged.</returns>
    public static AdmissionRequest? Read(ReadOnlySpan<byte> content)
    {
        VarintReader reader = new(content);
        AdmissionRequest request =
            new(reader.Text().ToArray(), ByteString.Copy(reader.Text()), InviteFrame.ReadAddress(ref reader))
            {
                IsBack = !reader.Rest.IsEmpty && reader.Number() == 1,
                ClusterId = reader.Rest.IsEmpty ? default : ByteString.Copy(reader.Text()),
            };
        return reader.IsDamaged || request.Key.Length != BoxKey.Size || request.Address.IsNone ? null : request;
    }

    public byte[] ToBytes()
    {
        using ByteBuffer output = new();
        Varint.WriteText(Key, output);
        Varint.WriteText(Name.Span, output);
        InviteFrame.WriteAddress(Address, output);
        if (IsBack || !ClusterId.IsEmpty)
        {
            Varint.Write(IsBack ? 1u : 0, output);
        }

        if (!ClusterId.IsEmpty)
        {
            Varint.WriteText(ClusterId.Span, output);
        }

        return output.Written.ToArray();
    }
}

/// <summary>The content of the inviter's box.</summary>
/// <param name="Refusal">Why the node is not admitted; empty if it is.</param>
internal sealed record AdmissionResponse(string Refusal)
{
    /// <summary>A longer <c>run_signers</c> is not passed on. These need less than 40 kB.</summary>
    public const int SignerCountMax = 256;

    /// <summary>The keyring, the primary key first.</summary>
    public List<ByteString> Keys { get; init; } = [];

    public string ClusterLabel { get; init; } = "";

    public string Profile { get; init; } = "";

    /// <summary>Addresses of some live members.</summary>
    public List<ByteString> Members { get; init; } = [];

    /// <summary>The length of the inviter's <c>run_signers</c>; negative if its release does not tell.</summary>
    public int SignerCount { get; init; } = -1;

    /// <summary>Those of its entries that were sent and that this release understands, as <c>NAME:KEY</c>.</summary>
    public List<string> Signers { get; init; } = [];

    /// <summary>The invite is for ephemeral nodes. It is sent after the signers.</summary>
    public bool IsEphemeral { get; set; }

    /// <summary>The address that the inviter advertises; none if its release does not tell.</summary>
    public NodeAddress Advertised { get; set; }

    /// <summary>Whether the inviter has a member of the node's name; null if its release does not tell.</summary>
    public bool? KnowsName { get; set; }

    /// <summary>Empty if the inviter has none.</summary>
    public ByteString ClusterId { get; set; }

    /// <summary>It is left out if it is empty, and nothing follows.</summary>
    public RemovedSigners Removed { get; set; } = new();

    /// <summary>They are left out if there are none, and nothing follows.</summary>
    public InheritedNames Names { get; set; } = InheritedNames.None;

    /// <summary>Who may sign which name; null if the inviter's release does not tell.</summary>
    public InheritedSigners? NameSigners { get; set; }

    /// <param name="nonce">The nonce of the request.</param>
    /// <returns>Null if the content is damaged, or belongs to another request.</returns>
    public static AdmissionResponse? Read(ReadOnlySpan<byte> content, ReadOnlySpan<byte> nonce)
    {
        VarintReader reader = new(content);
        bool isForRequest = reader.Text().SequenceEqual(nonce);
        AdmissionResponse response = new(ByteText.FromBytes(reader.Text()))
        {
            Keys = ReadList(ref reader),
            ClusterLabel = ByteText.FromBytes(reader.Text()),
            Profile = ByteText.FromBytes(reader.Text()),
            Members = ReadList(ref reader),
            SignerCount = reader.Rest.IsEmpty ? -1 : (int)reader.Number(int.MaxValue),
        };
        List<ByteString> signers = response.SignerCount < 0 ? [] : ReadList(ref reader);
        if (signers.Count > Math.Clamp(response.SignerCount, 0, SignerCountMax))
        {
            return null;
        }

        response.IsEphemeral = !reader.Rest.IsEmpty && reader.Number() == 1;
        response.Advertised = reader.Rest.IsEmpty ? default : InviteFrame.ReadAddress(ref reader);
        if (!response.Advertised.IsNone && !reader.Rest.IsEmpty)
        {
            response.KnowsName = reader.Number() == 1;
            response.ClusterId = ByteString.Copy(reader.Text());
            if (!response.TryReadRights(ref reader))
            {
                return null;
            }
        }

        foreach (ByteString text in signers)
        {
            if (Signer.Parse(ByteText.FromBytes(text.Span), out _, out string bare) is not null)
            {
                response.Signers.Add(bare);
            }
        }

        bool isUsable = response.Refusal.Length > 0
            || (response.Keys.Count > 0 && response.Keys.TrueForAll(static key => Keyring.IsKeySize(key.Length))
                && ByteText.ToBytes(response.ClusterLabel).Length <= Label.SizeMax
                && response.ClusterId.Length is 0 or ClusterFile.IdSize && response.Names.IsValid
                && response.Members.TrueForAll(static member => InviteToken.IsAddress(member.ToString())));
        return isForRequest && isUsable && !reader.IsDamaged ? response : null;
    }

    public Keyring ToKeyring()
    {
        Keyring keyring = new();
        Keys.ForEach(key => keyring.Add(key.Span));
        return keyring;
    }

    /// <inheritdoc cref="Read" path="/param"/>
    public byte[] ToBytes(ReadOnlySpan<byte> nonce)
    {
        using ByteBuffer output = new();
        Varint.WriteText(nonce, output);
        Varint.WriteText(ByteText.ToBytes(Refusal), output);
        WriteList(Keys, output);
        Varint.WriteText(ByteText.ToBytes(ClusterLabel), output);
        Varint.WriteText(ByteText.ToBytes(Profile), output);
        WriteList(Members, output);
        if (SignerCount >= 0)
        {
            Varint.Write((ulong)SignerCount, output);
            WriteList(Signers.ConvertAll(ByteString.FromText), output);
            if (IsEphemeral || !Advertised.IsNone)
            {
                Varint.Write(IsEphemeral ? 1u : 0, output);
            }

            if (!Advertised.IsNone)
            {
                InviteFrame.WriteAddress(Advertised, output);
            }

            if (!Advertised.IsNone && KnowsName is { } knowsName)
            {
                Varint.Write(knowsName ? 1u : 0, output);
                Varint.WriteText(ClusterId.Span, output);
                WriteRights(output);
            }
        }

        return output.Written.ToArray();
    }

    /// <returns>False if they are damaged.</returns>
    private bool TryReadRights(ref VarintReader reader)
    {
        Removed = reader.Rest.IsEmpty ? new() : RemovedSigners.Read(ref reader);
        if (!reader.Rest.IsEmpty)
        {
            Names = new(ReadTexts(ref reader), ReadTexts(ref reader));
        }

        if (!reader.Rest.IsEmpty)
        {
            Names = Names with { OmittedCount = (int)reader.Number(int.MaxValue) };
        }

        if (reader.Rest.IsEmpty)
        {
            return true;
        }

        NameSigners = InheritedSigners.Read(ref reader);
        return NameSigners is not null;
    }

    // A field is left out if it is empty, and nothing follows.
    private void WriteRights(ByteBuffer output)
    {
        bool hasCount = NameSigners is not null || Names.OmittedCount > 0;
        bool hasNames = hasCount || !Names.IsEmpty;
        if (hasNames || !Removed.IsEmpty)
        {
            Removed.Write(output);
        }

        if (hasNames)
        {
            WriteList(Names.Open.ConvertAll(ByteString.FromText), output);
            WriteList(Names.Exceptions.ConvertAll(ByteString.FromText), output);
        }

        if (hasCount)
        {
            Varint.Write((ulong)Names.OmittedCount, output);
        }

        NameSigners?.Write(output);
    }

    private static void WriteList(List<ByteString> items, ByteBuffer output)
    {
        Varint.Write((ulong)items.Count, output);
        items.ForEach(item => Varint.WriteText(item.Span, output));
    }

    private static List<string> ReadTexts(ref VarintReader reader) =>
        ReadList(ref reader).ConvertAll(static text => ByteText.FromBytes(text.Span));

    private static List<ByteString> ReadList(ref VarintReader reader)
    {
        List<ByteString> items = [];
        for (ulong count = reader.Number((ulong)reader.Rest.Length); count > 0 && !reader.IsDamaged; count--)
        {
            items.Add(ByteString.Copy(reader.Text()));
        }

        return items;
    }
}
