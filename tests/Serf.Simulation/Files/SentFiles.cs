using System;
using System.Collections.Generic;
using System.IO.Hashing;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Primitives;

namespace Serf.Simulation.Files;

/// <summary>Files with random content, and their manifest.</summary>
internal sealed class SentFiles
{
    public SentFiles(SimRandom random, params int[] sizes)
    {
        ulong seed = random.Seed();
        foreach (int size in sizes)
        {
            byte[] bytes = new byte[size];
            for (int offset = 0; offset < size; offset += 64)
            {
                bytes[offset] = (byte)((((ulong)(offset + size) + seed) * 0x9E3779B97F4A7C15) >> 56);
                bytes[Math.Min(offset + 1, size - 1)] |= 1;
            }

            Contents.Add(($"f{seed:x}-{Contents.Count}", bytes));
        }

        Manifest = FileManifest.Read(FileManifest.Encode(Contents.ConvertAll(file =>
            (new ManifestEntry(file.Name, file.Bytes.Length, seed % 2 == 0 ? FileModes.Private : null),
                file.Bytes.Chunk(FileManifest.PieceSize).SelectMany(static piece => Hash(piece)).ToArray()))))!;
        Id = new(Hash(Manifest.Bytes));
    }

    public List<(string Name, byte[] Bytes)> Contents { get; } = [];

    public FileManifest Manifest { get; }

    public ByteString Id { get; }

    /// <summary>It is faster than the agent's hash, and no simulated node looks for collisions.</summary>
    public static byte[] Hash(ReadOnlySpan<byte> bytes)
    {
        byte[] half = XxHash128.Hash(bytes);
        return [.. half, .. half];
    }

    public byte[] Piece(int number)
    {
        FilePiece piece = Manifest.PieceAt(number);
        return Contents[piece.File].Bytes.AsSpan((int)piece.Offset, piece.Size).ToArray();
    }
}

/// <summary>An event with files. Its payload is its number.</summary>
/// <param name="Nodes">The slots that it selects; empty for all.</param>
/// <param name="IsForged">Its signature is for other files.</param>
internal sealed record FileSend(
    int Number, SentFiles Files, string Name, int[] Nodes, bool Coalesces = false, bool IsFetchOnly = false, bool IsForged = false)
{
    public const string Deploy = "deploy";
    public const string Job = "encode";

    public bool Selects(int slot) => !IsForged && (Nodes.Length == 0 || Nodes.Contains(slot));

    public override string ToString() => $"{Name} {Number} ({Files.Manifest})";
}
