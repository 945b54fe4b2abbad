using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Formatting;
using Serf.Cli.Top;
using Serf.Cluster;
using Serf.Cluster.Health;
using Serf.Jobs.Alarms;
using Serf.Jobs.Handlers;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Tests.Cli.Commands;
using Xunit;

namespace Serf.Tests.Jobs;

/// <summary>The queues in <c>serf top</c>, on a screen of 80 columns.</summary>
public sealed class TopQueueTests
{
    private const long Now = 1_000_000_000;

    private static readonly WorkerSummary _worker = new(ByteString.FromText("web2"), 1, false, false);

    [Theory]
    [InlineData("web1", "web1: 1 alive, 1 failed; jobs: 12000 waiting, 1 running, 141 failed")]
    [InlineData("worker-5d7c9b8f6d-x2x9z.production.example", "worker-5d7c9b8f6d-x2x9z.p…: jobs: 141 failed; 1 alive, 1 failed")]
    public void The_headline_keeps_the_failed_jobs(string node, string headline)
    {
        TopState state = State(Queue(waiting: 12_000, failed: 141, _worker)) with
        {
            Node = node,
            Members = [TopCommandTests.Member("db1", "failed"), TopCommandTests.Member(node, "alive")],
        };

        Assert.Equal(headline, Screen(state)[0]);
    }

    [Fact]
    public void An_alarm_shows_its_whole_reason_and_makes_its_queue_red()
    {
        const string Reason =
            "exit status 1: psycopg2.OperationalError: connection to server at db1, port 5432 failed: Connection refused";
        QueueSummary queue = Queue(waiting: 5, failed: 0, _worker);
        TopState healthy = State(queue);
        QueueCondition condition = new(queue) { LastFailing = new JobFailure(new EventId(1, 6), "web2", Reason) };
        TopState broken = healthy with { Alarms = new AlarmReport(QueueAlarms.Of([condition]), []) };

        Assert.Contains(Reason, string.Join(' ', Screen(broken)), StringComparison.Ordinal);
        Assert.Equal((false, Colour.Bad), (broken.IsOk, QueueRow(broken).Colour));
        Assert.Equal((true, Colour.Warning), (healthy.IsOk, QueueRow(healthy).Colour));
    }

    [Fact]
    public void A_handler_that_does_not_answer_is_named_with_the_likely_cause_but_is_no_alarm()
    {
        TopState state = State(Queue(waiting: 5, failed: 0, _worker with { Trouble = HandlerTrouble.Unanswered }));

        Assert.Matches(
            "the handler on web2 has not answered .* flush its output .* kill +its +process",
            string.Join(' ', Screen(state)));
        Assert.True(state.IsOk);
    }

    private static QueueSummary Queue(int waiting, int failed, params WorkerSummary[] workers) =>
        new(ByteString.FromText("mail"), true, waiting, workers.Length, failed, Now, 0, 0, [.. workers]);

    private static TopState State(QueueSummary queue) => new("web1", [TopCommandTests.Member("web1", "alive")], [], 12.5)
    {
        Alarms = new AlarmReport([], []),
        Queues = new QueueList { Queues = [new RpcQueue(queue)] },
    };

    private static List<string> Screen(TopState state) => new TopScreen(hasColours: false).Draw(state, null, Now, 24, 80);

    private static ScreenRow QueueRow(TopState state) =>
        TopLayout.Draw(state, Now).Single(static row => row.Text.StartsWith("mail ", StringComparison.Ordinal));
}
