using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Persistence;
using Serf.Cluster.Results.Failed;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.Results.Failed;

public sealed class FailedEventsTests : IStateDirectory, ILog
{
    // The file of release 3.0: "item" has failed at the positions 3 and 200.
    private const string FirstFormat = "01046974656D0D65786974207374617475732031C9014D0002000802800242ABB6A0";

    private static readonly ByteString _item = ByteString.FromText("item");
    private static readonly RunOutcome _failure = new("exit status 1");

    private byte[]? _file;
    private FailedEvents _failed;

    public FailedEventsTests() => _failed = Open();

    [Fact]
    public void A_success_writes_nothing()
    {
        End(1, RunOutcome.Success);

        Assert.Null(_file);
    }

    [Fact]
    public void Failures_outlast_a_restart_and_the_success_of_other_events()
    {
        End(3, _failure);
        End(200, _failure);
        End(201, RunOutcome.Success);
        _failed = Open();

        Assert.Equal([3UL, 200UL], Positions());
        Assert.Equal("exit status 1", Assert.Single(_failed.Faults()).Reason);
    }

    [Fact]
    public void The_first_format_opens()
    {
        _file = Convert.FromHexString(FirstFormat);
        _failed = Open();

        Assert.Equal([3UL, 200UL], Positions());
    }

    [Fact]
    public void An_event_that_allows_coalescing_gives_way_to_a_later_run_but_not_to_a_refusal()
    {
        End(1, _failure, coalesce: true);
        End(2, _failure, coalesce: true);
        End(3, RunOutcome.Refused("it is not signed"), coalesce: true);
        Assert.Equal([2UL, 3UL], Positions());

        _failed = Open();
        End(4, RunOutcome.Success);
        Assert.Equal([3UL], Positions());
    }

    [Fact]
    public void Events_that_expire_or_are_skipped_have_not_failed()
    {
        End(1, RunOutcome.Expired);
        End(2, new RunOutcome(FailureText.Skipped));

        Assert.Empty(_failed.Faults());
    }

    [Fact]
    public void Events_that_leave_the_store_are_lost_also_while_the_agent_is_down()
    {
        Array.ForEach<ulong>([1, 70, 80, 500], position => End(position, _failure));
        _failed.OnStoreDropped(70);
        Assert.Equal(1, _failed.LostCount);

        _failed = Open(start: 71, end: 500);
        Assert.Equal(2, _failed.LostCount);
        Assert.Equal([80UL], Positions());
    }

    [Fact]
    public void Failures_of_too_many_names_count_as_lost()
    {
        _failed = new FailedEvents(this, static _ => { }, this, 0, 1000);
        for (ulong position = 0; position < 1030; position++)
        {
            End(position, _failure, name: $"name {position}");
        }

        Assert.Equal((1024, 6L), (_failed.Faults().Count, _failed.LostCount));
    }

    [Fact]
    public void A_set_of_positions_agrees_with_a_plain_one()
    {
        Random random = new(1);
        PositionSet set = new();
        SortedSet<ulong> plain = [];
        for (int step = 0; step < 5000; step++)
        {
            ulong from = (ulong)random.Next(1000);
            ulong to = from + (ulong)random.Next(1, 200);
            Assert.Equal(plain.Add(from), set.Add(from));
            if (random.Next(10) == 0)
            {
                Assert.Equal(plain.RemoveWhere(one => one >= from && one < to), set.RemoveRange(from, to));
            }

            Assert.Equal(plain.Where(one => one >= to).Cast<ulong?>().FirstOrDefault(), set.FirstFrom(to));
            Assert.Equal(plain.Count, set.Count);
        }
    }

    byte[]? IStateDirectory.ReadAll(string file, int sizeMax) => _file;

    string? IStateDirectory.Replace(string file, ReadOnlySpan<byte> content)
    {
        _file = content.ToArray();
        return null;
    }

    string? IStateDirectory.AppendSynced(string file, ReadOnlySpan<byte> bytes) => throw new NotSupportedException();

    void ILog.Write(LogLevel level, string text)
    {
    }

    private FailedEvents Open(ulong start = 0, ulong end = 1000) => new(this, static work => work(), this, start, end);

    private void End(ulong position, RunOutcome outcome, bool coalesce = false, string name = "item")
    {
        UserEvent userEvent = new(position + 1, ByteString.FromText(name), null, coalesce) { Position = position };
        _failed.Record(new HandlerInvocation(userEvent, default, Tags.Empty), outcome);
    }

    private List<ulong> Positions()
    {
        List<ulong> positions = [];
        for (ulong next = 0; _failed.FirstFrom(_item, next) is { } position; next = position + 1)
        {
            positions.Add(position);
        }

        return positions;
    }
}
