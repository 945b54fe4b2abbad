using System;
using System.Linq;
using System.Threading.Tasks;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests.Memory;

public sealed class PacketLossTests
{
    [Fact(Timeout = 60_000)]
    public async Task A_query_is_lost_with_all_packets_and_answered_when_the_loss_ends()
    {
        await using TestCluster test = new(seed: 1);
        ISerfCluster a = await test.AddAsync("a"), b = await test.AddAsync("b");
        await b.AnswerAsync("q", static (_, _) => ValueTask.FromResult("here"));
        QueryOptions options = new() { Nodes = { "b" }, Timeout = TimeSpan.FromMilliseconds(300) };

        test.PacketLoss = 1;
        Assert.Equal(QueryOutcome.Missing, (await a.QueryAsync("q", options: options).SingleAsync()).Outcome);
        test.PacketLoss = 0;
        Assert.Equal(QueryOutcome.Answered, (await a.QueryAsync("q", options: options).SingleAsync()).Outcome);
    }

    [Fact(Timeout = 60_000)]
    public async Task Events_arrive_once_and_nobody_fails_while_a_third_of_the_packets_is_lost()
    {
        await using TestCluster test = new(seed: 1);
        ISerfCluster a = await test.AddAsync("a"), b = await test.AddAsync("b");
        await test.AddAsync("c");
        IEventSubscription events = await b.SubscribeAsync();
        string[] texts = [.. Enumerable.Range(100, 100).Select(static number => $"{number}")];

        test.PacketLoss = 0.33;
        foreach (string text in texts)
        {
            await a.PublishAsync("e", text);
            await test.AdvanceAsync(TimeSpan.FromSeconds(1));
            Assert.All(a.Members, static member => Assert.Equal(MemberState.Alive, member.State));
        }

        await test.AdvanceAsync(TimeSpan.FromMinutes(2));
        await b.DisposeAsync();
        Assert.Equal(texts, (await events.ToListAsync()).Select(static received => received.Text).Order());
    }

    [Theory]
    [InlineData(-0.1)]
    [InlineData(30)]
    [InlineData(double.NaN)]
    public async Task A_loss_that_is_no_share_is_refused(double loss)
    {
        await using TestCluster test = new();
        Assert.Throws<ArgumentOutOfRangeException>(() => test.PacketLoss = loss);
    }
}
