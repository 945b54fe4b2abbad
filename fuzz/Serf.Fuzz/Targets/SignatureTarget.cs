using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Fuzz.Engine;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// Signatures. The first byte chooses the name of an event, the file of used signatures, or an entry of
/// <c>signers</c>. Only the name that was signed is admitted, and only once.
/// </summary>
internal sealed class SignatureTarget : FuzzTarget, ISignatureFile
{
    private const long Now = 1_800_000_000_000;

    private readonly string _signer;
    private readonly ByteString _signed;
    private byte[] _file = [];

    public SignatureTarget()
    {
        byte[] key = Sodium.PrivateKeyOf(new byte[Sodium.SeedSize]);
        byte[] publicKey = key[Sodium.SeedSize..];
        EventTarget target = new([ByteString.FromText("web1")], Tags.Empty);
        SignedContent content = new(SignedKind.Event, ByteString.FromText("deploy"), target.Bytes);
        _signer = "anna:" + Convert.ToBase64String(publicKey);
        _signed = target.AddTo(Signature.Make(
            content, Now * 1000, TimeSpan.FromHours(1), publicKey, message => Sodium.Sign(key, message)).AddTo(content.Name));
    }

    long ISignatureFile.SavedCount => 0;

    public override IEnumerable<byte[]> Seeds()
    {
        _file = [];
        _ = IsAdmitted(_signed);
        return [[0, .. _signed.Span], [1, .. _file], [2, .. ByteText.ToBytes(_signer)]];
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (input.IsEmpty)
        {
            return;
        }

        ByteString content = ByteString.Copy(input[1..]);
        _file = input[0] % 3 == 1 ? content.Span.ToArray() : [];
        switch (input[0] % 3)
        {
            case 0:
                FuzzException.Check(IsAdmitted(content) == (content == _signed), "another name than the signed one");
                FuzzException.Check(!IsAdmitted(content), "admitted twice");
                break;
            case 1:
                _ = IsAdmitted(_signed);
                FuzzException.Check(!IsAdmitted(_signed), "admitted twice");
                break;
            default:
                FuzzException.Check(
                    Signer.Parse(content.ToString(), out _) is null or { Key.Length: 32 }, "a key of another size");
                break;
        }
    }

    long ISignatureFile.Add(ReadOnlySpan<byte> bytes, bool replaces)
    {
        _file = replaces ? [.. bytes] : [.. _file, .. bytes];
        return 1;
    }

    string? ISignatureFile.Save() => null;

    // Each call is a restart of the node.
    private bool IsAdmitted(ByteString wireName)
    {
        UsedSignatures used;
        try
        {
            used = new(_file, this, Now);
        }
        catch (SerfException)
        {
            return false;
        }

        SignatureGate gate = new(Sodium.Verify, used, this) { Signers = new([new("*", [_signer])]) };
        UserEvent userEvent = new(1, wireName, null, coalesce: false);
        userEvent.CheckTarget(default, Tags.Empty);
        return gate.Admit(userEvent, Now)!.Rejection is null;
    }
}
