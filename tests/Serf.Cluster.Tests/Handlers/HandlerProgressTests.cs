using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Handlers;

public class HandlerProgressTests
{
    private static readonly ByteString _deploy = ByteString.FromText("deploy");

    [Fact]
    public void Events_that_only_waited_are_read_again_and_the_run_in_progress_is_repeated()
    {
        HandlerProgress progress = New(100);
        progress.Take(100);
        progress.Pass(101);
        progress.Take(102);
        progress.Take(103);
        Assert.Equal(1, progress.Begin(100));
        progress.RecordProcess(7, 70);
        HandlerProgress again = Restarted(progress);
        Assert.Equal((102UL, 7, 70UL), (again.Next, again.Process, again.ProcessStart));
        Assert.Equal([(100UL, 1)], Open(again));
        Assert.Equal(2, again.Begin(100));
        progress.End(100);
        again = Restarted(progress);
        Assert.Equal(102UL, again.Next);
        Assert.Empty(again.Open);
    }

    [Fact]
    public void A_merged_event_stays_open_while_later_ones_run()
    {
        HandlerProgress progress = New(0);
        progress.TakeToMerge(_deploy, time: 1, 0);
        progress.Take(1);
        progress.Begin(1);
        progress.End(1);
        progress.TakeToMerge(_deploy, time: 3, 2);
        progress.Take(3);
        progress.Begin(3);
        progress.End(3);
        HandlerProgress again = Restarted(progress);
        Assert.Equal(4UL, again.Next);
        Assert.Equal([(2UL, 0)], Open(again));

        // Stored again before anything has run, it is still the same.
        Assert.Equal([(2UL, 0)], Open(Restarted(again)));
        Assert.Equal(4UL, Restarted(again).Next);
        Assert.True(progress.EndMerging(_deploy, 2));
        Assert.False(progress.EndMerging(_deploy, 2));
        progress.Begin(2);
        progress.End(2);
        Assert.Empty(Restarted(progress).Open);
    }

    [Fact]
    public void A_newer_event_of_the_name_does_not_take_the_place_of_one_that_runs()
    {
        HandlerProgress progress = New(0);
        progress.TakeToMerge(_deploy, time: 1, 0);
        progress.EndMerging(_deploy, 0);
        progress.Begin(0);
        progress.TakeToMerge(_deploy, time: 2, 1);
        HandlerProgress again = Restarted(progress);
        Assert.Equal([(0UL, 1)], Open(again));
        Assert.Equal(1UL, again.Next);
    }

    [Fact]
    public void A_run_in_progress_stays_open_when_the_backlog_is_passed_over()
    {
        HandlerProgress progress = New(0);
        progress.Take(0);
        progress.Take(1);
        progress.Begin(0);
        progress.Reset(50, running: 0);
        Assert.Equal([(0UL, 1)], Open(Restarted(progress)));
        Assert.Equal(50UL, Restarted(progress).Next);
        progress.End(0);
        Assert.Empty(Open(Restarted(progress)));
    }

    [Fact]
    public void More_open_events_than_are_stored_are_repeated_and_never_left_out()
    {
        HandlerProgress progress = New(0);
        for (ulong position = 0; position < 200; position++)
        {
            progress.Take(position);
            progress.Begin(position);
            if (position % 2 != 0)
            {
                progress.End(position);
            }
        }

        HandlerProgress again = Restarted(progress);
        Assert.Equal(Enumerable.Range(0, 32).Select(index => ((ulong)index * 2, 1)), Open(again));
        Assert.Equal(64UL, again.Next);
    }

    [Fact]
    public void A_run_that_ended_with_its_agent_is_known_at_each_later_start()
    {
        HandlerProgress progress = New(0);
        progress.Take(0);
        progress.Take(1);
        progress.Begin(0);
        progress.Wait(0);
        progress.Begin(1);
        HandlerProgress again = Restarted(progress);
        Assert.Equal(new OpenEvent(1), again.Open[0]);
        Assert.Equal(new OpenEvent(1, IsRunning: true), again.Open[1]);

        again.Wait(1, interruptedAge: 1);
        for (byte start = 2; start < 5; start++)
        {
            again = Restarted(again);
            again.RecordStart();
            Assert.Equal(new OpenEvent(1), again.Open[0]);
            Assert.Equal(new OpenEvent(1, InterruptedAge: start), again.Open[1]);
        }

        Assert.Equal(2, again.Begin(1));
        Assert.Equal(new OpenEvent(2, IsRunning: true), again.Open[1]);
    }

    [Fact]
    public void Earlier_releases_find_no_entry_of_an_event_with_files()
    {
        HandlerProgress progress = New(0);
        for (ulong position = 0; position < 5; position++)
        {
            progress.Take(position);
            if (position % 2 == 0)
            {
                progress.RecordFiles(position);
            }

            progress.Begin(position);
        }

        // The first waits for a retry, and the last for its files.
        progress.Wait(0);
        progress.Unbegin(4, interruptedAge: 0);
        HandlerProgress again = Restarted(progress);
        Assert.Equal([new(1), new(1, true), new(1, true), new OpenEvent(1, true)], again.Open.Values);
        Assert.Equal(4UL, again.Next);

        byte[] stored = new byte[HandlerProgress.StoredSize];
        again.Write(stored);
        Assert.Equal(2, BitConverter.ToInt32(stored, 28));
        Assert.Equal((1UL, 3UL), (BitConverter.ToUInt64(stored, 40), BitConverter.ToUInt64(stored, 50)));
    }

    [Fact]
    public void Damaged_bytes_are_refused()
    {
        byte[] stored = new byte[HandlerProgress.StoredSize];
        New(5).Write(stored);
        for (int index = 0; index < stored.Length; index += 7)
        {
            stored[index] ^= 1;
            Assert.False(new HandlerProgress().TryRead(stored));
            stored[index] ^= 1;
        }

        Assert.True(new HandlerProgress().TryRead(stored));
        Assert.False(new HandlerProgress().TryRead(new byte[HandlerProgress.StoredSize]));
        Assert.False(new HandlerProgress().TryRead(stored.AsSpan(..^1)));
    }

    private static HandlerProgress New(ulong next)
    {
        HandlerProgress progress = new();
        progress.Reset(next);
        return progress;
    }

    private static IEnumerable<(ulong Position, int Runs)> Open(HandlerProgress progress) =>
        progress.Open.Select(one => (one.Key, (int)one.Value.RunCount));

    private static HandlerProgress Restarted(HandlerProgress progress)
    {
        byte[] stored = new byte[HandlerProgress.StoredSize];
        progress.Write(stored);
        HandlerProgress again = new();
        Assert.True(again.TryRead(stored));
        return again;
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 1)]
    public void A_run_that_the_agent_has_left_behind_differs_from_one_that_was_killed_with_it(bool isLeft, byte age)
    {
        HandlerProgress progress = new();
        progress.Take(0);
        _ = progress.Begin(0);
        if (isLeft)
        {
            progress.Leave(0);
        }

        byte[] stored = new byte[HandlerProgress.StoredSize];
        progress.Write(stored);
        HandlerProgress next = new();
        Assert.True(next.TryRead(stored));
        Assert.Equal(new OpenEvent(1, IsRunning: true, age), next.Open[0]);
    }
}
