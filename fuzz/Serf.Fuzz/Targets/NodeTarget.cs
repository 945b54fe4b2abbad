using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Replication;
using Serf.Fuzz.Engine;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// A node with a few members runs a script of packets, pieces of streams, and time. It stays within its
/// limits, and the same script has the same effects. The first byte chooses the layers, see
/// <see cref="NodeFixture"/>. Packets and streams get these layers unless they are sent raw.
/// </summary>
/// <remarks>A step has a byte for its kind, two for the length, and the content. Bytes missing at the end do
/// not matter.</remarks>
internal sealed class NodeTarget : FuzzTarget
{
    private const int HeaderSize = 3;

    /// <summary>
    /// The largest number of steps. Most take a few microseconds, and one in which time passes takes longer.
    /// </summary>
    private const int StepCountMax = 64;

    public override int InputSizeMax => 4096;

    public override long AllocationBase => 64 << 20;

    public override int SmokeCount => 100;

    public override IEnumerable<byte[]> Seeds() =>
        Scripts().Select((script, index) => (byte[])[(byte)(index % NodeFixture.LayersCount), .. script])
            .Concat(Stores().Select(script => (byte[])[NodeFixture.StoreMark, .. script]))
            .Concat(Items())
            .Concat(Batches())
            .Concat(ServiceScripts.All());

    /// <summary>The start of a script: a node with an event store meets its first peer.</summary>
    public static byte[] Contact() =>
        [NodeFixture.StoreMark, .. Step(1, [255, (byte)MessageType.PushPull, .. WholeState()])];

    // The node is a leaf or an inner node of a tree, and misses a batch.
    private static IEnumerable<byte[]> Batches()
    {
        UserEventMessage serfEvent = new() { LamportTime = 4, Name = "q"u8 };
        byte[] message = new byte[WireCodec.SizeOf(serfEvent)];
        WireCodec.Write(serfEvent, message);
        uint sum = Script([0]).MemberSum;
        return [Play(range: 0), Play(range: 1)];

        byte[] Play(int range) => [0, .. Batch(0, range), .. Batch(2, range), .. Step(2, [40])];

        byte[] Batch(uint number, int range)
        {
            using ByteBuffer bytes = new();
            new TreeBatch { MemberSum = sum, Number = number, Range = range, Patience = 50 }.Write(bytes);
            Varint.WriteText(message, bytes);
            return Step(0, bytes.Written.ToArray());
        }
    }

    // The messages of the work queue: from a peer, and as answers to what the node asks about an item.
    private static IEnumerable<byte[]> Items()
    {
        byte[] contact = Contact();
        byte[] own = [.. contact, .. Step(18, "q"u8.ToArray()), .. Step(2, [4])];
        foreach (byte[] message in JobMessageSamples.All())
        {
            yield return [0, .. Step(0, [(byte)MessageType.User, .. message]), .. Step(2, [40])];
            yield return [.. own, .. Step(0, [(byte)MessageType.User, .. message]), .. Step(2, [40])];
        }

        yield return [.. own, .. ItemStep(new UpdateAck(Script(own).LastToken)), .. Step(2, [40])];

        // An event without an origin is claimed from all members.
        UserEventMessage serfEvent = new() { LamportTime = 4, Name = "q"u8 };
        byte[] bytes = new byte[WireCodec.SizeOf(serfEvent)];
        WireCodec.Write(serfEvent, bytes);
        byte[] claim = [.. contact, .. Step(0, [(byte)MessageType.User, .. bytes]), .. Step(2, [50])];
        ulong token = Script(claim).LastToken;
        FuzzException.Check(token != 0, "the node claims no item");
        foreach (LeaseStatus state in Enum.GetValues<LeaseStatus>())
        {
            yield return [.. claim, .. ItemStep(new LeaseResponse(token, 1, [(state, default)])), .. Step(2, [60])];
        }
    }

    private static byte[] ItemStep(JobMessage message) => Step(0, [(byte)MessageType.User, .. JobMessageSamples.Bytes(message)]);

    private static byte[] WholeState()
    {
        SerfPushPull clocks = new() { LamportTime = 3, EventTime = 3, QueryTime = 3 };
        byte[] state = new byte[WireCodec.SizeOf(clocks)];
        WireCodec.Write(clocks, state);
        PushPullHeader header = new() { UserStateSize = state.Length };
        byte[] head = new byte[WireCodec.SizeOf(header)];
        WireCodec.Write(header, head);
        return [.. head, .. state];
    }

    // A peer's state with the summary of its event store, and then its events, with times from possible to
    // impossible.
    private static IEnumerable<byte[]> Stores()
    {
        foreach (ulong time in new ulong[] { 5, 1UL << 41, 1UL << 62, 1UL << 63, ulong.MaxValue })
        {
            StoreDigest digest = new() { Node = ByteString.FromText("a"), Floor = 0 };
            digest.Lineages.Add(new StoreLineage(7, 0));
            digest.Sums.Add((0, 99));
            using ByteBuffer summary = new();
            digest.Write(summary);
            SerfPushPull clocks = new() { LamportTime = 3, EventTime = 9, QueryTime = 3, Store = summary.Written };
            byte[] state = new byte[WireCodec.SizeOf(clocks)];
            WireCodec.Write(clocks, state);
            PushPullHeader header = new() { UserStateSize = state.Length };
            byte[] head = new byte[WireCodec.SizeOf(header)];
            WireCodec.Write(header, head);
            using ByteBuffer records = new();
            foreach (ulong one in new ulong[] { 4, time, 6 })
            {
                UserEvent userEvent = new(one, ByteString.FromText("deploy"), [1], coalesce: false)
                {
                    Origin = new EventOrigin(1, 1_800_000_000_000, one - 1, 0),
                };
                EventRecord.Write(userEvent, 1_800_000_000_000, records);
            }

            byte[] next = new byte[sizeof(ulong)];
            BinaryPrimitives.WriteUInt64BigEndian(next, time == 5 ? 6 : ulong.MaxValue);
            byte[] exchange = Step(1, [255, (byte)MessageType.PushPull, .. head, .. state]);
            byte[] piece = Step(17, [.. next, .. records.Written]);
            yield return [.. exchange, .. Step(2, [2]), .. piece, .. Step(18, [65]), .. Step(14, [20])];
            yield return [.. Step(18, [65]), .. exchange, .. piece, .. Step(2, [2]), .. exchange, .. piece];
        }
    }

    private static byte[] AliveOf(string name, byte host, uint incarnation)
    {
        Alive alive = new()
        {
            Incarnation = incarnation, Node = Encoding.ASCII.GetBytes(name), Address = [10, 0, 0, host], Port = 7946,
            Versions = [1, 5, 2, 2, 5, 5],
        };
        byte[] message = new byte[WireCodec.SizeOf(alive)];
        WireCodec.Write(alive, message);
        return message;
    }

    private static byte[] DeadOf(string name, string from, uint incarnation)
    {
        Dead dead = new()
        {
            Incarnation = incarnation, Node = Encoding.ASCII.GetBytes(name), From = Encoding.ASCII.GetBytes(from),
        };
        byte[] message = new byte[WireCodec.SizeOf(dead)];
        WireCodec.Write(dead, message);
        return message;
    }

    // Messages about the members of the bed, and about the node itself.
    private static IEnumerable<byte[]> Claims()
    {
        yield return [.. Step(0, AliveOf("a", 9, 2)), .. Step(2, [20])];
        yield return [.. Step(0, DeadOf("a", "a", 2)), .. Step(0, AliveOf("a", 9, 1)), .. Step(2, [20])];
        yield return [.. Step(0, DeadOf("b", "c", 2)), .. Step(0, AliveOf("b", 3, 3)), .. Step(2, [20])];
        yield return [.. Step(0, AliveOf("self", 1, 5)), .. Step(0, DeadOf("self", "a", 7)), .. Step(2, [20])];
        yield return [.. Step(0, AliveOf("self", 9, 5)), .. Step(0, DeadOf("self", "a", uint.MaxValue))];
    }

    // Early events, a vote about the node's name, lost members, and events that are too long for packets and
    // fail to be sent.
    private static IEnumerable<byte[]> Turns()
    {
        byte[] claim = Step(0, AliveOf("self", 9, 5));
        byte[] sent = [.. Step(13, "long"u8.ToArray()), .. Step(2, [20])];
        yield return [.. claim, .. Step(2, [2]), .. Ballot("a", 9), .. Ballot("b", 9), .. Step(2, [200])];
        yield return [.. claim, .. Step(2, [2]), .. Ballot("a", 1), .. Ballot("b", 9), .. Step(2, [200])];
        yield return [.. claim, .. Step(2, [2]), .. Ballot("c", 9), .. Step(2, [200]), .. Step(3, [65]), .. Step(14, [60])];
        yield return [.. Step(14, [63]), .. Step(14, [63]), .. Step(10, []), .. Step(10, []), .. Step(14, [20])];
        yield return [.. Step(15, "gone"u8.ToArray()), .. Step(14, [40]), .. Step(10, []), .. Step(14, [10])];
        yield return [.. sent, .. Step(10, []), .. Step(10, []), .. Step(2, [20]), .. Step(4, []), .. Step(14, [20])];
        foreach (byte[] stream in Serf.Fuzz.Seeds.Hex("memberlist-streams.json", "hex"))
        {
            yield return [.. Step(3, [65]), .. Step(12, []), .. Step(4, stream), .. Step(3, [66]), .. Step(2, [60])];
            yield return [.. Step(3, [65]), .. Step(12, [1]), .. Step(4, stream), .. Step(2, [60])];
            yield return [.. Step(3, [65]), .. Step(1, [50, .. stream]), .. Step(13, [66]), .. Step(2, [60])];
        }

        byte[] big = LongEvent();
        UserStreamHeader header = new() { MessageSize = big.Length };
        byte[] head = new byte[WireCodec.SizeOf(header)];
        WireCodec.Write(header, head);
        yield return [.. Step(1, [60, .. head, .. big]), .. Step(2, [20]), .. Step(10, []), .. Step(14, [10])];
    }

    // Contact with a peer, and then states that are compared from either side.
    private static IEnumerable<byte[]> Comparisons()
    {
        using ByteBuffer state = new();
        SerfPushPull clocks = new() { LamportTime = 3, EventTime = 3, QueryTime = 3 };
        state.Advance(WireCodec.Write(clocks, state.GetSpan(WireCodec.SizeOf(clocks))));
        byte[] whole = WholeState();
        byte[] contact = [.. Step(1, [255, (byte)MessageType.PushPull, .. whole]), .. Step(3, [65])];

        BucketChecksums sums = new();
        sums.Replace(5, 0, 7);
        using ByteBuffer user = new();
        sums.Write(user);
        sums.Write(user);
        sums.Write(user);
        user.Write([0, 1, 2, 3, 4, 5, 6, 7, 8, 2, 9, 9, 1, 9, 9]);
        using ByteBuffer digest = new();
        new StateDigest { UserState = state.Written, UserDigest = user.Written }.Write(sums, digest);
        byte[] size = [(byte)(digest.Length >> 8), (byte)digest.Length];
        foreach (bool compresses in new[] { false, true })
        {
            using ByteBuffer difference = new();
            byte[] wanted = [32, 0, 0, 0, 0, 0, 0, 0, 32, 0, 0, 0, 0, 0, 0, 0, 2, 1, .. new byte[600]];
            StateDifference sent = new() { Wanted = compresses ? wanted : wanted[..18], State = whole };
            sent.Write(compresses, difference);
            byte[] answer = NodeFixture.Wrap(MessageType.Difference, difference.Written);
            yield return [.. contact, .. Step(16, [.. size, .. digest.Written, .. difference.Written]), .. Step(2, [20])];
            yield return [.. contact, .. Step(16, []), .. Step(4, answer), .. Step(2, [20])];
        }
    }

    private static byte[] Ballot(string voter, byte host)
    {
        ConflictResponse known = new()
        {
            Name = "self"u8, Address = [10, 0, 0, host], Port = 7946, Status = 1,
        };
        byte[] payload = new byte[1 + WireCodec.SizeOf(known)];
        payload[0] = (byte)SerfMessageType.ConflictResponse;
        WireCodec.Write(known, payload.AsSpan(1));
        return Step(0, AnswerToQuery(0, voter, payload));
    }

    private static byte[] LongEvent()
    {
        UserEventMessage serfEvent = new() { LamportTime = 9, Name = "long"u8, Payload = new byte[2000] };
        byte[] message = new byte[WireCodec.SizeOf(serfEvent)];
        WireCodec.Write(serfEvent, message);
        return message;
    }

    private static IEnumerable<byte[]> Scripts()
    {
        foreach (byte[] script in Turns())
        {
            yield return script;
        }

        foreach (byte[] script in Comparisons())
        {
            yield return script;
        }

        foreach (byte[] script in Claims())
        {
            yield return script;
        }

        yield return [.. Step(7, [0, 4, 1, 6]), .. Step(5, [8, 1]), .. Step(6, [3, 8]), .. Step(4, [0x0D, 0x80])];
        foreach (byte[] packet in Serf.Fuzz.Seeds.Hex("memberlist-packets.json", "hex"))
        {
            yield return [.. Step(0, packet), .. Step(2, [20])];
        }

        foreach (byte[] message in Serf.Fuzz.Seeds.Hex("memberlist-messages.json", "hex").Take(150))
        {
            yield return [.. Step(0, message), .. Step(2, [20])];
        }

        yield return [.. Step(8, []), .. Step(10, []), .. Step(2, [100])];
        foreach (byte[] payload in Serf.Fuzz.Seeds.Hex("serf-messages.json", "hex").Where(bytes => bytes is [1, 0x84, ..]))
        {
            yield return [.. Step(2, [20]), .. Step(9, payload), .. Step(2, [100])];
        }

        // The messages that recorded nodes sent after changes of their state.
        foreach (byte[] message in Serf.Fuzz.Seeds.Hex("memberlist-state.json", "broadcasts"))
        {
            yield return [.. Step(0, message), .. Step(2, [60])];
        }

        foreach (byte[] message in Serf.Fuzz.Seeds.Hex("serf-messages.json", "hex").Take(250)
            .Concat(Serf.Fuzz.Seeds.Hex("serf-state.json", "hex")))
        {
            yield return [.. Step(0, [(byte)MessageType.User, .. message]), .. Step(2, [40])];
        }

        foreach (byte[] stream in Serf.Fuzz.Seeds.Hex("memberlist-streams.json", "hex"))
        {
            yield return [.. Step(1, [7, .. stream]), .. Step(2, [250])];
            yield return [.. Step(8, [1]), .. Step(4, stream), .. Step(2, [20])];
        }

        for (uint flags = 0; flags <= QueryResponseMessage.FlagAck; flags++)
        {
            byte[] answer = AnswerToQuery(flags);
            yield return [.. Step(11, "load"u8.ToArray()), .. Step(0, answer), .. Step(0, answer), .. Step(2, [100])];
        }
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        ulong once = Play(input);
        FuzzException.Check(Play(input) == once, "the same script has other effects");
    }

    /// <summary>The answer of the peer `a` to the node's first query.</summary>
    private static byte[] AnswerToQuery(uint flags) => AnswerToQuery(flags, "a", "x"u8);

    private static byte[] AnswerToQuery(uint flags, string from, ReadOnlySpan<byte> payload)
    {
        QueryResponseMessage answer = new()
        {
            LamportTime = 1, Id = 0x07070707, From = Encoding.ASCII.GetBytes(from), Flags = flags, Payload = payload,
        };
        byte[] packet = new byte[1 + WireCodec.SizeOf(answer)];
        packet[0] = (byte)MessageType.User;
        WireCodec.Write(answer, packet.AsSpan(1));
        return packet;
    }

    public static byte[] Step(byte kind, byte[] content) =>
        [kind, (byte)(content.Length >> 8), (byte)content.Length, .. content];

    private static ulong Play(ReadOnlySpan<byte> script) => script.IsEmpty ? 0 : Script(script).Finish();

    /// <param name="jobs">The journal from which the node starts; null for none.</param>
    public static NodeFixture Script(ReadOnlySpan<byte> script, byte[]? jobs = null)
    {
        NodeFixture bed = new(script[0], jobs: jobs);
        bed.Check();
        script = script[1..];
        for (int count = 0; script.Length >= HeaderSize && count < StepCountMax; count++)
        {
            int size = Math.Min(BinaryPrimitives.ReadUInt16BigEndian(script[1..]), script.Length - HeaderSize);
            ReadOnlySpan<byte> content = script.Slice(HeaderSize, size);
            switch (script[0] % 25)
            {
                case 0:
                    bed.LayeredPacket(content);
                    break;
                case 1 when size > 0:
                    bed.LayeredStream(content[1..], 1 + content[0]);
                    break;
                case 2 when size > 0:
                    bed.Wait(TimeSpan.FromMilliseconds(content[0] * 50));
                    break;
                case 3:
                    bed.SendEvent(content);
                    break;
                case 4:
                    bed.Answer(content);
                    break;
                case 5:
                    bed.Packet(content);
                    break;
                case 6 when size > 0:
                    bed.Stream(content[1..], 1 + content[0]);
                    break;
                case 7:
                    bed.ChangeKeys(content);
                    break;
                case 8:
                    bed.Join(size > 0);
                    break;
                case 9:
                    bed.Acknowledge(content);
                    break;
                case 10:
                    bed.FailDial();
                    break;
                case 11:
                    bed.Ask(content);
                    break;
                case 12:
                    bed.BeginJoin(ignoreOld: size > 0);
                    break;
                case 13:
                    bed.SendLongEvent(content);
                    break;
                case 14 when size > 0:
                    bed.Wait(TimeSpan.FromSeconds(content[0] & 63));
                    break;
                case 15:
                    bed.RestoreLost(content);
                    break;
                case 16 when size > 1:
                    int split = 2 + Math.Min(BinaryPrimitives.ReadUInt16BigEndian(content), size - 2);
                    bed.Compare(content[2..split], content[split..]);
                    break;
                case 16:
                    bed.BeginComparison();
                    break;
                case 17 when size >= sizeof(ulong):
                    byte[] records = content[sizeof(ulong)..].ToArray();
                    StoreTarget.RepairRecords(records);
                    bed.SendPiece(BinaryPrimitives.ReadUInt64BigEndian(content), records);
                    break;
                case 18:
                    bed.SendStored(content);
                    break;
                case 19 when size > 0:
                    bed.Clients.BeginOnce(content[0], content[1..]);
                    break;
                case 20 when size > 0:
                    bed.Clients.ReportRun(content[0]);
                    break;
                case 21:
                    bed.Clients.ResetVoters();
                    break;
                case 22 when size > 0:
                    bed.Clients.Watch(content[0], content[1..]);
                    break;
                case 23:
                    bed.Reply(content);
                    break;
                case 24:
                    bed.ReplyToCalls(content);
                    break;
                default:
                    break;
            }

            bed.Check();
            script = script[(HeaderSize + size)..];
        }

        return bed;
    }
}
