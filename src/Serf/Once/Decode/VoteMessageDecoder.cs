using System;
using System.Collections.Generic;
using Serf.Cli.Decode;
using Serf.Primitives;

namespace Serf.Once.Decode;

/// <summary>The fields of the messages of <c>serf once</c>; null if one cannot be read.</summary>
internal static class VoteMessageDecoder
{
    public static List<DecodedField>? Message(ReadOnlySpan<byte> body) =>
        OnceMessage.Read(body, out ReadOnlySpan<byte> from) is { } message
            ? [new("Node", ByteString.Copy(from)), .. Of(message)]
            : null;

    private static DecodedField[] Of(OnceMessage message) => message switch
    {
        BallotRequest request =>
            [Kind("request"), new("Epoch", request.Stamp.Epoch), new("Key", request.Key),
                .. Of(request.Wanted)],
        BallotResponse response => [Kind("answer"), new("Token", response.Token), .. Of(response.Vote)],
        VoterStatus status =>
        [
            Kind("status"),
            new("Epoch", status.Set?.Epoch ?? 0),
            new("ReadyEpoch", status.ReadyEpoch),
            new("Voters", ByteString.FromText($"{status.Set}")),
        ],
        VotePull pull => [Kind("pull"), new("After", pull.After)],
        VotePullResponse piece => [Kind("piece"), new("Size", (long)piece.Votes.Length)],
        OnceRunUpdate update =>
            [Kind("run"), new("News", (long)update.State), new("Key", update.Key), new("Text", update.Text)],
        _ => [],
    };

    private static DecodedField Kind(string name) => new("Kind", ByteString.FromText(name));

    private static DecodedField[] Of(in Vote vote) =>
    [
        new("PromisedRound", vote.Promised.Round),
        new("PromisedCall", vote.Promised.Call),
        new("AcceptedRound", vote.Accepted.Round),
        new("AcceptedCall", vote.Accepted.Call),
        new("WinnerCall", vote.Winner.Call),
        new("Winner", vote.Winner.Node),
    ];
}
