using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.IO;
using System.IO.Hashing;
using System.Linq;
using System.Text;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Simulation;
using Xunit;

namespace Serf.Core.Tests.Cluster;

/// <summary>
/// Event stores that released programs have written, one directory for each version of the format. They must open for
/// ever.
/// </summary>
public class KeptStoreTests
{
    [Fact]
    public void A_store_of_version_1_opens_whole()
    {
        MemoryFolder folder = Load("version1");
        List<string> lines = [];
        EventStore store = StoreOpening.Open(
            folder, new StoreOptions { Node = ByteString.FromText("kept"), AgeMax = TimeSpan.FromDays(100_000) }, new ListLog(lines));
        List<UserEvent> events = [];
        List<UserEvent> piece = [];
        for (ulong position = 0; position < store.End; events.AddRange(piece))
        {
            store.Read(ref position, piece);
        }

        Assert.Empty(lines);
        Assert.Single(store.Histories);
        Assert.Equal(Enumerable.Range(0, 471), events.Select(one => (int)one.Position));
        Assert.Equal(["deploy", "first", "größer"], events.Take(3).Select(one => one.Name.ToString()));
        Assert.Equal([false, true, false], events.Take(3).Select(one => one.Coalesce));
        Assert.Equal(("v1", (byte[]?)null), (Encoding.UTF8.GetString(events[0].Payload!), events[1].Payload));
        Assert.Equal((3600u, EventOrigin.HashOf("kept"u8)), (events[2].Origin.Lifetime, events[2].Origin.Sender));
        Assert.Equal(9004, events[468].Payload!.Length);
        Assert.Equal(events[2].LamportTime, events[3].Origin.PreviousTime);

        List<HandlerResult> results = [];
        Assert.NotNull(store.Find(events[0].Id, results));
        HandlerResult result = Assert.Single(results);
        Assert.Equal(("sh ok.sh", 1, "exit status 3", true), (result.Command, result.Attempt, result.Failure, result.IsOver));
    }

    [Fact]
    public void A_place_of_version_1_is_read()
    {
        byte[] content = Load("version1").Files.Single(file => file.Key.StartsWith("handler-", StringComparison.Ordinal)).Value;
        HandlerProgress progress = new();
        Assert.True(progress.TryRead(content));
        Assert.Equal(471UL, progress.Next);
        Assert.Equal("user:deploy\nsh ok.sh", Encoding.UTF8.GetString(content[HandlerProgress.StoredSize..]));
    }

    [Fact]
    public void A_run_in_a_place_without_marks_counts_as_cut_short()
    {
        HandlerProgress progress = new();
        progress.Take(7);
        progress.Begin(7);
        byte[] content = new byte[HandlerProgress.StoredSize];
        progress.Write(content);

        // The first releases wrote zeros at these places.
        content[5] = 0;
        content.AsSpan(360).Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(content, Crc32.HashToUInt32(content.AsSpan(4)));
        HandlerProgress again = new();
        Assert.True(again.TryRead(content));
        Assert.Equal(new OpenEvent(1, IsRunning: true), again.Open[7]);
    }

    private static MemoryFolder Load(string version)
    {
        MemoryFolder folder = new();
        foreach (string path in Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "Stores", version)))
        {
            folder.Files[Path.GetFileName(path)] = File.ReadAllBytes(path);
        }

        return folder;
    }
}
