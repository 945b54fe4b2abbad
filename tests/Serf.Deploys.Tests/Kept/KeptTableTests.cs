using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Marks;
using Serf.Deploys.Kept;
using Serf.Deploys.Runs;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Deploys.Tests.Kept;

// An agent wrote the files of version 1 after four rollouts: deploy v1 and v2 with a file and a filter, config c1, and
// config bad, which failed.
public sealed class KeptTableTests
{
    private static readonly ByteString _deploy = ByteString.FromText("deploy");
    private static readonly ByteString _config = ByteString.FromText("config");

    [Fact]
    public void A_table_of_version_1_is_read_and_written_as_it_was()
    {
        KeptTable table = Loaded();

        Assert.Equal([_config, _deploy], table.Entries.Select(entry => entry.Name));
        (KeptEntry config, KeptEntry deploy) = (table.Entries[0], table.Entries[1]);
        Assert.Equal(("c1 -", true, "c1"), (Describe(config), config.IsUnfinished, config.Label));
        Assert.Equal(("v2 v1", false, "v2"), (Describe(deploy), deploy.IsUnfinished, deploy.Label));
        Assert.Equal((1798565833693UL, "role=^web$"), (deploy.Serial, deploy.Record!.Target!.ToString()));
        Assert.NotNull(deploy.Record.Files);
        Assert.Equal(ContentHash.OfVersion(deploy.Record), deploy.Content);
        Assert.Equal(Version1("kept"), KeptTable.Format.Wrap(table.Encode()));
    }

    [Fact]
    public void A_progress_of_version_1_is_read_and_written_as_it_was()
    {
        byte[] stored = Version1("progress")[..HandlerProgress.StoredSize];
        KeptTable table = Loaded();
        HandlerProgress progress = new();

        Assert.True(progress.TryRead(stored));

        Assert.Equal(new(VersionState.Failed, table.Entries[0].BegunSerial), progress.Kept.Find(_config)!.Version);
        Assert.Equal(
            new(VersionState.Ok, table.Entries[1].Serial, table.Entries[1].Content),
            progress.Kept.Find(_deploy)!.Version);
        Assert.Null(progress.Kept.Find(ByteString.FromText("other")));
        byte[] written = new byte[HandlerProgress.StoredSize];
        progress.Write(written);
        Assert.Equal(stored, written);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_restart_does_not_change_whether_a_failed_handler_is_behind(bool awaitsRetry)
    {
        KeptProgress progress = new HandlerProgress().Kept;
        progress.Add(_deploy, []).Version = new(VersionState.Failed, 7) { AwaitsRetry = awaitsRetry };
        byte[] stored = new byte[ProgressBlock.Size];

        progress.Write(stored);
        progress = new(new StoredBlock(stored, mayBeErased: false));

        NodeVersion read = progress.Find(_deploy)!.Version;
        Assert.Equal((VersionState.Failed, awaitsRetry), (read.State, read.IsBehind(7)));
    }

    [Fact]
    public void A_full_progress_has_room_for_all_kept_names_and_drops_one_that_is_no_longer_kept()
    {
        List<ByteString> names = [.. Enumerable.Range(0, 9).Select(number => ByteString.FromText($"name{number}"))];
        List<ByteString> kept = [.. names.Where((_, index) => index != 3)];
        HandlerProgress progress = new();
        names.ForEach(name => progress.Kept.Add(name, kept).Version = new(VersionState.Running, 7));
        for (ulong position = 0; position < 32; position++)
        {
            progress.Take(position);
            progress.Begin(position);
        }

        byte[] stored = new byte[HandlerProgress.StoredSize];
        progress.Write(stored);
        HandlerProgress again = new();

        Assert.True(again.TryRead(stored));
        Assert.Equal(kept, names.Where(name => again.Kept.Find(name)?.Version.Serial == 7));
        Assert.Equal(progress.Open, again.Open);
    }

    // The payloads of records in the order of their serials; a dash is a deletion.
    [Theory]
    [InlineData("v1 v2 v3 v4", "v4 v3")]
    [InlineData("v1 v2 v2 v2", "v2 v1")]
    [InlineData("v1 v2 v3 v1 v1", "v1 v3")]
    [InlineData("v1 v1", "v1 -")]
    [InlineData("v1 v2 -", "- -")]
    [InlineData("v1 - v2 v3", "v3 v2")]
    [InlineData("v1 - v2", "v2 -")]
    [InlineData("v1 v2 - v2", "v2 -")]
    public void Records_give_the_same_entry_in_any_order(string payloads, string expected)
    {
        UserEvent[] records = [.. payloads.Split(' ').Select((payload, index) => RecordOf(index + 1, payload))];
        KeptEntry first = EntryOf(records);

        Assert.All(Orders(records).Select(EntryOf), entry =>
        {
            Assert.Equal(expected, Describe(entry));
            Assert.Equal((first.Serial, first.Before?.Id), (entry.Serial, entry.Before?.Id));
            Assert.DoesNotContain(records, entry.Add);
        });
    }

    [Fact]
    public void Of_two_records_with_one_serial_the_same_wins_in_either_order()
    {
        UserEvent[] records = [RecordOf(5, "left"), RecordOf(5, "right")];

        Assert.Single(Orders(records).Select(order => Describe(EntryOf(order))).Distinct());
    }

    [Fact]
    public void A_name_that_is_in_the_table_twice_is_found()
    {
        KeptTable table = Loaded();
        table.Verify();

        table.Entries.Add(new KeptEntry(_deploy));

        Assert.Throws<InvariantException>(table.Verify);
    }

    [Fact]
    public void An_entry_takes_no_record_of_another_name()
    {
        Assert.Throws<InvariantException>(() => new KeptEntry(_config).Add(RecordOf(1, "v1")));
    }

    private static byte[] Version1(string name) =>
        File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "Kept/version1", name));

    private static KeptTable Loaded()
    {
        KeptTable table = new();
        table.Load(KeptTable.Format.Unwrap(Version1("kept")).Body);
        return table;
    }

    private static UserEvent RecordOf(int serial, string payload)
    {
        KeepMark mark = new(payload == "-" ? KeepStep.Deletion : KeepStep.Record, (ulong)serial);
        byte[] bytes = payload == "-" ? [] : Encoding.ASCII.GetBytes(payload);
        return new UserEvent(0, new EventTarget([], Tags.Empty).With(mark).AddTo(_deploy), bytes, coalesce: false);
    }

    private static KeptEntry EntryOf(UserEvent[] records)
    {
        KeptEntry entry = new(_deploy);
        Array.ForEach(records, record => entry.Add(record));
        entry.Verify();
        return entry;
    }

    private static string Describe(KeptEntry entry) => $"{LabelOf(entry.Record)} {LabelOf(entry.Before)}";

    private static string LabelOf(UserEvent? record) => record is null ? "-" : KeptEntry.LabelOf(record);

    private static IEnumerable<UserEvent[]> Orders(UserEvent[] records) => records.Length == 0
        ? [[]]
        : records.SelectMany((first, index) =>
            Orders([.. records[..index], .. records[(index + 1)..]]).Select(rest => rest.Prepend(first).ToArray()));
}
