using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Fuzz.Engine;
using Serf.Primitives;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The messages and the file of <c>serf once</c>. The first byte chooses a request, an answer or the file. A
/// message reads the same after it was written, and a vote that was given is in the file.
/// </summary>
internal sealed class VoteTarget : FuzzTarget, ILog
{
    private static readonly Vote _vote = new(new Ballot(2, 300), new Ballot(2, 300), new Winner(300, Text("a")));
    private static readonly VoteRequest _request = new(Text("key"), _vote, 60, Text("a"));

    public override IEnumerable<byte[]> Seeds()
    {
        yield return [0, .. Bytes(_request.Write)];
        yield return [1, .. Bytes(new VoteAnswer(300, _vote, 5, Text("b")).Write)];
        yield return [2, .. Cast([], _request)];
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (input.IsEmpty)
        {
            return;
        }

        byte[] content = input[1..].ToArray();
        switch (input[0] % 3)
        {
            case 0 when VoteRequest.Read(content) is { } request:
                FuzzException.Check(VoteRequest.Read(Bytes(request.Write)) == request, "a request reads otherwise");
                _ = Cast([], request);
                break;
            case 1 when VoteAnswer.Read(content) is { } answer:
                FuzzException.Check(VoteAnswer.Read(Bytes(answer.Write)) == answer, "an answer reads otherwise");
                break;
            case 2:
                StoreTarget.RepairRecords(content);
                _ = Cast(content, _request);
                break;
        }
    }

    public void Write(LogLevel level, string text)
    {
    }

    private static ByteString Text(string text) => ByteString.FromText(text);

    private static byte[] Bytes(Action<ByteBuffer> write)
    {
        using ByteBuffer output = new();
        write(output);
        return output.Written.ToArray();
    }

    private byte[] Cast(byte[] file, VoteRequest request)
    {
        VoteBook book;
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

        VoteBook Open() => new(file, Store, () => 1_800_000_000_000, this);

        void Store(byte[] bytes, bool replaces, Action<string?> ended)
        {
            file = replaces ? bytes : [.. file, .. bytes];
            ended(null);
        }
    }
}
