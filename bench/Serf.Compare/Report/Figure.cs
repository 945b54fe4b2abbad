namespace Serf.Compare.Report;

/// <summary>One line of the table.</summary>
/// <param name="Name">The measured quantity.</param>
/// <param name="Unit">The unit of the numbers.</param>
/// <param name="Goal">The goal for the first program.</param>
internal sealed record Figure(string Name, string Unit, Goal Goal)
{
    public Figure(string name, string unit)
        : this(name, unit, Goal.None)
    {
    }

    /// <summary>It describes the test or another program, so a change is no regression.</summary>
    public bool IsContext { get; init; }

    /// <summary>Lines of a higher rank come later. Those of one rank keep their order.</summary>
    public int Rank { get; init; }

    public bool IsMoreBetter => Goal.Kind is GoalKind.AtLeast or GoalKind.RatioAtLeast || Unit == "1/s";

    public static Figure AtMost(string name, string unit, double ratio) =>
        new(name, unit, new Goal(GoalKind.RatioAtMost, ratio));

    public static Figure AtLeast(string name, string unit, double ratio) =>
        new(name, unit, new Goal(GoalKind.RatioAtLeast, ratio));

    public static Figure NoMore(string name, string unit) => new(name, unit, new Goal(GoalKind.NoMore, 0));

    public static Figure All(string name) => new(name, "%", new Goal(GoalKind.AtLeast, 100));
}
