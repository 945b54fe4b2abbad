using System;
using Serf.Cluster.Persistence;
using Serf.Primitives;

namespace Serf.Cluster.Members;

/// <summary>
/// A <see cref="ChecksumFormat"/> around <see cref="StoredMembers"/>. Releases before 1.20 wrote no checksum, so only
/// the structure of their files is checked.
/// </summary>
internal sealed class MemberFormat() : FileFormat(_checked.Version, _checked.SizeMax, _checked.AfterDamage)
{
    private static readonly ChecksumFormat _checked = new(
        version: 1, Limits.StoreFileSizeMax, "This node learns of absent and removed members from its peers again");

    public override int VersionOf(ReadOnlySpan<byte> file) => _checked.VersionOf(file);

    public override FileContent Unwrap(ReadOnlySpan<byte> file)
    {
        FileContent content = _checked.Unwrap(file);
        if (content.IsDamaged && VersionOf(file) == Version && !StoredMembers.AnnouncesChecksum(file[1..]))
        {
            content = new FileContent(file[1..].ToArray());
        }

        return StoredMembers.Decode(content.Body) is null ? FileContent.Lost : content;
    }

    public override byte[] Wrap(ReadOnlySpan<byte> body) => _checked.Wrap(body);
}
