using System;
using System.Buffers.Text;

namespace Serf.Cluster.Persistence;

/// <summary>
/// Where a file has its version and its checksums. All else is its <i>body</i>, which only the owner understands.
/// </summary>
/// <param name="version">The version that this release writes.</param>
/// <param name="sizeMax">Bytes of the longest file.</param>
/// <param name="afterDamage">A sentence for the operator: what the owner does about damage.</param>
internal abstract class FileFormat(int version, int sizeMax, string afterDamage)
{
    public int Version => version;

    public int SizeMax => sizeMax;

    public string AfterDamage => afterDamage;

    /// <returns>The version that the file's header names; 0 if it has no such header.</returns>
    public abstract int VersionOf(ReadOnlySpan<byte> file);

    /// <summary>Checks a file that is not of a later version. It may be empty, or lack its header.</summary>
    public abstract FileContent Unwrap(ReadOnlySpan<byte> file);

    /// <returns>The whole file.</returns>
    public abstract byte[] Wrap(ReadOnlySpan<byte> body);

    /// <summary>The <see cref="VersionOf"/> a file whose first line is the prefix and a decimal number.</summary>
    protected static int VersionAfter(ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> file)
    {
        if (!file.StartsWith(prefix))
        {
            return 0;
        }

        ReadOnlySpan<byte> rest = file[prefix.Length..];
        bool isNumber = Utf8Parser.TryParse(rest, out ushort number, out int size);
        return isNumber && rest[size..].StartsWith("\n"u8) ? number : 0;
    }
}

/// <summary>What a file has yielded.</summary>
/// <param name="Body">Of a damaged file, only what a checksum has shown to be intact.</param>
internal sealed record FileContent(byte[] Body, bool IsDamaged = false)
{
    public static FileContent Missing { get; } = new([]) { IsMissing = true };

    /// <summary>The file is damaged, and nothing in it can be trusted.</summary>
    public static FileContent Lost { get; } = new([], IsDamaged: true);

    public bool IsMissing { get; private init; }
}
