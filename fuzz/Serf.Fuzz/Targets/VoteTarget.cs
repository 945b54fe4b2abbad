using System;
using System.Collections.Generic;
using Serf.Cluster.Persistence;
using Serf.Fuzz.Engine;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Stores;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The messages and the file of <c>serf once</c>. The first byte chooses the file with
/// repaired checksums, a message, or the file as it is. A message reads the same after it was written,
/// a vote that was given is in the file, and a voter with a damaged file has no ID.
/// </summary>
internal sealed class VoteTarget : FuzzTarget, ILog
{
    private static readonly Vote _vote = new(new Ballot(2, 300), new Ballot(2, 300), new Winner(300, Text("a")));
    private static readonly VoteRequest _request = new(Text("key"), _vote, 60);

    public override IEnumerable<byte[]> Seeds()
    {
        yield return [2, .. Cast(null, _request).Files[VoteStore.FileName]];
        yield return [4, .. Cast(null, _request).Files[VoteStore.FileName]];
        VoterSet set = new VoterSet(7, 1, [new(Text("a"), 1)]).Next(new(Text("b"), 3));
        VoterStatus status = new(1, 2, VoterTraits.Fit, set);
        VoteStore book = Open(Cast(null, _request));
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
        switch (input[0] % 5)
        {
            case 4:
                _ = Cast(content, _request);
                break;
            case 2:
                StoreTarget.RepairRecords(content);
                _ = Cast(content, _request);
                break;
            case 0 or 1 or 3 when OnceMessage.Read(content, out _) is { } message:
                byte[] body = Body(message);
                FuzzException.Check(
                    OnceMessage.Read(body, out _) is { } again && Body(again).AsSpan().SequenceEqual(body), "a message reads otherwise");
                VoteStore importer = Open(new MemoryDirectory());
                importer.Import((message as VotePullResponse)?.Votes, wantsOpen: true);
                importer.Verify();
                if (message is BallotRequest { Key.IsEmpty: false } ballot)
                {
                    _ = Cast(null, new VoteRequest(ballot.Key, ballot.Wanted, ballot.KeepSeconds));
                }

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

    private VoteStore Open(MemoryDirectory folder) =>
        new(folder, static (work, ended) => ended(work(), default), () => 1_800_000_000_000, () => 0, this);

    private MemoryDirectory Cast(byte[]? file, VoteRequest request)
    {
        MemoryDirectory folder = new();
        if (file is not null)
        {
            folder.Files[VoteStore.FileName] = file;
        }

        VoteStore book;
        try
        {
            book = Open(folder);
        }
        catch (SerfException)
        {
            return folder;
        }

        book.Verify();
        bool isDamaged = folder.Files.Remove(VoteStore.FileName + StateFile.DamagedSuffix);
        FuzzException.Check(!isDamaged || book.Id == 0, "a voter that may have lost a vote keeps its ID");
        Vote? given = null;
        book.ChangeId(7);
        book.Cast(request, vote => given = vote);
        book.Verify();
        book = Open(folder);
        FuzzException.Check(given == book.Find(request.Key) && book.Id == 7, "another vote or ID after a restart");
        return folder;
    }
}
