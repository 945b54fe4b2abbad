using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Results;
using Serf.Deploys;
using Serf.Deploys.Kept;
using Serf.Once;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using static Serf.Fuzz.Targets.NodeTarget;

namespace Serf.Fuzz.Targets;

/// <summary>Scripts of <see cref="NodeTarget"/> about <c>once</c>, results and kept events.</summary>
internal static class ServiceScripts
{
    private static readonly Voter _self = new(Text("self"), NodeFixture.VoterId);
    private static readonly Voter _peer = new(Text("a"), 5);
    private static readonly VoterSet _set = new(7, 1, [_peer, _self]) { PeakCount = 2 };
    private static readonly Vote _vote = new(new Ballot(2, 300), new Ballot(2, 300), new Winner(300, Text("a")));
    private static readonly Vote _final = new(Ballot.Final, Ballot.Final, _vote.Winner);
    private static readonly byte[] _pause = Step(2, [2]);
    private static readonly byte[] _end = Step(14, [6]);

    public static IEnumerable<byte[]> All() => Calls().Concat(Voters()).Concat(Results()).Concat(Kept())
        .Select(static script => (byte[])[.. Contact(), .. script, .. _end]);

    private static IEnumerable<byte[]> Calls()
    {
        byte[] agreed = Packet(StatusIn(_set));
        byte[] grant = Reply(new BallotResponse(0, WinnerState.Open, default, []));
        byte[] grants = [.. grant, .. grant, .. grant];
        yield return [.. agreed, .. Once(0, "k1"), .. grants, .. Once(0, "k1"), .. grants];
        yield return [.. agreed, .. Once(64, "k1"), .. Once(3, "k2"), .. Once(4, "k3")];
        for (byte state = 0; state < 3; state++)
        {
            yield return [.. agreed, .. Once(24, "k1"), .. grants, .. Step(20, [state]), .. Once(24, "k2"), .. grants];
            byte[] update = Packet(new OnceRunUpdate((OnceRunState)(state + 1), 300, Text("k1"), Text("ended")));
            byte[] busy = Reply(new BallotResponse(0, WinnerState.Open, default, [new(Text("k1"), _vote.Winner)]));
            yield return [.. agreed, .. Once(24, "k2"), .. busy, .. update, .. grants];
            byte[] taken = Reply(new BallotResponse(1, (WinnerState)state, _final, []));
            yield return [.. agreed, .. Once(0, "k1"), .. taken, .. grants];
        }

        byte[] outbid = Reply(new BallotResponse(1, WinnerState.Open, _vote, []));
        yield return [.. agreed, .. Once(0, "k1"), .. outbid, .. Step(2, [60]), .. grants];
        OnceMessage[] requests =
        [
            new BallotRequest(9, _set.Stamp, 60, 1, Text("k1"), _vote),
            new BallotRequest(0, _set.Stamp, 60, 0, Text("k1"), _final),
            new BallotRequest(9, _set.Stamp, 60, 0, default, _vote),
            new VotePull(9, default, StatusIn(_set)),
            new OnceRunUpdate(OnceRunState.Request, 300, Text("k1"), default),
            StatusIn(new VoterSet(8, 1, [_peer]) { Generation = 1 }),
        ];
        foreach (OnceMessage request in requests)
        {
            yield return [.. agreed, .. Packet(requests[0]), .. Packet(request), .. Call(Bytes(request)), .. Once(0, "k1")];
        }
    }

    // The set begins, changes and is reset, also beside a member with release 1.12.
    private static IEnumerable<byte[]> Voters()
    {
        byte[] agreed = Packet(StatusIn(_set));
        byte[] grant = Reply(new BallotResponse(0, WinnerState.Open, default, []));
        using ByteBuffer votes = new();
        Varint.WriteText("k1"u8, votes);
        _final.Write(votes);
        votes.Write([60, 1, 0]);
        VoterSet[] sets =
        [
            new VoterSet(7, 1, [_peer]).Next(_self),
            _set with { InheritsVotes = true },
            _set with { InheritsVotes = true, Generation = 1 },
        ];
        foreach (VoterSet set in sets)
        {
            VotePullResponse last = new(0, default, StatusIn(set), votes.Written.ToArray());
            yield return
            [
                .. Packet(StatusIn(set)), .. Step(24, Bytes(last with { Last = Text("k1") })), .. _pause,
                .. Step(24, Bytes(last)), .. _pause, .. Once(0, "k1"),
            ];
        }

        byte[] offer = Packet(StatusIn(_set) with { Traits = VoterTraits.Fit | VoterTraits.HasForeignVotes });
        yield return [.. agreed, .. offer, .. Step(24, Bytes(new VotePullResponse(0, default, StatusIn(_set), votes.Written.ToArray())))];

        byte[] third = [.. Alive("b", 3, 24), .. Packet(StatusIn(_set) with { Id = 9, ReadyEpoch = 0 }, "b")];
        yield return [.. agreed, .. third, .. Step(2, [20]), .. agreed, .. third, .. grant, .. grant, .. Step(14, [10])];
        VoterStatus alone = StatusIn(new VoterSet(7, 1, [_self]));
        yield return [.. Packet(alone), .. Step(2, [40]), .. Packet(alone), .. Once(0, "k1")];

        VoterStatus lost = StatusIn(new VoterSet(7, 1, [new(Text("gone"), 3)]));
        yield return [.. Packet(lost), .. Step(21, []), .. _pause, .. Packet(lost), .. Step(2, [10])];
        yield return [.. agreed, .. Step(21, []), .. _pause, .. agreed, .. Step(2, [10])];
        yield return [.. Packet(new VoterStatus(0, 0, VoterTraits.WantsReply, null)), .. Once(1, "k1"), .. Step(14, [30]), .. Once(1, "k1")];
        yield return
        [
            .. agreed, .. Alive("b", 3, 12), .. Once(0, "k1"), .. Step(21, []), .. Step(18, "q"u8.ToArray()), .. Step(2, [60]),
            .. Alive("b", 3, 24), .. Once(0, "k1"), .. grant, .. grant,
        ];
    }

    private static IEnumerable<byte[]> Results()
    {
        HandlerResult failure = new("handle", 1, "exit status 1", default, 1_800_000_000_000, [1], IsOver: true);
        foreach (string name in (string[])["h", "q"])
        {
            byte[] sent = [.. Step(18, Text(name).Span.ToArray()), .. _pause];
            EventId id = Script([.. Contact(), .. sent]).Clients.LastEvent;
            for (RunState state = RunState.Unknown; state <= RunState.JoinedLater; state++)
            {
                EventReport report = new(state, state == RunState.Ended ? [failure] : [], KeepsEvents: true)
                {
                    IsJob = name == "q",
                    ReplacedBy = state == RunState.Merged ? new EventId(9, 9) : null,
                };
                byte options = (byte)((byte)state | 1);
                yield return [.. sent, .. Step(22, [options]), .. _pause, .. Reply(new ResultResponse(0, report, 100))];
            }

            ResultRequest request = new() { Token = 9, Id = id, OutputSizeMax = 100 };
            ResultRequest retry = request with { Retry = new(1) };
            yield return [.. sent, .. Packet(request), .. Packet(retry), .. Call(Bytes(request))];
            yield return [.. Packet(request), .. sent, .. Step(22, [0, (byte)'a']), .. Step(22, [17])];
            foreach (byte isForwarded in (byte[])[0, 1])
            {
                byte[] indirect = [(byte)SerfMessageType.Indirect, isForwarded, 1, (byte)'b', .. Bytes(request)];
                yield return [.. Alive("b", 3, 24), .. sent, .. Step(0, [(byte)MessageType.User, .. indirect])];
            }
        }
    }

    private static IEnumerable<byte[]> Kept()
    {
        KeptTable table = new();
        table.Use(Text("h"))!.Add(new UserEvent(0, Marked(KeepStep.Record, 3), [1], coalesce: false));
        table.Use(Text("h"))!.Add(new UserEvent(0, Marked(KeepStep.Record, 9), [2], coalesce: false));
        EventTarget deploy = EventTarget.Of([], []).With(new RemoteCommand(1)).With(new KeepMark(KeepStep.Record, 4))
            .With(new KeptDetails { Label = "v1" }).With(new EventFiles(new ByteString(new byte[32])));
        table.Use(Text("d"))!.Add(new UserEvent(0, deploy.AddTo(Text("d")), [3], coalesce: false));
        using ByteBuffer records = new();
        records.WriteByte((byte)SerfMessageType.KeptTable);
        table.WriteRecords(records);
        foreach (KeepStep step in Enum.GetValues<KeepStep>())
        {
            ByteString name = Marked(step, 5);
            UserEventMessage serfEvent = new() { LamportTime = 4, Name = name.Span, Payload = "v1"u8 };
            byte[] message = new byte[WireCodec.SizeOf(serfEvent)];
            WireCodec.Write(serfEvent, message);
            yield return
            [
                .. Step(0, [(byte)MessageType.User, .. message]), .. Step(18, Marked(KeepStep.Batch, 6).Span.ToArray()), .. _pause,
                .. Step(24, records.Written.ToArray()), .. _pause, .. Step(18, name.Span.ToArray()),
                .. Call([(byte)SerfMessageType.KeptTable]),
            ];
        }
    }

    private static ByteString Marked(KeepStep step, ulong serial) =>
        new EventTarget([], Tags.From([KeyValuePair.Create(KeepMark.TagName, new KeepMark(step, serial).TagValue)])).AddTo(Text("h"));

    private static VoterStatus StatusIn(VoterSet set) => new(_peer.Id, set.Epoch, VoterTraits.Fit, set);

    private static byte[] Once(byte options, string key) => [.. Step(19, [options, .. Text(key).Span]), .. _pause];

    private static byte[] Reply(IMemberMessage message) => [.. Step(23, Bytes(message)), .. _pause];

    private static byte[] Packet(IMemberMessage message, string from = "a") =>
        [.. Step(0, [(byte)MessageType.User, .. Bytes(message, from)]), .. _pause];

    private static byte[] Call(byte[] request)
    {
        using ByteBuffer call = new();
        CallHeader.Plain.Write(call);
        call.Write(request);
        return [.. Step(1, [255, .. NodeFixture.Wrap(MessageType.User, call.Written)]), .. _pause];
    }

    /// <summary>A member restarts with release 1.<paramref name="minor"/>.</summary>
    private static byte[] Alive(string name, byte host, byte minor)
    {
        Alive alive = new()
        {
            Incarnation = minor, Node = Text(name).Span, Address = [10, 0, 0, host], Port = 7946,
            Meta = [0xFF, 0x80, 0x93, 1, minor, 0, 0xC1], Versions = [1, 5, 2, 2, 5, 5],
        };
        byte[] message = new byte[WireCodec.SizeOf(alive)];
        WireCodec.Write(alive, message);
        return Step(0, message);
    }

    private static byte[] Bytes(IMemberMessage message, string from = "a") => NodeReplies.Bytes(message, Text(from).Span);

    private static ByteString Text(string text) => ByteString.FromText(text);
}
