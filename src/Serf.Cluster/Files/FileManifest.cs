using System;
using System.Collections.Generic;
using System.Text.Unicode;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Files;

/// <summary>One file of an event.</summary>
/// <param name="Mode">Its permissions at the sender; null in version 1, and for a payload.</param>
internal sealed record ManifestEntry(string Name, long Size, uint? Mode = null);

/// <summary>The names, sizes and piece hashes of an event's files (<c>docs/protocol/files.md#manifest</c>).</summary>
internal sealed class FileManifest
{
    public const int PieceSize = 256 * 1024;
    public const int HashSize = 32;
    public const int FileCountMax = 64;
    public const long SizeMax = 4L << 30;

    /// <summary>The encoded size with the most pieces and the longest names.</summary>
    public const int EncodedSizeMax = 560 * 1024;

    private const int NameSizeMax = 255;

    // For each file: the number of its first piece, and where its hashes are in the bytes.
    private readonly List<(int FirstPiece, int Offset)> _places = [];

    private FileManifest(byte[] bytes) => Bytes = bytes;

    public byte[] Bytes { get; }

    public List<ManifestEntry> Files { get; } = [];

    /// <summary>The bytes of all files.</summary>
    public long Size { get; private set; }

    public int PieceCount { get; private set; }

    /// <summary>Its one file is a <see cref="PayloadFile"/>.</summary>
    public bool IsOfPayload => Bytes.AsSpan().StartsWith(OfPayload);

    private static ReadOnlySpan<byte> Version1 => "serf-files-1"u8;

    private static ReadOnlySpan<byte> Version2 => "serf-files-2"u8;

    private static ReadOnlySpan<byte> OfPayload => "serf-payload-1"u8;

    /// <summary>Such a name is one component of a path, and one line of text.</summary>
    public static bool IsName(string name) => name is not ("" or "." or ".." or FileStore.ManifestName)
        && ByteText.ToBytes(name) is { Length: <= NameSizeMax } bytes && Utf8.IsValid(bytes)
        && !Array.Exists(name.ToCharArray(), static one => one == '/' || char.IsControl(one));

    /// <param name="files">Each must have a mode.</param>
    public static byte[] Encode(List<(ManifestEntry File, byte[] Hashes)> files)
    {
        using ByteBuffer output = new();
        output.Write(Version2);
        foreach ((ManifestEntry file, byte[] hashes) in files)
        {
            Varint.WriteText(ByteText.ToBytes(file.Name), output);
            Varint.Write((ulong)file.Size, output);
            Varint.Write(file.Mode!.Value, output);
            output.Write(hashes);
        }

        return output.Written.ToArray();
    }

    public static byte[] EncodePayload(int size, ReadOnlySpan<byte> hashes)
    {
        using ByteBuffer output = new();
        output.Write(OfPayload);
        Varint.Write((ulong)size, output);
        output.Write(hashes);
        return output.Written.ToArray();
    }

    /// <returns>Null if the manifest is damaged, exceeds a limit, or has an invalid or repeated name.</returns>
    public static FileManifest? Read(byte[] bytes)
    {
        if (bytes.AsSpan().StartsWith(OfPayload))
        {
            return ReadOfPayload(bytes);
        }

        bool hasModes = bytes.AsSpan().StartsWith(Version2);
        if (!(hasModes || bytes.AsSpan().StartsWith(Version1)) || bytes.Length > EncodedSizeMax)
        {
            return null;
        }

        FileManifest manifest = new(bytes);
        for (int offset = Version1.Length; offset < bytes.Length;)
        {
            VarintReader reader = new(bytes.AsSpan(offset));
            ManifestEntry file = new(
                ByteText.FromBytes(reader.Text()), (long)reader.Number((ulong)(SizeMax - manifest.Size)),
                hasModes ? (uint)reader.Number(FileModes.All) : null);
            int pieceCount = (int)((file.Size + PieceSize - 1) / PieceSize);
            if (reader.IsDamaged || reader.Rest.Length < pieceCount * HashSize
                || !(hasModes ? IsName(file.Name) : IsNameOfVersion1(file.Name))
                || manifest.Files.Count == FileCountMax || manifest.Files.Exists(other => other.Name == file.Name))
            {
                return null;
            }

            offset = bytes.Length - reader.Rest.Length;
            manifest._places.Add((manifest.PieceCount, offset));
            manifest.Files.Add(file);
            manifest.Size += file.Size;
            manifest.PieceCount += pieceCount;
            offset += pieceCount * HashSize;
        }

        return manifest.Files.Count > 0 ? manifest : null;
    }

    /// <summary>Pieces are numbered through all files, and none spans two of them.</summary>
    public FilePiece PieceAt(int number)
    {
        int file = _places.FindLastIndex(place => place.FirstPiece <= number);
        int index = number - _places[file].FirstPiece;
        long offset = (long)index * PieceSize;
        string name = IsOfPayload ? PayloadFile.DiskName : Files[file].Name;
        return new FilePiece(
            file, name, offset, (int)Math.Min(PieceSize, Files[file].Size - offset),
            Bytes.AsMemory(_places[file].Offset + (index * HashSize), HashSize));
    }

    /// <returns><c>app.tar.gz</c>, or <c>app.tar.gz and 2 more</c>.</returns>
    public override string ToString() =>
        VisibleText.Of(Files[0].Name) + (Files.Count > 1 ? $" and {Files.Count - 1} more" : "");

    /// <returns><c>512 B</c>, <c>9.6 MB</c> or <c>96 MB</c>.</returns>
    public static string SizeText(long bytes)
    {
        (long unit, string name) = bytes < 1000 ? (1L, "B") : bytes < 1_000_000 ? (1000L, "kB")
            : bytes < 1_000_000_000 ? (1_000_000L, "MB") : (1_000_000_000L, "GB");
        return unit == 1 || bytes >= 10 * unit
            ? $"{bytes / unit} {name}"
            : $"{bytes / unit}.{bytes * 10 / unit % 10} {name}";
    }

    private static FileManifest? ReadOfPayload(byte[] bytes)
    {
        VarintReader reader = new(bytes.AsSpan(OfPayload.Length));
        long size = (long)reader.Number(Limits.JobPayloadSizeMax);
        int pieceCount = (int)((size + PieceSize - 1) / PieceSize);
        if (reader.IsDamaged || size == 0 || reader.Rest.Length != pieceCount * HashSize)
        {
            return null;
        }

        FileManifest manifest = new(bytes) { Size = size, PieceCount = pieceCount };
        manifest._places.Add((0, bytes.Length - reader.Rest.Length));
        manifest.Files.Add(new ManifestEntry("payload", size));
        return manifest;
    }

    private static bool IsNameOfVersion1(string name) => name.Length is > 0 and <= NameSizeMax
        && (char.IsAsciiLetterOrDigit(name[0]) || name[0] == '_')
        && Array.TrueForAll(
            name.ToCharArray(), static one => char.IsAsciiLetterOrDigit(one) || one is '.' or '_' or '+' or '~' or '-');
}

/// <summary>Where a piece belongs, and its hash.</summary>
/// <param name="File">The index of its file.</param>
/// <param name="Name">That of its file, for the <see cref="IFileHost"/>.</param>
internal sealed record FilePiece(int File, string Name, long Offset, int Size, ReadOnlyMemory<byte> Hash);
