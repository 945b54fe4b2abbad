using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Cluster.Files;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Files;

public sealed class FileFormatTests
{
    private static readonly ByteString _id = new([.. Enumerable.Repeat((byte)0xFB, 32)]);
    private static readonly ByteString _deploy = ByteString.FromText("deploy");
    private static readonly byte[] _version1 = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Manifests/version1/manifest"));

    [Fact]
    public void A_manifest_of_version_1_is_read_and_written_as_it_was()
    {
        FileManifest manifest = FileManifest.Read(_version1)!;

        Assert.Equal([new("app.tar.gz", 262147), new("empty", 0), new ManifestEntry("notes.txt", 6)], manifest.Files);
        Assert.Equal((262153L, 3), (manifest.Size, manifest.PieceCount));
        FilePiece[] pieces = [.. Enumerable.Range(0, 3).Select(manifest.PieceAt)];
        Assert.Equal([(0, 0L, 262144), (0, 262144L, 3), (2, 0L, 6)], pieces.Select(static piece => (piece.File, piece.Offset, piece.Size)));
        Assert.Equal("93becc6e9882211c3ec3708c95bcd69baab7bb59c7f4bc84ce637b88a534b783", Convert.ToHexStringLower(pieces[2].Hash.Span));
    }

    [Fact]
    public void A_manifest_of_version_2_is_read_and_written_as_it_was()
    {
        byte[] bytes = File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Manifests/version2/manifest"));

        FileManifest manifest = FileManifest.Read(bytes)!;

        Assert.Equal([new(".env", 6, 0b110_000_000), new ManifestEntry("app (1) \u00e9.tgz", 0, 0b111_101_101)], manifest.Files);
        Assert.Equal(bytes, FileManifest.Encode([(manifest.Files[0], manifest.PieceAt(0).Hash.ToArray()), (manifest.Files[1], [])]));
    }

    [Fact]
    public void The_manifest_of_a_payload_has_its_size_and_a_hash_for_each_piece()
    {
        byte[] hashes = new byte[2 * FileManifest.HashSize];
        byte[] bytes = PayloadFile.ManifestOf(new byte[262147], static _ => new byte[FileManifest.HashSize]);

        Assert.Equal([.. "serf-payload-1"u8, 0x83, 0x80, 0x10, .. hashes], bytes);
        Assert.Equal((true, 3), (FileManifest.Read(bytes)!.IsOfPayload, FileManifest.Read(bytes)!.PieceAt(1).Size));
        Assert.Null(FileManifest.Read(bytes[..^1]));
        Assert.Null(FileManifest.Read([.. bytes, 0]));
        Assert.Null(FileManifest.Read(FileManifest.EncodePayload(0, [])));
        Assert.Null(FileManifest.Read(FileManifest.EncodePayload((1 << 20) + 1, new byte[5 * FileManifest.HashSize])));
    }

    [Fact]
    public void Version_2_has_no_paths_control_characters_or_special_modes()
    {
        static FileManifest? Read(string name, uint mode = 0) => FileManifest.Read(FileManifest.Encode([(new(name, 0, mode), [])]));

        Assert.All(
            ["", ".", "..", "../a", "a/b", "/a", ".manifest", "a\n", "a\0", "a\u009b", "a\udcff", new string('\u00e9', 128)],
            static name => Assert.Null(Read(name)));
        Assert.Null(Read("a", FileModes.All + 1));
        Assert.NotNull(Read(new string('\u00e9', 127), FileModes.All));
    }

    [Fact]
    public void A_handler_keeps_a_file_without_a_mode_private() => Assert.Equal(FileModes.Private, FileModes.ForHandler(null));

    [Fact]
    public void A_manifest_that_is_cut_short_is_refused_or_has_fewer_files()
    {
        for (int size = 0; size < _version1.Length; size++)
        {
            Assert.True(FileManifest.Read(_version1[..size]) is null or { Files.Count: 1 or 2 });
        }

        Assert.Equal(2, Enumerable.Range(0, _version1.Length).Count(static size => FileManifest.Read(_version1[..size]) is not null));
    }

    [Theory]
    [InlineData("")]
    [InlineData("..")]
    [InlineData("../etc")]
    [InlineData("a/b")]
    [InlineData("/a")]
    [InlineData(".manifest")]
    [InlineData("-rf")]
    [InlineData("~root")]
    [InlineData("a b")]
    [InlineData("a\n")]
    [InlineData("a\0")]
    [InlineData("caf\u00e9")]
    public void A_manifest_with_an_unsafe_name_is_refused(string name) => Assert.Null(Manifest((name, 0)));

    [Fact]
    public void A_manifest_is_read_up_to_its_limits()
    {
        (string, long)[] largest =
            [.. Enumerable.Range(0, 64).Select(static index => ($"{index}".PadRight(255, 'x'), index == 0 ? (4L << 30) - 63 : 1))];

        Assert.Equal(16384 + 63, Manifest(largest)!.PieceCount);
        Assert.Null(Manifest([.. largest, ("more", 0)]));
        Assert.Null(Manifest(("a", 4L << 30), ("b", 1)));
        Assert.Null(Manifest((new string('x', 256), 0)));
        Assert.Null(Manifest(("a", 1), ("a", 1)));
    }

    [Fact]
    public void A_request_names_the_missing_pieces_of_its_lane()
    {
        FileSet set = new(_id);
        set.Adopt(Manifest(("a", 70L * FileManifest.PieceSize))!);
        set.Mark(11, isPresent: true);
        using ByteBuffer message = new();

        new PieceRequest(_id, Insists: true, Lane: 3, PieceRequest.MissingIn(set, 3)).Write(message);

        Assert.Equal("dc20" + Convert.ToHexStringLower(_id.Span) + "010302fd01", Convert.ToHexStringLower(message.Written));
        PieceRequest read = PieceRequest.Read(message.Written[1..])!;
        Assert.Equal([3, 19, 27, 35, 43, 51, 59, 67], Enumerable.Range(0, 1000).Where(read.Wants));
        Assert.Null(PieceRequest.Read(message.Written[1..^1]));
    }

    [Fact]
    public void A_request_for_a_part_ends_with_its_size_and_its_start()
    {
        using ByteBuffer message = new();

        new PieceRequest(_id, Insists: false, Lane: 3, PieceRequest.Only(67), PartSize: 300, Start: 5).Write(message);

        Assert.EndsWith("0003020001ac0205", Convert.ToHexStringLower(message.Written));
        PieceRequest read = PieceRequest.Read(message.Written[1..])!;
        Assert.Equal((300, 5), (read.PartSize, read.Start));
        Assert.Equal([67], Enumerable.Range(0, 1000).Where(read.Wants));
        Assert.Null(PieceRequest.Read(message.Written[1..^1]));
    }

    [Theory]
    [InlineData("dd00ac02ffff", 0, 300, 4)]
    [InlineData("dd0300", 3, 0, 3)]
    public void A_response_is_read(string hex, byte status, int number, int offset) =>
        Assert.Equal(new PieceResponse((PieceStatus)status, number, offset), PieceResponse.Read(Convert.FromHexString(hex)));

    [Theory]
    [InlineData("")]
    [InlineData("dd00")]
    [InlineData("dd0400")]
    [InlineData("dc0000")]
    [InlineData("dd008080808008")]
    public void A_damaged_response_is_refused(string hex) => Assert.Null(PieceResponse.Read(Convert.FromHexString(hex)));

    [Fact]
    public void An_event_with_files_is_selected_and_merged_by_its_filters_alone()
    {
        EventFiles files = new(_id, IsFetchOnly: false);
        EventTarget filters = new([ByteString.FromText("web1")], Tags.Empty);
        UserEvent userEvent = new(1, filters.With(files).AddTo(_deploy), null, coalesce: true);

        Assert.Equal("x" + string.Concat(Enumerable.Repeat("-_v7", 10)) + "-_s", files.TagValue.ToString());
        Assert.Equal((files, _deploy, filters.AddTo(_deploy)), (userEvent.Files, userEvent.Name, userEvent.MergeName));
        Assert.Equal(filters.With(files).Bytes, userEvent.Content.Target);
        Assert.True(userEvent.Coalesce);
    }

    [Fact]
    public void An_event_that_only_fetches_replaces_no_other()
    {
        EventTarget target = new EventTarget([], Tags.Empty).With(new EventFiles(_id, IsFetchOnly: true));

        Assert.False(new UserEvent(1, target.AddTo(_deploy), null, coalesce: true).Coalesce);
    }

    [Theory]
    [InlineData("")]
    [InlineData(".*")]
    [InlineData("x|")]
    [InlineData("y-_v7-_v7-_v7-_v7-_v7-_v7-_v7-_v7-_v7-_v7-_s")]
    [InlineData("x-_v7-_v7-_v7-_v7-_v7-_v7-_v7-_v7-_v7-_v7-_t")]
    public void An_event_with_an_invalid_ID_selects_no_node(string value)
    {
        EventTarget target = new([], Tags.From([KeyValuePair.Create(EventFiles.TagName, ByteString.FromText(value))]));
        UserEvent userEvent = new(1, target.AddTo(_deploy), null, coalesce: false);

        userEvent.CheckTarget(ByteString.FromText("web1"), Tags.Empty);

        Assert.False(userEvent.IsForThisNode);
        Assert.Equal("the ID of the files is not valid", target.Error);
    }

    [Fact]
    public void A_result_tells_how_much_is_fetched()
    {
        using ByteBuffer answer = new();

        ResultResponse.Write(7, "n"u8, new EventReport(RunState.Waiting, []) { Fetched = 400 }, 100, answer);

        Assert.Equal("07016e0e900303", Convert.ToHexStringLower(answer.Written));
        Assert.Equal(400, ResultResponse.Read(answer.Written, out _, out _)!.Fetched);
    }

    // In version 1, which is no longer written.
    private static FileManifest? Manifest(params (string Name, long Size)[] files)
    {
        using ByteBuffer bytes = new();
        bytes.Write("serf-files-1"u8);
        foreach ((string name, long size) in files)
        {
            Varint.WriteText(ByteString.FromText(name).Span, bytes);
            Varint.Write((ulong)size, bytes);
            bytes.Write(new byte[(size + FileManifest.PieceSize - 1) / FileManifest.PieceSize * FileManifest.HashSize]);
        }

        return FileManifest.Read(bytes.Written.ToArray());
    }
}
