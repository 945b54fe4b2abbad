using System;
using System.Collections.Generic;
using Serf.Cluster.Once;
using Serf.Fuzz.Engine;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The messages and the file of <c>serf once</c>. The first byte chooses a request, an answer, the file or
/// a message of agreed voters. A message reads the same after it was written, and a vote that was given is in the file.
/// </summary>
internal sealed class VoteTarget : FuzzTarget, ILog
{
    private static readonly Vote _vote = new(new Ballot(2, 300), new Ballot(2, 300), new Winner(300, Text("a")));
    private static readonly VoteRequest _request = new(Text("key"), _vote, 60, Text("a"));

    public override IEnumerable<byte[]> Seeds()
    {
        yield return [0, .. Bytes(_request.Write)];
        yield return [1, .. Bytes(new VoteResponse(300, _vote, 5, Text("b")).Write)];
        yield return [2, .. Cast([], _request)];
        VoterSet set = new VoterSet(7, 1, [new(Text("a"), 1)]).Next(new(Text("b"), 3));
        VoterStatus status = new(1, 2, VoterTraits.Fit, set);
        VoteStore book = new(Cast([], _request), static (_, _, _) => { }, () => 0, () => 0, this);
        OnceMessage[] messages =
        [
            new BallotRequest(9, set.Stamp, 60, 2, Text("key"), _vote),
            new BallotResponse(9, WinnerState.Ended, _vote, [new(Text("key@1"), _vote.Winner)]),
            status,
            new VotePull(9, Text("key"), status),
            new VotePullResponse(9, default, status, Bytes(output => book.Export(default, Limits.StorePieceSize, output))),
            new OnceRunUpdate(OnceRunState.Ended, 300, Text("key"), Text("ended")),
        ];
        foreach (OnceMessage message in messages)
        {
            yield return [3, .. Body(message)];
        }
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (input.IsEmpty)
        {
            return;
        }

        byte[] content = input[1..].ToArray();
        switch (input[0] % 4)
        {
            case 0 when VoteRequest.Read(content) is { } request:
                FuzzException.Check(VoteRequest.Read(Bytes(request.Write)) == request, "a request reads otherwise");
                _ = Cast([], request);
                break;
            case 1 when VoteResponse.Read(content) is { } answer:
                FuzzException.Check(VoteResponse.Read(Bytes(answer.Write)) == answer, "an answer reads otherwise");
                break;
            case 2:
                StoreTarget.RepairRecords(content);
                _ = Cast(content, _request);
                break;
            case 3 when OnceMessage.Read(content, out _) is { } message:
                byte[] body = Body(message);
                FuzzException.Check(
                    OnceMessage.Read(body, out _) is { } again && Body(again).AsSpan().SequenceEqual(body), "a message reads otherwise");
                new VoteStore([], static (_, _, ended) => ended(null), () => 0, () => 0, this)
                    .Import((message as VotePullResponse)?.Votes, wantsOpen: true);
                break;
        }
    }

    public void Write(LogLevel level, string text)
    {
    }

    private static ByteString Text(string text) => ByteString.FromText(text);

    private static byte[] Body(OnceMessage message) => Bytes(output => message.Write("a"u8, output))[1..];

    private static byte[] Bytes(Action<ByteBuffer> write)
    {
        using ByteBuffer output = new();
        write(output);
        return output.Written.ToArray();
    }

    private byte[] Cast(byte[] file, VoteRequest request)
    {
        VoteStore book;
        try
        {
            book = Open();
        }
        catch (SerfException)
        {
            return file;
        }

        Vote? given = null;
        book.SetVoter(Text("b"), isVoter: true);
        book.Cast(request, vote => given = vote);
        FuzzException.Check(given == Open().Find(request.Key), "another vote after a restart");
        return file;

        VoteStore Open() => new(file, Store, () => 1_800_000_000_000, () => 0, this);

        void Store(byte[] bytes, bool replaces, Action<string?> ended)
        {
            file = replaces ? bytes : [.. file, .. bytes];
            ended(null);
        }
    }
}
