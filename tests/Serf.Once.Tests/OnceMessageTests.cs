using System;
using Serf.Primitives;
using Xunit;

namespace Serf.Once.Tests;

public sealed class OnceMessageTests
{
    private static readonly ByteString _key = ByteString.FromText("key");
    private static readonly VoterStatus _status = new(1, 2, VoterTraits.Fit, null);

    [Fact]
    public void Further_fields_are_skipped()
    {
        OnceMessage[] messages =
        [
            new BallotRequest(7, new VoterStamp(1, 2), 60, 3, _key, default),
            new BallotResponse(7, WinnerState.Ended, default, []),
            _status,
            new VotePull(7, _key, _status),
            new VotePullResponse(7, _key, _status, [9]),
            new OnceRunUpdate(OnceRunState.Running, 7, _key, _key),
        ];

        Assert.All(messages, static message => AssertSkips(message, [0xFF, 1, 2]));
    }

    [Fact]
    public void Further_fields_after_the_orders_are_skipped() =>
        AssertSkips(new ForgetOrders(true, 5, [new OnceMark("job", 1, 2)]), [0x80, 0, 0xFF, 1, 2]);

    private static void AssertSkips(OnceMessage message, byte[] fields)
    {
        byte[] body = BodyOf(message);

        Assert.Equal(body, BodyOf(OnceMessage.Read([.. body, .. fields], out _)!));
        Assert.Null(OnceMessage.Read(body.AsSpan(..^1), out _));
    }

    private static byte[] BodyOf(OnceMessage message)
    {
        using ByteBuffer output = new();
        message.Write("n1"u8, output);
        return output.Written[1..].ToArray();
    }
}
