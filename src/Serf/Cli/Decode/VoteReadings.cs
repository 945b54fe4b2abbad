using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Cli.Decode;

/// <summary>The fields of the messages of <c>serf once</c>; null if one cannot be read.</summary>
internal static class VoteReadings
{
    public static List<Reading>? Request(ReadOnlySpan<byte> body) => VoteRequest.Read(body) is { } request
        ?
        [
            new("Key", request.Key),
            .. Of(request.Wanted),
            new("KeepSeconds", (long)request.KeepSeconds),
            new("Node", request.Node),
        ]
        : null;

    public static List<Reading>? Answer(ReadOnlySpan<byte> body) => VoteAnswer.Read(body) is { } answer
        ?
        [
            new("Call", answer.Call),
            .. Of(answer.Vote),
            new("Voters", (long)answer.VoterCount),
            new("Node", answer.Node),
        ]
        : null;

    public static List<Reading>? Message(ReadOnlySpan<byte> body) =>
        OnceMessage.Read(body, out ReadOnlySpan<byte> from) is { } message
            ? [new("Node", ByteString.Copy(from)), .. Of(message)]
            : null;

    private static Reading[] Of(OnceMessage message) => message switch
    {
        BallotRequest request =>
            [Kind("request"), new("Epoch", request.Stamp.Epoch), new("Key", request.Key),
                .. Of(request.Wanted)],
        BallotAnswer answer => [Kind("answer"), new("Token", answer.Token), .. Of(answer.Vote)],
        VoterStatus status =>
        [
            Kind("status"),
            new("Epoch", status.Set?.Epoch ?? 0),
            new("ReadyEpoch", status.ReadyEpoch),
            new("Voters", ByteString.FromText($"{status.Set}")),
        ],
        VotePull pull => [Kind("pull"), new("After", pull.After)],
        VotePiece piece => [Kind("piece"), new("Size", (long)piece.Votes.Length)],
        RunNote note =>
            [Kind("run"), new("News", (long)note.News), new("Key", note.Key), new("Text", note.Text)],
        _ => [],
    };

    private static Reading Kind(string name) => new("Kind", ByteString.FromText(name));

    private static Reading[] Of(in Vote vote) =>
    [
        new("PromisedRound", vote.Promised.Round),
        new("PromisedCall", vote.Promised.Call),
        new("AcceptedRound", vote.Accepted.Round),
        new("AcceptedCall", vote.Accepted.Call),
        new("WinnerCall", vote.Winner.Call),
        new("Winner", vote.Winner.Node),
    ];
}
