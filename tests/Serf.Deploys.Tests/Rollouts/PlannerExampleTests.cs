using System.Collections.Generic;
using Xunit;

namespace Serf.Deploys.Tests.Rollouts;

/// <summary>Shows the steps of the last command of each example. <c>testdata/README.md</c> has the input.</summary>
public sealed class PlannerExampleTests
{
    public static TheoryData<string> Files => ExampleFile.In("planner");

    [Theory]
    [MemberData(nameof(Files))]
    public void The_planners_take_the_steps_of_the_examples(string file) => ExampleFile.Check(file, Run);

    private static List<string> Run(List<ExampleLine> lines)
    {
        ExampleFleet fleet = new();
        lines.ForEach(fleet.Run);
        return fleet.Output;
    }
}
