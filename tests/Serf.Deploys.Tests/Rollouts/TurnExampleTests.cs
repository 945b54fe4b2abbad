using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Xunit;

namespace Serf.Deploys.Tests.Rollouts;

/// <summary>Asks who is ahead of the last claim of an example. <c>testdata/README.md</c> has the input.</summary>
public sealed class TurnExampleTests
{
    // A deploy with the event 7-9 runs, and a client waits with the deploy of app v2 for role=web.
    private const string Version1 = "0107090527" + "0000036170700276320003040B0C00C10004726F6C650377656204616E6E610005" + "6F74686572" + "00";

    public static TheoryData<string> Files => ExampleFile.In("turns");

    [Theory]
    [MemberData(nameof(Files))]
    public void Clients_and_servers_wait_as_in_the_examples(string file) => ExampleFile.Check(file, Run);

    [Fact]
    public void An_answer_of_version_1_is_read_in_spite_of_a_further_field()
    {
        TurnAnswer answer = TurnAnswer.In("web1", [new TurnAnswer([]).ToResult() with { Output = Convert.FromHexString(Version1) }])!;

        Assert.Equal((new EventId(7, 9), 5UL), (answer.RunningDeploy, answer.FirstUntried));
        TurnClaim claim = Assert.Single(answer.Claims);
        Assert.Equal("Waiting: the deploy of app v2 by anna through web1, for other", claim.Description);
        Assert.Equal(("role=web", Version1[10..^2]), ($"{claim.Target}", Convert.ToHexString(claim.ToBytes())));
    }

    [Theory]
    [InlineData(0, 9, 1)]
    [InlineData(0, 10, 0)]
    [InlineData(60, 69, 1)]
    [InlineData(60, 70, 0)]
    public void The_claim_of_a_silent_node_stands_for_its_lease_and_its_reboot(int rebootSeconds, int silentSeconds, int count)
    {
        TurnSurvey survey = new();
        TurnClaim claim = ClaimOf(["server", "app", "installing"]) with { ReturnTime = TimeSpan.FromSeconds(rebootSeconds) };
        survey.Take("a", [new TurnAnswer([claim]).ToResult()]);
        survey.EndRound(default);

        survey.EndRound(default(Instant) + TimeSpan.FromSeconds(silentSeconds));

        Assert.Equal(count, survey.Claims.Count);
    }

    internal static TurnClaim ClaimOf(string[] words)
    {
        ExampleLine line = new(words);
        TurnKind kind = line.Command switch
        {
            "run" => TurnKind.Command,
            "event" => TurnKind.KeptEvent,
            _ => TurnKind.Deploy,
        };
        return new(kind, ByteString.FromText(words[1]), "v1", Enum.Parse<TurnStage>(words[2], ignoreCase: true))
        {
            Node = line.Value("on") ?? "a",
            IsOfServer = line.Command == "server",
            IsRollback = line.Command == "rollback",
            Order = new(line.Number("place"), 0),
            ReturnTime = TimeSpan.FromMinutes(line.Has("reboots") ? 1 : 0),
            Serial = line.Number("serial"),
            Target = line.Value("for") is { } role ? EventTarget.Of([], [ExampleFleet.Tag("role", role)]) : null,
        };
    }

    private static List<string> Run(List<ExampleLine> lines)
    {
        List<TurnClaim> others = lines[..^1].ConvertAll(static line => ClaimOf(line.Words));
        TurnClaim own = ClaimOf(lines[^1].Words);
        List<TurnClaim> ahead = own switch
        {
            { IsOfServer: true } => TurnRules.AheadOfCatchUp(own.Node, others, (int)lines[^1].Number("batch"), lines[^1].Has("overdue")),
            { Stage: TurnStage.Active } => TurnRules.AheadOfBatch(own, others),
            _ => TurnRules.AheadOfDeploy(own, others),
        };
        if (lines[^1].Has("asks"))
        {
            List<TurnClaim>? watched = TurnRules.WatchedByCatchUp(ahead, others, (int)lines[^1].Number("batch"));
            return watched?.ConvertAll(static claim => "ask " + claim.Node) ?? ["ask all"];
        }

        return [.. ahead.Select(static claim => "wait for " + claim.Title).DefaultIfEmpty("go")];
    }
}
