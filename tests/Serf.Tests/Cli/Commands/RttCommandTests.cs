using System;
using Serf.Cli.Commands;
using Serf.Cli.Parsing;
using Serf.Coordinates;
using Serf.Primitives;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Tests.Cli.Commands;

/// <summary>The command <c>rtt</c>.</summary>
public sealed class RttCommandTests : IDisposable
{
    private readonly CliServer _server = new();

    public RttCommandTests()
    {
        // They are 0.546 milliseconds apart, as in the recorded calls.
        _server.Coordinates["m1"] = new Coordinate([0.0003, 0, 0, 0, 0, 0, 0, 0], 1.5, 0.0001, 0.00005);
        _server.Coordinates["m2"] = new Coordinate([0, 0.0004, 0, 0, 0, 0, 0, 0], 1.5, -0.000114, 0.00001);
        _server.Coordinates["flat"] = new Coordinate([0, 0], 1.5, 0, 0);
        _server.Sections.Add(new("agent", Tags.From([new(ByteString.FromText("name"), ByteString.FromText("m1"))])));
    }

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("39-rtt")]
    [InlineData("40-rtt")]
    [InlineData("41-rtt")]
    [InlineData("42-rtt")]
    public void A_recorded_call_prints_the_same(string name)
    {
        RecordedCall call = RecordedCall.Load(name);
        if (!call.CheckUsage(_server))
        {
            Assert.Equal((call.Status, call.Output), CliRun.Of(_server, call.Arguments).Result);
        }
    }

    [Theory]
    [InlineData("m1 m1", "Estimated m1 <-> m1 rtt: 0.300 ms", 0)]
    [InlineData("m2 m2", "Estimated m2 <-> m2 rtt: 0.020 ms", 0)]
    [InlineData("m1 z\"z", "Could not find a coordinate for node \"z\\\"z\"", 1)]
    [InlineData("zz m1", "Could not find a coordinate for node \"zz\"", 1)]
    [InlineData("m1 flat", "Error getting coordinates: they have different numbers of dimensions", 1)]
    public void Other_calls_print_their_own_texts(string arguments, string output, int status) =>
        Assert.Equal((status, output + "\n"), Run(arguments.Split(' ')));

    [Fact]
    public void Three_names_are_too_many()
    {
        Assert.Equal(
            new CliRun(1, "", new RttCommand(new FlagSet()).Help.Split("\n\n")[0]
                + "\nFor options and examples, run \"serf help rtt\"." + "\n\nOne or two node names must be specified\n"),
            CliRun.Of(_server, "rtt", "a", "b", "c"));
    }

    [Fact]
    public void Without_the_token_the_own_name_is_not_told()
    {
        _server.AuthKey = ByteString.FromText("secret");
        Assert.Equal((1, "Error querying agent: Authentication required\n"), Run("m1"));
        Assert.Equal((1, "Error getting coordinates: Authentication required\n"), Run("m1", "m2"));
    }

    private (int Status, string Output) Run(params string[] arguments) =>
        CliRun.Of(_server, ["rtt", .. arguments]).Result;
}
