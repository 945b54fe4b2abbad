using System;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Cluster.Store.Format;
using Serf.Jobs.Handlers;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>The bytes of the work queue: other releases read them, on the wire and in the event store.</summary>
public sealed class JobMessageTests
{
    // Lamport time 300 and a hash; then "failed", a node, and the time 1000.
    private const string Id = "ac02" + "0807060504030201";
    private const string End = "01" + "ddccbbaa" + "e807";
    private const string State = "02" + "01" + "ddccbbaa" + "e807" + "03040506" + "0178" + "07" + "00" + "01" + "44332211";
    private const string Queue = "0171" + "01" + "ac02";
    private const string From = "026e31";

    private static readonly EventId _id = new(300, 0x0102030405060708);
    private static readonly JobCompletion _mark = new(_id, JobOutcome.Failed, 0xAABBCCDD, 1000);

    private static readonly QueueEntry _queue = new(ByteString.FromText("q"), 1, 300);

    private static readonly JobState _state = new(2, JobPhase.Waiting, 0xAABBCCDD, 1000)
    {
        RunCount = 3,
        FailureCount = 4,
        CrashCount = 5,
        DelaySeconds = 6,
        Reason = ByteString.FromText("x"),
        Retry = new RetryRequest(7),
        FailedOn = [0x11223344],
    };

    private static readonly (JobMessage Message, string Hex)[] _samples =
    [
        (new LeaseRequest(7, LeaseRequestKind.Claim, 2, 0x11223344, [_id]), "cc" + From + "07" + "01" + "02" + "44332211" + Id),
        (
            new LeaseResponse(7, 3, [(LeaseStatus.Granted, default), (LeaseStatus.Done, _mark with { Id = default })]),
            "cd" + From + "07" + "03" + "01" + "03" + End),
        (new JobNotification(0x11223344, 300), "ce" + From + "44332211" + "ac02"),
        (new UpdateAck(7), "d0" + From + "07"),
        (new LeaseResponse(7, 0, [(LeaseStatus.Free, default)]) { States = [(0, _state)] }, "cd" + From + "07" + "00" + "08" + State + "00"),
        (new StreamedMessage(new UpdateAck(7)), "d1" + From + "d0" + "07"),
        (
            new JobHello(1, 2, 3, HelloTraits.HasStore, 4, [0x11223344], [new(_queue, IsBackingOff: true)]) { Room = 6 },
            "d4" + From + "010203" + "02" + "0400000000000000" + "0000000000000000" + "06" + "01" + "44332211" + Queue + "01"),
        (
            new JobHello(1, 2, 3, HelloTraits.HasStore, 4, [], [new(_queue, IsBackingOff: true, IsSilent: true)]) { Room = 6 },
            "d4" + From + "010203" + "02" + "0400000000000000" + "0000000000000000" + "06" + "00" + Queue + "03"),
        (
            new JobHello(1, 2, 3, HelloTraits.HasWaiting, 4, [], []) { Room = 6, Waiting = new(7, 8) },
            "d4" + From + "010203" + "8010" + "0400000000000000" + "0000000000000000" + "06" + "0708" + "00"),
        (
            new JobHello(1, 2, 3, HelloTraits.HasSigners, 4, [], []) { Signers = new(9, ByteString.Copy([1, 0x61, 0])) },
            "d4" + From + "010203" + "8040" + "0400000000000000" + "0000000000000000" + "00" + "09000000" + "03016100" + "00"),
        (
            new JobHello(
                1, 2, 3, HelloTraits.HasTroubles, 4, [],
                [new(_queue, IsBackingOff: false) { Trouble = HandlerTrouble.Restarting, Failure = ByteString.FromText("x") }]),
            "d4" + From + "010203" + "808001" + "0400000000000000" + "0000000000000000" + "00" + "00" + Queue + "00" + "02" + "0178"),
        (new RelayRequest(0x04030201, new JobUpdates(7, [new(_id, _mark, null)])), "e0" + From + "01020304" + "07" + Id + "00" + End),
        (new JobUpdates(7, [new(_id, _mark, null), new(_id, null, _state)]), "d5" + From + "07" + Id + "00" + End + Id + "01" + State),
        (new JobTableRequest(7, TableSection.Jobs, _id, [_queue], [(2, 3)]), "d6" + From + "07" + "01" + Id + "01" + Queue + "02" + "0300000000000000"),
        (new JobTableRequest(7, TableSection.Waiting, _id, [], []) { Until = 9 }, "d6" + From + "07" + "04" + Id + "00" + "09"),
        (
            new JobHello(1, 2, 3, HelloTraits.HasStore, 4, [], []) { Changed = [_queue], Withdrawn = [(_queue.Name, Times(2, 5))] },
            "d4" + From + "010203" + "02" + "0400000000000000" + "0000000000000000" + "00" + "00" + Queue + "04" + "09010205"),
        (new JobTableResponse(7, _id, [_queue], [9]), "d7" + From + "07" + "01" + Id + "01" + Queue + "0109"),
    ];

    public static TheoryData<int> Samples => [.. Enumerable.Range(0, _samples.Length)];

    [Theory]
    [MemberData(nameof(Samples))]
    public void A_message_has_these_bytes_and_reads_back(int sample)
    {
        (JobMessage message, string hex) = _samples[sample];
        byte[] bytes = Convert.FromHexString(hex);

        JobMessage? read = JobMessage.Read((SerfMessageType)bytes[0], bytes.AsSpan(1), out ReadOnlySpan<byte> from);

        Assert.Equal(hex, Convert.ToHexStringLower(Write(message)));
        Assert.Equal("n1"u8, from);
        Assert.Equal(bytes, Write(read!));
    }

    [Theory]
    [MemberData(nameof(Samples))]
    public void A_message_without_its_last_byte_is_refused(int sample) =>
        Assert.Null(Read(Convert.FromHexString(_samples[sample].Hex)[..^1]));

    [Theory]
    [MemberData(nameof(Samples))]
    public void Further_fields_are_skipped(int sample)
    {
        byte[] bytes = Convert.FromHexString(_samples[sample].Hex);

        Assert.Equal(bytes, Write(Read([.. bytes, 0x80, 0, 0xFF, 1, 2])!));
    }

    [Fact]
    public void Further_fields_of_a_state_are_skipped_and_the_next_update_is_read()
    {
        string Updates(string state) => "d5" + From + "07" + Id + "01" + state + Id + "00" + End;
        string longer = State.Replace("0144332211", "08" + "03ffffff" + "0144332211", StringComparison.Ordinal);

        Assert.NotEqual(State, longer);
        Assert.Equal(Updates(State), Convert.ToHexStringLower(Write(Read(Convert.FromHexString(Updates(longer)))!)));
    }

    [Fact]
    public void The_completions_of_a_worker_before_release_2_0_are_read_as_updates()
    {
        JobUpdates updates = Assert.IsType<JobUpdates>(Read(Convert.FromHexString("cf" + From + "07" + Id + End)));

        Assert.Equal((7UL, new JobUpdate(_id, _mark, null)), (updates.Token, Assert.Single(updates.Updates)));
    }

    [Theory]
    [InlineData("cc" + From + "07" + "03" + "02" + "44332211" + Id)] // an unknown wish
    [InlineData("cc" + From + "07" + "00" + "31" + "44332211" + Id)] // 49 items are wanted
    [InlineData("cc" + From + "07" + "00" + "01" + "44332211" + "ffffffffffffffffff01" + "0807060504030201")] // no Lamport time
    [InlineData("cd" + From + "07" + "00" + "05")] // an unknown state
    [InlineData("cf" + From + "07" + Id + "04" + "ddccbbaa" + "e807")] // a mark that only a store may have
    [InlineData("d1" + From + "d1" + "d0" + "07")] // a streamed message in another
    [InlineData("d0" + "056e31")] // the name is cut
    public void A_value_out_of_range_is_refused(string hex) => Assert.Null(Read(Convert.FromHexString(hex)));

    [Fact]
    public void The_longest_messages_fit_into_a_packet_and_longer_ones_are_refused()
    {
        EventId id = new(Limits.LamportTimeMax - 1, 1);
        JobCompletion mark = new(id, JobOutcome.Ok, 1, At: 4_000_000_000_000);
        JobMessage[] Of(int count) =>
        [
            new LeaseRequest(ulong.MaxValue, LeaseRequestKind.Take, 1, 1, [.. Enumerable.Repeat(id, count)]),
            new LeaseResponse(ulong.MaxValue, 1, [.. Enumerable.Repeat((LeaseStatus.Done, mark), count)]),
        ];

        Assert.All(Of(LeaseRequest.JobsPerMessageMax), message => Assert.NotNull(Read(Write(message))));
        Assert.All(Of(LeaseRequest.JobsPerMessageMax), message => Assert.InRange(Write(message).Length, 1, Limits.PacketBudget - 200));
        Assert.All(Of(LeaseRequest.JobsPerMessageMax + 1), message => Assert.Null(Read(Write(message))));
    }

    [Fact]
    public void A_done_record_has_these_bytes_and_reads_back()
    {
        using ByteBuffer output = new();
        AuxiliaryRecords.Write(_mark, isAgain: true, output);
        ReadOnlySpan<byte> bytes = output.Written;

        // Size, checksum and kind; the mark; "again".
        Assert.Equal("13000000" + "9fc936d6" + "08" + Id + End + "01", Convert.ToHexStringLower(bytes));
        Assert.True(StoreRecord.TryRead(ref bytes, out StoreRecord record));
        Assert.Equal(_mark, AuxiliaryRecords.ReadCompletion(record, out bool isAgain));
        Assert.True(isAgain);
    }

    private static JobMessage? Read(byte[] bytes) => JobMessage.Read((SerfMessageType)bytes[0], bytes.AsSpan(1), out _);

    private static byte[] Write(JobMessage message)
    {
        using ByteBuffer output = new();
        message.Write("n1"u8, output);
        return output.Written.ToArray();
    }

    private static WithdrawnTimes Times(ulong first, ulong last)
    {
        WithdrawnTimes times = new();
        times.Add(first, last, sentUntil: 9);
        return times;
    }
}
