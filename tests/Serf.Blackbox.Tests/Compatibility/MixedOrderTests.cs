using System;
using System.Linq;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Compatibility;

/// <summary>
/// With <c>handler_concurrency</c> 1, the same handlers run in the same order as under the original. Without the
/// setting, those for user events do.
/// </summary>
public sealed class MixedOrderTests : BlackboxTest
{
    // Some commands stand twice, so that their place in the configuration depends on the event.
    private static readonly (string Filters, string Name)[] _handlers =
    [
        ("member-join", "add"), ("member-leave,member-failed", "remove"), ("member-update,user:restart", "mixed"),
        ("user:deploy", "app"), ("user:restart", "app"), ("query", "app"), ("user", "audit"), ("query:load", "load"),
        ("*", "all"),
    ];

    // While its handler runs, the original does not show when it has finished coalescing.
    private static readonly TimeSpan _coalescePeriod = TimeSpan.FromSeconds(3);

    private Agent _peer = null!;
    private Agent[] _ours = [];
    private Agent? _guest;
    private int _sentCount;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_backlog_of_events_queries_and_member_changes_runs_as_under_the_original(int seed)
    {
        Require.Peer();
        Random random = new(seed);
        (string Filters, string Name)[] handlers = [.. _handlers];
        random.Shuffle(handlers);

        // No run ends before the file `open` exists, so all events wait together.
        string script = Write("slow.sh", $"""
            cd '{Folder}' || exit
            echo "$1 $SERF_EVENT $SERF_USER_EVENT$SERF_QUERY_NAME $(cut -f 1)" >> "$SERF_SELF_NAME"
            while [ ! -e open ] && [ -e slow.sh ]; do sleep 0.1; done
            echo "$1 ends" >> "$SERF_SELF_NAME"
            """);
        string[] flags = [.. handlers.Select(handler => $"-event-handler={handler.Filters}=sh {script} {handler.Name}")];
        _peer = StartPeer("peer", flags);
        string[] serial = [.. flags, "-handler-concurrency=1", $"-join={_peer.Gossip}"];
        Agent swapped = Start("swapped", [.. flags, $"-join={_peer.Gossip}"]);
        _ours = [Start("plain", serial), Start("stored", [.. serial, $"-event-store={PathOf("store")}"]), swapped];
        _ours[0].Process.WaitForOutput("EventMemberJoin: stored");
        Thread.Sleep(_coalescePeriod);
        Action[] steps =
        [
            ChangeGuest, ChangeGuest, ChangeGuest, Ask, Ask, SendCoalesced,
            .. Enumerable.Repeat(() => Send("deploy"), 5), .. Enumerable.Repeat(() => Send("restart"), 3),
        ];
        random.Shuffle(steps);

        Send("begin");
        Array.ForEach(steps, static step => step());
        Send("end");
        Write("open", "");

        string[] expected = RunsOf(_peer);
        Assert.Contains("remove member-leave  guest", expected);
        Assert.All(_ours[..^1], agent => Assert.Equal(expected, RunsOf(agent)));
        Assert.Equal(expected.Where(IsForUserEvent), RunsOf(swapped).Where(IsForUserEvent));
    }

    private static bool IsForUserEvent(string line) => line.Contains(" user ", StringComparison.Ordinal);

    private void Send(string name) =>
        Cause($"user-event: {name}", () => _peer.Run("event", "-coalesce=false", name, $"{++_sentCount}"));

    // A query that has timed out would not run.
    private void Ask() => Cause(
        "query: load",
        () => Keep(new SerfProcess(_peer.Binary, ["query", $"-rpc-addr={_peer.Rpc}", "-no-ack", "-timeout=10m", "load"])));

    private void SendCoalesced()
    {
        Cause("user-event: deploy", () => _peer.Run("event", "deploy", "coalesced"));
        Thread.Sleep(_coalescePeriod);
    }

    private void ChangeGuest()
    {
        if (_guest is null)
        {
            Cause("member-join", () => _guest = Start("guest", $"-join={_peer.Gossip}"));
            _peer.Process.WaitForOutput("EventMemberJoin: guest");
        }
        else if (!_peer.Process.Output.Contains("EventMemberUpdate: guest", StringComparison.Ordinal))
        {
            Cause("member-update", () => _guest.Run("tags", "-set", "role=web"));
            _peer.Process.WaitForOutput("EventMemberUpdate: guest");
        }
        else
        {
            Cause("member-leave", () => _guest.Run("leave"));
            _peer.Process.WaitForOutput("EventMemberLeave: guest");
        }

        Thread.Sleep(_coalescePeriod);
    }

    // Gossip keeps no order, so each event must have arrived before the next is caused.
    private void Cause(string logged, Action cause)
    {
        int Count(Agent agent) => agent.Process.Output.AsSpan().Count($"Received event: {logged}");

        int[] before = [.. _ours.Select(Count)];
        cause();
        Eventually.True(
            logged, Eventually.Patience, () => _ours.Zip(before).All(pair => Count(pair.First) > pair.Second), DescribeAll);
    }

    // Before the first event, each agent has seen the others join in its own order.
    private string[] RunsOf(Agent agent)
    {
        static bool IsFor(string line, string name) => line.Contains($" user {name} ", StringComparison.Ordinal);

        Eventually.True(
            $"the last event on {agent.Name}",
            Eventually.Patience,
            () => Recorded(agent.Name).Any(static line => IsFor(line, "end")),
            DescribeAll);
        return
        [
            .. Recorded(agent.Name).SkipWhile(static line => !IsFor(line, "begin"))
                .TakeWhile(static line => !IsFor(line, "end")),
        ];
    }
}
