using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Fuzz.Engine;
using Xunit;

namespace Serf.Fuzz.Targets;

/// <summary>The pieces of an accepted manifest cover its files exactly, and no name leads out of the directory.</summary>
internal sealed class ManifestTarget : FuzzTarget
{
    public override IEnumerable<byte[]> Seeds()
    {
        yield return [.. "serf-files-1\u0001a\u0001"u8, .. new byte[32]];
        yield return FileManifest.Encode(
            [(new("app.tar.gz", FileManifest.PieceSize + 1, 0), new byte[64]), (new("empty", 0, 0), []), (new("b_1", 300, 0), new byte[32])]);
        yield return FileManifest.Encode([(new(".env", 1, FileModes.Private), new byte[32]), (new("-caf\u00e9 (1)@", 0, FileModes.All), [])]);
        yield return FileManifest.Encode([.. Enumerable.Range(0, 64).Select(static index => (new ManifestEntry($"{index}", 0, 0), Array.Empty<byte>()))]);
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (FileManifest.Read(input.ToArray()) is not { } manifest)
        {
            return;
        }

        long[] ends = new long[manifest.Files.Count];
        List<(ManifestEntry File, byte[] Hashes)> files = manifest.Files.ConvertAll(static file => (file, Array.Empty<byte>()));
        for (int number = 0; number < manifest.PieceCount; number++)
        {
            FilePiece piece = manifest.PieceAt(number);
            FuzzException.Check(piece.Offset == ends[piece.File] && piece.Size is > 0 and <= FileManifest.PieceSize, "a piece is misplaced");
            ends[piece.File] += piece.Size;
            files[piece.File] = (files[piece.File].File, [.. files[piece.File].Hashes, .. piece.Hash.Span]);
        }

        Assert.Equal(manifest.Files.Select(static file => file.Size), ends);
        Assert.InRange(manifest.Files.Count, 1, FileManifest.FileCountMax);
        Assert.Equal(manifest.Files.Count, manifest.Files.DistinctBy(static file => file.Name).Count());
        FuzzException.Check(
            manifest.Files.TrueForAll(static file => Path.GetFileName(file.Name) == file.Name && !file.Name.Any(char.IsControl)
                && file.Name is not ("" or "." or ".." or FileStore.ManifestName) && file.Mode is null or <= FileModes.All),
            "a name or a mode is unsafe");

        // Version 1 has no modes, and is only read.
        if (manifest.Files[0].Mode is not null)
        {
            Assert.Equal(manifest.Files, FileManifest.Read(FileManifest.Encode(files))!.Files);
        }
    }
}
