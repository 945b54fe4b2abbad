using System;
using System.Collections.Generic;
using System.IO.Hashing;
using System.Linq;
using System.Text;
using Serf.Fuzz.Engine;
using Serf.Primitives;
using Serf.Setup.Agent;
using Serf.Setup.Formats;
using Serf.Wire.Codec;
using Xunit;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The token, the messages and the file of invites are accepted or refused, and what is accepted is the same after
/// writing and reading. The first byte chooses the parser. The input gets a valid checksum where one is needed.
/// </summary>
internal sealed class InviteTarget : FuzzTarget
{
    private static readonly byte[] _key = [.. Enumerable.Range(1, 32).Select(static number => (byte)number)];
    private static readonly byte[] _nonce = _key[..24];
    private static readonly AdmissionRequest _request =
        new(_key, ByteString.FromText("web2"), NodeAddress.FromIPv4(0x0A000002, 7946));

    public override long AllocationPerByte => 256;

    public override IEnumerable<byte[]> Seeds()
    {
        AdmissionResponse response = new("")
        {
            Keys = [ByteString.Copy(_key)], Profile = "lan", Members = [ByteString.FromText("10.0.0.1:7946")],
            SignerCount = 1, Signers = ["anna:" + Convert.ToBase64String(_key)],
        };
        Invite invite = new(_key, _key, expiresAt: 1000, uses: 2) { Admitted = { new InviteUse(_request, 900) } };
        yield return [0, .. Encoding.UTF8.GetBytes(new InviteToken(_key, _key, "10.0.0.1:7946").Text)];
        yield return [1, .. _request.ToBytes()];
        yield return [2, .. response.ToBytes(_nonce)];
        response.Advertised = NodeAddress.FromIPv4(1, 2);
        response.KnowsName = false;
        response.NameSigners = InheritedSigners.Of([new("*", response.Signers), new("mail", ["unsigned"])]);
        yield return [2, .. response.ToBytes(_nonce)];
        yield return [3, .. InviteFile.Encode("web1", [invite])[..^4]];
        yield return [4, .. InviteFrame.Of(InviteFrame.Request, _key)];
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        byte[] bytes = input.IsEmpty ? [] : input[1..].ToArray();
        switch (input.IsEmpty ? 0 : input[0] % 5)
        {
            case 0 when InviteToken.Parse(Encoding.UTF8.GetString(bytes)) is { } token:
                Assert.Equal(token.Text, InviteToken.Parse(token.Text)!.Text);
                break;
            case 1 when AdmissionRequest.Read(bytes) is { } request:
                Assert.Equal(request.ToBytes(), AdmissionRequest.Read(request.ToBytes())!.ToBytes());
                break;
            case 2 when AdmissionResponse.Read(bytes, _nonce)?.ToBytes(_nonce) is { } written:
                Assert.Equal(written, AdmissionResponse.Read(written, _nonce)!.ToBytes(_nonce));
                break;
            case 3 when InviteFile.Decode("web1", [.. bytes, .. Crc32.Hash(bytes)]) is { } invites:
                byte[] file = InviteFile.Encode("web1", invites);
                Assert.Equal(file, InviteFile.Encode("web1", InviteFile.Decode("web1", file)!));
                break;
            case 4 when InviteFrame.Read(InviteFrame.Request, bytes, out ReadOnlySpan<byte> body) == ReadStatus.Ok:
                Assert.True(bytes.AsSpan().StartsWith(InviteFrame.Of(InviteFrame.Request, body)));
                Assert.InRange(body.Length, 0, InviteFrame.RequestSizeMax);
                break;
        }
    }
}
