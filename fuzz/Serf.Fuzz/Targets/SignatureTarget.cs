using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Fuzz.Engine;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Simulation.Stores;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// Signatures. The first byte chooses the name of an event, the file of used signatures, or an entry of
/// <c>signers</c>. Only the name that was signed is admitted, only once, and not after damage.
/// </summary>
internal sealed class SignatureTarget : FuzzTarget, ISignatureFile, ILog
{
    private const long Now = 1_800_000_000_000;
    private const string Name = "signatures";

    private readonly string _signer;
    private readonly ByteString _signed;
    private readonly MemoryDirectory _folder = new();
    private Journal? _journal;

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
        _folder.Files.Clear();
        _ = IsAdmitted(_signed);
        return [[0, .. _signed.Span], [1, .. _folder.Files[Name]], [2, .. ByteText.ToBytes(_signer)]];
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (input.IsEmpty)
        {
            return;
        }

        ByteString content = ByteString.Copy(input[1..]);
        _folder.Files.Clear();
        switch (input[0] % 3)
        {
            case 0:
                FuzzException.Check(IsAdmitted(content) == (content == _signed), "another name than the signed one");
                FuzzException.Check(!IsAdmitted(content), "admitted twice");
                break;
            case 1:
                _folder.Files[Name] = content.Span.ToArray();
                FuzzException.Check(
                    !IsAdmitted(_signed) || !_folder.Files.ContainsKey(Name + StateFile.DamagedSuffix), "admitted after damage");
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
        _ = replaces ? _journal!.Rewrite(bytes) : _journal!.Append(bytes);
        return 1;
    }

    string? ISignatureFile.Save() => null;

    void ILog.Write(LogLevel level, string text)
    {
    }

    // Each call is a restart of the node.
    private bool IsAdmitted(ByteString wireName)
    {
        _journal = new Journal(_folder, Name, new SignatureFormat());
        UsedSignatures used;
        try
        {
            used = new(_journal.Open(this), this, Now);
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
