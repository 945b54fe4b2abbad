using System;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Cli.Commands;

/// <summary>Commands tell why the agent has refused them.</summary>
public sealed class ReadOnlyCommandTests : IDisposable
{
    private readonly CliServer _server =
        new() { AuthKey = ByteString.FromText("secret"), ReadAuthKey = ByteString.FromText("look") };

    public ReadOnlyCommandTests() => _server.AddMember("m1", 1, MemberStatus.Alive);

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("event deploy")]
    [InlineData("event -wait deploy")]
    [InlineData("event -batch=1 deploy")]
    [InlineData("event -retry=1-0000000000000002")]
    [InlineData("query load")]
    [InlineData("once key -- true")]
    [InlineData("join 127.0.0.2")]
    [InlineData("leave")]
    [InlineData("force-leave m1")]
    [InlineData("tags -set=a=b")]
    [InlineData("keys -list")]
    [InlineData("keys -rotate")]
    [InlineData("handlers -skip=a")]
    [InlineData("monitor")]
    [InlineData("reachability")]
    public void A_command_that_needs_full_access_fails_with_the_reason(string line)
    {
        CliRun run = Run("look", line.Split(' '));

        Assert.Equal(1, run.Status);
        Assert.Contains("Permission denied: the token is read-only", run.Output + run.Error, StringComparison.Ordinal);

        // A rollout first asks which nodes have a handler, and reads the history.
        Assert.All(_server.Calls, call => Assert.Matches("^(runs 0-|history )", call));
    }

    [Theory]
    [InlineData("members")]
    [InlineData("info")]
    [InlineData("handlers")]
    [InlineData("history")]
    [InlineData("kept")]
    [InlineData("wait -alive=1")]
    public void A_command_that_only_reads_succeeds(string line) => Assert.Equal(0, Run("look", line.Split(' ')).Status);

    [Fact]
    public void An_oversized_request_fails_with_the_reason() => Assert.Equal(
        (1, "Error setting tags: Request too large or too deeply nested\n"),
        Run("secret", ["tags", .. Enumerable.Range(0, 11).Select(key => $"-set={key}={new string('x', 100_000)}")]).Result);

    private CliRun Run(string token, string[] words) => CliRun.Of(_server, new() { ["SERF_RPC_AUTH"] = token }, "", words);
}
