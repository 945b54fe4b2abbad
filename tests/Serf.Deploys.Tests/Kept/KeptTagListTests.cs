using System.Collections.Generic;
using Serf.Deploys.Kept;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Deploys.Tests.Kept;

public sealed class KeptTagListTests
{
    private const string Commit = "0123456789abcdef0123456789abcdef01234567";

    [Theory]
    [InlineData(370, $"^a={Commit} b={Commit}$", true)]
    [InlineData(400, $"^a={Commit} b=0123456~.{{4}}$", true)]
    [InlineData(444, "^a=~.{4} b=~.{4}$", true)]
    [InlineData(452, "^a=~ b=~$", false)]
    public void Labels_are_shortened_as_far_as_necessary(int noteSize, string expected, bool hasRoom)
    {
        KeptTagList list = new();
        list.Show(Entry("a"), 7);
        list.Show(Entry("b"), 7);

        Assert.Matches(expected, Describe(list, noteSize));
        Assert.Equal(hasRoom, list.HasRoomBeside(Note(noteSize)));
    }

    [Fact]
    public void A_new_name_does_not_take_the_room_of_one_that_is_being_updated()
    {
        KeptTagList before = new();
        before.Show(Entry("b"), 7);
        KeptTagList during = new();
        during.Show(Entry("a"), 7);
        during.Reserve(Entry("b"));
        KeptTagList after = new();
        after.Show(Entry("a"), 7);
        after.Show(Entry("b"), 7);

        during.Follow(before);
        after.Follow(during);

        Assert.Equal(("", "b=~"), (Describe(during, 460), Describe(after, 460)));
    }

    [Fact]
    public void Labels_with_the_same_start_stay_apart()
    {
        Assert.True(ShortLabel.Means(ShortLabel.Readable("release-2026-01"), "release-2026-01"));
        Assert.False(ShortLabel.Means(ShortLabel.Readable("release-2026-01"), "release-2026-02"));
        Assert.False(ShortLabel.Means(ShortLabel.Unknown, "release-2026-01"));
    }

    private static KeptEntry Entry(string name) => new(ByteString.FromText(name)) { Content = 7, Label = Commit };

    private static Tags Note(int size) =>
        Tags.From([KeyValuePair.Create(ByteString.FromText("note"), ByteString.FromText(new string('x', size)))]);

    private static string Describe(KeptTagList list, int noteSize) => string.Join(
        ' ', list.AddTo(Note(noteSize)).Entries[..^1].ToArray().Select(tag => $"{tag.Key}={tag.Value}"["kept.".Length..]));
}
