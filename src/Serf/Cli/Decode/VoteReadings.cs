using System;
using System.Collections.Generic;
using Serf.Cluster;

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
