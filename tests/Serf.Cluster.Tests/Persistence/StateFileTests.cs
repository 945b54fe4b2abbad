using System;
using System.Collections.Generic;
using System.IO;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Format;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Fixtures;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Cluster.Tests.Persistence;

/// <summary>The rules for damage and versions, on each kind of file as release 1.20 has written it.</summary>
public sealed class StateFileTests
{
    private readonly MemoryDirectory _folder = new();
    private readonly List<string> _lines = [];

    public static TheoryData<string> Names => ["members", "kept", "removed", "votes", "signatures", "rollouts"];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_file_opens_whole_and_so_does_its_replacement(string name)
    {
        StateFile file = FileWith(name, SampleOf(name));
        FileContent content = file.Open(new ListLog(_lines));

        Assert.Null(file.Replace(content.Body));

        Assert.NotEmpty(content.Body);
        Assert.Equal(content.Body, file.Open(new ListLog(_lines)).Body);
        Assert.Empty(_lines);
        Assert.Equal([name], _folder.Files.Keys);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Each_flipped_bit_is_noticed(string name)
    {
        byte[] bytes = SampleOf(name);
        int refusedCount = 0;
        for (int bit = 0; bit < 8 * bytes.Length; bit++)
        {
            byte[] flipped = [.. bytes];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            try
            {
                Assert.True(FileWith(name, flipped).Read().IsDamaged, $"bit {bit % 8} of byte {bit / 8}");
            }
            catch (SerfException)
            {
                refusedCount++;
            }
        }

        // The version may have become 3, 5 or 9.
        Assert.InRange(refusedCount, 0, 3);
    }

    [Theory]
    [InlineData("members")]
    [InlineData("kept")]
    [InlineData("removed")]
    [InlineData("rollouts")]
    public void A_replaced_file_that_is_cut_short_is_damaged_unless_it_has_lost_nothing(string name)
    {
        byte[] bytes = SampleOf(name);
        byte[] body = FileWith(name, bytes).Read().Body;
        for (int size = 0; size < bytes.Length; size++)
        {
            FileContent content = FileWith(name, bytes[..size]).Read();

            Assert.Equal(content.IsDamaged ? [] : body, content.Body);
        }
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void A_later_version_is_refused_and_stays(string name)
    {
        byte[] bytes = name switch
        {
            "removed" => [.. "serf-removed-keys-2\n"u8],
            "signatures" => [.. "serf-signatures 2\n"u8],
            "votes" => new RecordFormat(version: 2, sizeMax: 0, "").Wrap([]),
            _ => [2, 0xFF],
        };
        StateFile file = FileWith(name, bytes);

        SerfException refusal = Assert.Throws<SerfException>(() => file.Open(new ListLog(_lines)));

        Assert.Equal(
            $"{name} is from a later release, with format version 2. Upgrade Serf, or move the file away to go on without its content",
            refusal.Message);
        Assert.Throws<InvariantException>(() => file.Replace(new byte[8]));
        Assert.Equal(bytes, Assert.Single(_folder.Files).Value);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Damage_is_reported_and_copied_and_stays_in_place(string name)
    {
        byte[] garbage = [.. "some other text, which is longer than any header\n"u8];

        FileContent content = FileWith(name, garbage).Open(new ListLog(_lines));

        Assert.Equal((true, 0), (content.IsDamaged, content.Body.Length));
        Assert.Matches($"serf: {name} is damaged.* Copy: {name}.damaged$", Assert.Single(_lines));
        Assert.Equal([garbage, garbage], _folder.Files.Values);
    }

    [Fact]
    public void A_damaged_file_is_replaced_only_once_it_has_a_copy()
    {
        byte[] garbage = new byte[100];
        StateFile file = FileWith("kept", garbage);
        _folder.Capacity = 150;

        _ = file.Open(new ListLog(_lines));
        Assert.EndsWith("It has no copy yet: no space left on device", Assert.Single(_lines), StringComparison.Ordinal);
        Assert.NotNull(file.Replace([0]));
        Assert.Equal(garbage, _folder.Files["kept"]);

        _folder.Capacity = 250;
        Assert.Null(file.Replace([0]));
        Assert.Equal(garbage, _folder.Files["kept.damaged"]);
        Assert.Equal([0], file.Read().Body);
    }

    [Fact]
    public void A_file_that_is_unreadable_or_too_long_is_refused_and_a_missing_one_is_not()
    {
        StateFile file = new(_folder, "file", new ChecksumFormat(version: 1, sizeMax: 8, ""));
        Assert.True(file.Read().IsMissing);

        _folder.Files["file"] = new byte[9];
        Assert.Contains("more than 8 bytes", Assert.Throws<SerfException>(file.Read).Message, StringComparison.Ordinal);

        _folder.Unreadable = ("file", 0);
        Assert.Equal("read file: input/output error", Assert.Throws<SerfException>(file.Read).Message);
    }

    [Theory]
    [InlineData("1.18", false)]
    [InlineData("1.19", true)]
    [InlineData("1.20", true)]
    public void The_members_of_each_release_are_read(string release, bool hasAppendix)
    {
        StoredMembers stored = StoredMembers.Decode(FileWith("members", Samples.Of("members", release)).Read().Body)!;

        StoredMembers.Entry entry = Assert.Single(stored.Entries);
        Assert.Equal(("web2", 1), (entry.Name.ToString(), entry.Gone.Tags.Count));
        Assert.Equal(hasAppendix ? ["web1"] : [], stored.OwnNames.Select(name => name.ToString()));
        Assert.Equal(hasAppendix, stored.Removals.AsSpan().IndexOf("web3"u8) >= 0);
    }

    // Release 1.19 has rotated the keys once more in the last one, which 1.20 had written.
    [Theory]
    [InlineData("1.19", 1)]
    [InlineData("1.20", 1)]
    [InlineData("1.20-then-1.19", 2)]
    public void The_removed_keys_of_each_release_are_read(string release, int count)
    {
        FileContent content = FileWith("removed", Samples.Of("removed", release)).Read();

        Assert.Equal((false, count * 65), (content.IsDamaged, content.Body.Length));
    }

    [Fact]
    public void A_damaged_list_has_every_key_and_cannot_be_written()
    {
        KeyList list = new(FileContent.Lost, countMax: 4);

        list.Remove(new byte[32]);

        Assert.True(list.Has(new byte[32]));
        Assert.Null(list.Body);
    }

    private static byte[] SampleOf(string name) => name == "kept"
        ? File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Kept/version1/kept"))
        : Samples.Of(name, "1.20");

    private StateFile FileWith(string name, byte[] bytes)
    {
        _folder.Files[name] = bytes;
        return new StateFile(_folder, name, name switch
        {
            "members" => new MemberFormat(),
            "kept" => KeptTable.Format,
            "rollouts" => RecordTable.Format,
            "removed" => new KeyListFormat("serf-removed-keys-"),
            "votes" => new RecordFormat(version: 1, sizeMax: 1 << 20, ""),
            _ => new SignatureFormat(),
        });
    }
}
