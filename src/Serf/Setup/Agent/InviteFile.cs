using System;
using System.Collections.Generic;
using System.IO.Hashing;
using Serf.Agent.Files;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Setup.Formats;

namespace Serf.Setup.Agent;

/// <summary>The invites on disk (<c>docs/protocol/invites.md#file</c>). Node thread.</summary>
/// <param name="node">The name of this node.</param>
/// <param name="post">Runs an action on the node thread.</param>
internal sealed class InviteFile(string path, string node, Action<Action<Instant>> post)
{
    /// <summary>Appended to the path of the keyring file.</summary>
    public const string Suffix = ".invites";

    private const int ChecksumSize = 4;
    private const int SizeMax = 64 * 1024 * 1024;

    // Changes that the write in progress does not have. The next write has all of them.
    private List<Action<string?, Instant>> _waiting = [];
    private bool _isWriting;
    private DiskWorker? _disk;

    public List<Invite> Invites { get; private set; } = [];

    private static ReadOnlySpan<byte> Magic => "serf-invites-1\n"u8;

    // Written only for a file with an ephemeral invite.
    private static ReadOnlySpan<byte> EphemeralMagic => "serf-invites-2\n"u8;

    public static byte[] Encode(string node, List<Invite> invites)
    {
        using ByteBuffer output = new();
        bool hasEphemeral = invites.Exists(static invite => invite.IsEphemeral);
        output.Write(hasEphemeral ? EphemeralMagic : Magic);
        Varint.WriteText(ByteText.ToBytes(node), output);
        foreach (Invite invite in invites)
        {
            Varint.WriteText(invite.Key, output);
            Varint.WriteText(invite.InviterSeed, output);
            Varint.Write((ulong)invite.ExpiresAt, output);
            Varint.Write((ulong)invite.Uses, output);
            Varint.Write(invite.IsCanceled ? 1UL : 0, output);
            if (hasEphemeral)
            {
                Varint.Write(invite.IsEphemeral ? 1UL : 0, output);
            }

            Varint.Write((ulong)invite.Admitted.Count, output);
            foreach (InviteUse use in invite.Admitted)
            {
                Varint.WriteText(use.Request.ToBytes(), output);
                Varint.Write((ulong)use.At, output);
                Varint.Write(use.HasJoined ? 1UL : 0, output);
            }
        }

        return [.. output.Written, .. Crc32.Hash(output.Written)];
    }

    /// <returns>Null if the content is damaged, of another version, or of another node.</returns>
    public static List<Invite>? Decode(string node, ReadOnlySpan<byte> content)
    {
        bool hasEphemeral = content.StartsWith(EphemeralMagic);
        if (!(hasEphemeral || content.StartsWith(Magic)) || content.Length < Magic.Length + ChecksumSize
            || !content.EndsWith(Crc32.Hash(content[..^ChecksumSize])))
        {
            return null;
        }

        List<Invite> invites = [];
        VarintReader reader = new(content[Magic.Length..^ChecksumSize]);
        if (!reader.Text().SequenceEqual(ByteText.ToBytes(node)) || reader.IsDamaged)
        {
            return null;
        }

        while (!reader.Rest.IsEmpty)
        {
            Invite invite = new(
                reader.Text().ToArray(), reader.Text().ToArray(), (long)reader.Number(long.MaxValue),
                (int)reader.Number(InviteToken.UsesMax))
            {
                IsCanceled = reader.Number(1) == 1,
                IsEphemeral = hasEphemeral && reader.Number(1) == 1,
            };
            for (ulong count = reader.Number(InviteToken.UsesMax); count > 0; count--)
            {
                if (AdmissionRequest.Read(reader.Text()) is not { } request)
                {
                    return null;
                }

                invite.Admitted.Add(
                    new InviteUse(request, (long)reader.Number(long.MaxValue)) { HasJoined = reader.Number(1) == 1 });
            }

            if (reader.IsDamaged || invite.Uses == 0 || invite.Key.Length != BoxKey.Size
                || invite.InviterSeed.Length != Sodium.SeedSize)
            {
                return null;
            }

            invites.Add(invite);
        }

        return invites;
    }

    /// <summary>A file that cannot be read counts as empty, so its tokens admit nobody.</summary>
    public void Load(ILog log)
    {
        if (Libc.CheckAccess(path) == Libc.ErrorNotFound)
        {
            return;
        }

        try
        {
            Invites = Decode(node, TextFile.ReadBytes(path, "", SizeMax))
                ?? throw new SerfException($"{path} is damaged, from another node, or from a later release");
        }
        catch (SerfException exception)
        {
            log.Write(LogLevel.Warn, "agent: Earlier invites are no longer valid: " + exception.Message);
        }
    }

    /// <param name="onSynced">Receives null or the error, once the present state is on disk.</param>
    public void Save(Action<string?, Instant> onSynced)
    {
        _waiting.Add(onSynced);
        if (!_isWriting)
        {
            Write();
        }
    }

    private void Write()
    {
        (List<Action<string?, Instant>> waiting, byte[] content) = (_waiting, Encode(node, Invites));
        (_waiting, _isWriting) = ([], true);
        (_disk ??= new DiskWorker("invites")).Run(() =>
        {
            string? error = AtomicFile.Error(path, AtomicFile.WriteOrErrno(path, content));
            post(now =>
            {
                waiting.ForEach(onSynced => onSynced(error, now));
                _isWriting = false;
                if (_waiting.Count > 0)
                {
                    Write();
                }
            });
        });
    }
}
