using Serf.Cluster.History;
using Xunit;

namespace Serf.Cluster.Tests.History;

/// <summary>The texts are those of release 1.18. Its members, clients and stores have nothing else.</summary>
public sealed class FailureTextTests
{
    [Theory]
    [InlineData("", nameof(FailureKind.None))]
    [InlineData("exit status 3", nameof(FailureKind.Exited))]
    [InlineData("signal: terminated", nameof(FailureKind.Terminated))]
    [InlineData("signal: killed", nameof(FailureKind.Other))]
    [InlineData("refused: the signature has expired", nameof(FailureKind.Refused))]
    [InlineData("refused: it was signed before this agent started", nameof(FailureKind.RefusedByNewAgent))]
    [InlineData(
        "refused: it may have been signed before this agent started, because the signer's clock is ahead",
        nameof(FailureKind.RefusedByNewAgent))]
    [InlineData("refused: the agent is shutting down", nameof(FailureKind.RefusedByStoppingAgent))]
    [InlineData("refused: stopped before its start", nameof(FailureKind.StoppedBeforeStart))]
    [InlineData("stopped by anna", nameof(FailureKind.Stopped))]
    [InlineData("the result of the last run is lost", nameof(FailureKind.ResultLost))]
    [InlineData("skipped, because the newer event 45-6e2a88a565fe01e2 replaces it", nameof(FailureKind.Replaced))]
    [InlineData("the agent ended during the run", nameof(FailureKind.Interrupted))]
    [InlineData("the agent is new since the signing; the earlier one may have begun the command", nameof(FailureKind.NewAgent))]
    public void A_text_of_an_earlier_release_has_its_kind(string text, string kind) =>
        Assert.Equal(kind, FailureText.KindOf(text).ToString());

    [Theory]
    [InlineData("error refused: by the database")]
    [InlineData("error it was signed before this agent started")]
    [InlineData("IOException: stopped by anna")]
    public void What_a_handler_writes_decides_nothing(string text) => Assert.Equal(FailureKind.Other, FailureText.KindOf(text));

    [Fact]
    public void Earlier_releases_understand_what_is_written() => Assert.Equal(
        ["exit status 3", "refused: why", "stopped by anna"],
        [FailureText.Exit(3), FailureText.Refusal("why"), FailureText.StoppedBy("anna")]);
}
