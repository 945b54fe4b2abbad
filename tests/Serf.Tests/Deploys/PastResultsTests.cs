using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Deploys.Cli.History;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Deploys;

public sealed class PastResultsTests
{
    private static readonly EventReport _down = new(RunState.Down, []);
    private static readonly EventReport _ok = new(RunState.Ended, []);

    [Fact]
    public void Nodes_that_are_down_replaced_or_removed_keep_their_results()
    {
        Dictionary<string, EventReport> reports = new()
        {
            ["a"] = _ok,
            ["b"] = EventReport.FailureOfCommand(FailureText.NewAgent),
            ["d"] = _down,
        };

        Assert.Equal(["b||", "c||", "d|exit status 3|no room"], Recall(succeededCount: 3, failureCount: 1, reports));
    }

    [Fact]
    public void A_node_that_was_down_then_has_not_failed_and_one_that_may_have_been_excused_has_not_succeeded()
    {
        Dictionary<string, EventReport> reports = new() { ["a"] = _ok, ["b"] = _down, ["c"] = _down, ["d"] = _down };

        Assert.Empty(Recall(succeededCount: 2, failureCount: 0, reports));
    }

    [Fact]
    public void A_node_that_answers_is_believed()
    {
        Dictionary<string, EventReport> reports = new() { ["a"] = _ok, ["b"] = _ok, ["c"] = _down, ["d"] = _ok };

        Assert.Equal(["c||"], Recall(succeededCount: 3, failureCount: 1, reports));
    }

    private static List<string> Recall(int succeededCount, int failureCount, Dictionary<string, EventReport> reports)
    {
        RolloutVerdict verdict = new(
            RolloutVerdict.Failed, succeededCount, succeededCount + 1, 0, [ByteString.FromText("d")], "no room\n"u8.ToArray());
        HistoryEntry closing = new(1, HistoryEntry.RolloutEnd, "app", Detail: "too many; d: exit status 3")
        {
            Verdict = verdict with { FailureCount = failureCount },
        };
        return
        [
            .. PastResults.Recall(closing, ["a", "b", "c", "d"], reports)
                .Select(pair => $"{pair.Key}|{pair.Value.Failure}|{pair.Value.LastLine}").Order(),
        ];
    }
}
