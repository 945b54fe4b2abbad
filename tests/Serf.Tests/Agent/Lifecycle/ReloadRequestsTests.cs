using System;
using System.Collections.Generic;
using Serf.Agent.Lifecycle;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Tests.Agent.Lifecycle;

public sealed class ReloadRequestsTests
{
    private readonly AgentNotices _notices = new();
    private readonly List<string> _answers = [];
    private readonly ReloadRequests _requests;

    public ReloadRequestsTests() => _requests = new(_notices, static work => work(default));

    [Fact]
    public void A_client_that_asks_during_a_reload_gets_the_next_one()
    {
        Ask("a");
        Ask("b");
        Assert.Equal(1, TakeNotices());
        Action<ReloadReply, Instant> answer = _requests.Take();
        Ask("c");

        answer(ReloadReply.Of(ReloadReply.Ok, [], []), default);
        Assert.Equal(["a ok", "b ok"], _answers);

        Assert.Equal(1, TakeNotices());
        _requests.Take()(ReloadReply.Of(ReloadReply.Partial, [], []), default);
        Assert.Equal(["a ok", "b ok", "c partial"], _answers);
    }

    [Fact]
    public void A_shutdown_refuses_waiting_and_later_clients()
    {
        Ask("a");
        _requests.Close();
        Ask("b");

        Assert.Equal(["a failed", "b failed"], _answers);
        Assert.True(_requests.IsEmpty);
    }

    private void Ask(string client) => _requests.Add((reply, _) => _answers.Add($"{client} {reply.Result}"), default);

    private int TakeNotices()
    {
        int count = 0;
        while (_notices.TryTake(TimeSpan.Zero, out _))
        {
            count++;
        }

        return count;
    }
}
