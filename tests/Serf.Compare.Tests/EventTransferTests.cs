using System;
using System.Text;
using Serf.Cluster.Rpc;
using Serf.Compare.Rpc;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;
using Xunit;

namespace Serf.Compare.Tests;

public sealed class EventTransferTests
{
    private const uint Mark = 77;

    private static readonly byte[] _replyHead = Convert.FromHexString("82A54572726F72A0A353657102");

    [Fact]
    public void A_request_is_what_an_agent_reads()
    {
        byte[] request = new byte[EventCall.Size];
        EventCall.Write(request, Mark, number: 5);

        MsgpackReader reader = new(request);
        Assert.Equal(ReadStatus.Ok, reader.Skip(depthMax: 4));
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(request, out RequestHeader header));
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(reader.Remaining, out EventRequest body));
        Assert.Equal("event", header.Command.ToString());
        Assert.Equal((ByteString.FromText("cmp"), false), (body.Name, body.Coalesce));
        Assert.Equal(5, Parcel.NumberIn(body.Payload, Mark));
        Assert.Equal(-1, Parcel.NumberIn(body.Payload, Mark + 1));
    }

    [Theory]
    [InlineData("")]
    [InlineData("event queue is full")]
    public void A_reply_names_the_event_and_the_refusal(string error)
    {
        byte[] request = new byte[EventCall.Size];
        EventCall.Write(request, Mark, number: 5);
        WireCodec.Read(request, out RequestHeader header);
        byte[] text = Encoding.UTF8.GetBytes(error);
        byte[] reply =
        [
            0x82, 0xa5, .. "Error"u8, (byte)(0xa0 + text.Length), .. text,
            0xa3, .. "Seq"u8, 0xcd, (byte)(header.Sequence >> 8), (byte)header.Sequence,
        ];

        Assert.False(EventCall.TryTakeReply(reply.AsSpan(..^1), out _, out _, out _));
        Assert.True(EventCall.TryTakeReply(reply, out int size, out int number, out ReadOnlySpan<byte> refusal));
        Assert.Equal((reply.Length, 5), (size, number));
        Assert.Equal(error, Encoding.UTF8.GetString(refusal));
    }

    [Fact]
    public void A_record_is_taken_when_all_of_it_is_there()
    {
        byte[] payload = new byte[Parcel.Size];
        Parcel.Write(payload, Mark, 9);
        byte[] record =
        [
            .. _replyHead, 0x85, 0xa8, .. "Coalesce"u8, 0xc2, 0xa5, .. "Event"u8, 0xa4, .. "user"u8,
            0xa5, .. "LTime"u8, 3, 0xa4, .. "Name"u8, 0xa3, .. "cmp"u8, 0xa7, .. "Payload"u8, 0xc4, Parcel.Size, .. payload,
        ];

        for (int length = 0; length < record.Length; length++)
        {
            Assert.False(EventRecord.TryTake(record.AsSpan(0, length), Mark, out _, out _));
        }

        Assert.True(EventRecord.TryTake([.. record, .. _replyHead], Mark, out int size, out int number));
        Assert.Equal((record.Length, 9), (size, number));
    }

    [Fact]
    public void Scrambled_parcels_and_those_for_a_shell_keep_their_number()
    {
        byte[] scrambled = new byte[Parcel.Size];
        Parcel.Write(scrambled, Mark, 9);
        Parcel.Scramble(scrambled);
        byte[] text = Encoding.ASCII.GetBytes(Parcel.Text(Mark, 19_999));

        Assert.Equal((9, 19_999), (Parcel.NumberIn(scrambled, Mark), Parcel.NumberIn(text, Mark)));
        Assert.Equal(-1, Parcel.NumberIn(text, Mark + 1));
    }

    [Theory]
    [InlineData(new[] { 0, 1 }, true)]
    [InlineData(new[] { 0 }, false)]
    [InlineData(new[] { 0, 1, 1 }, false)]
    [InlineData(new[] { 0, 1, -1 }, false)]
    public void A_load_fails_if_a_message_is_lost_or_repeated_even_from_an_earlier_count(int[] arrivals, bool isOnce)
    {
        using SilentLoad load = new();
        load.Begin(2);
        Array.ForEach(arrivals, number => load.Tally.Arrived(0, number, at: 10));

        Assert.Equal(isOnce, Record.Exception(load.RequireOnce) is null);
    }

    [Fact]
    public void Arrivals_are_counted_once_and_again()
    {
        Tally tally = new(nodeCount: 2, eventCount: 3);
        tally.Arrived(0, 0, at: 10);
        tally.Arrived(0, 0, at: 20);
        tally.Arrived(0, 2, at: 30);
        tally.Arrived(1, 2, at: 40);

        Assert.Equal((3, 1), (tally.ArrivedCount, tally.RepeatedCount));
        Assert.Equal((2, 1), (tally.CountAt(0, 3), tally.CountAt(1, 3)));
        Assert.Equal(1, tally.CountEverywhere(3));
        Assert.True(tally.HasArrived(1, 2));
        Assert.False(tally.HasArrived(1, 0));
    }

    private sealed class SilentLoad() : CountedLoad(1)
    {
        public override bool IsConfirmed => true;

        public override void Send(int number)
        {
        }

        public override void Dispose()
        {
        }

        protected override void Refill(ref int next)
        {
        }

        protected override void Wait(int milliseconds)
        {
        }
    }
}
