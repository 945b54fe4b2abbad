using System;
using Serf.Compare.Report;
using Xunit;

namespace Serf.Compare.Tests;

public sealed class TableTests
{
    private readonly Table _table = new("ours", "original");

    [Fact]
    public void The_median_the_spread_the_ratio_and_the_verdict_stand_in_one_line()
    {
        Figure figure = Figure.AtMost("latency", "ms", 0.5);
        Add(figure, "original", 30, 10, 20);
        Add(figure, "ours", 4, 2, 3);

        Assert.Equal(["latency, ms", "20.0 (10.0 to 30.0)", "3.00 (2.00 to 4.00)", "0.150", "≤ 0.5 ×", "ok"], Row(1));
    }

    [Theory]
    [InlineData(GoalKind.RatioAtMost, 0.5, 10, 20, true)]
    [InlineData(GoalKind.RatioAtMost, 0.5, 10.1, 20, false)]
    [InlineData(GoalKind.RatioAtMost, 1, 0, 0, true)]
    [InlineData(GoalKind.RatioAtLeast, 100, 2000, 20, true)]
    [InlineData(GoalKind.RatioAtLeast, 100, 1999, 20, false)]
    [InlineData(GoalKind.NoMore, 0, 30, 20, true)]
    [InlineData(GoalKind.NoMore, 0, 31, 20, false)]
    [InlineData(GoalKind.AtMost, 32, 32, 1, true)]
    [InlineData(GoalKind.AtMost, 32, 33, 400, false)]
    [InlineData(GoalKind.AtLeast, 100, 100, 0, true)]
    [InlineData(GoalKind.AtLeast, 100, 99.99, 0, false)]
    public void A_goal_is_reached_at_its_limit(GoalKind kind, double limit, double first, double second, bool isReached)
    {
        Assert.Equal(isReached, new Goal(kind, limit).IsReached(first, second, secondMost: 30));
    }

    [Fact]
    public void What_was_not_measured_is_not_reached()
    {
        _table.Introduce(Figure.AtMost("first", "ms", 1));
        Figure second = Figure.AtMost("second", "ms", 1);
        Add(second, "ours", 1);
        Add(Figure.All("third"), "original", 100);

        Assert.Equal(["first, ms", "none", "none", "", "≤ 1 ×", "not measured"], Row(1));
        Assert.Equal(["second, ms", "none", "1.00", "", "≤ 1 ×", "not measured"], Row(2));
        Assert.Equal("not measured", Row(3)[5]);
    }

    [Theory]
    [InlineData("ms", 121, false)]
    [InlineData("ms", 122, true)]
    [InlineData("ms", 10, false)]
    [InlineData("1/s", 90, false)]
    [InlineData("1/s", 89, true)]
    [InlineData("1/s", 1000, false)]
    public void Beside_another_build_a_tenth_beyond_the_spread_is_a_regression(string unit, double value, bool isWorse)
    {
        Table table = new("ours", "original") { ComparesBuilds = true };
        Figure figure = new("figure", unit);
        Figure context = new("context", unit) { IsContext = true };
        foreach (Figure one in new[] { figure, context })
        {
            table.Add(one, "original", 100);
            table.Add(one, "original", 110);
            table.Add(one, "ours", value);
        }

        Assert.Equal(isWorse ? [figure] : [], table.Regressions);
    }

    [Fact]
    public void Lines_are_ordered_by_rank_and_then_as_they_came()
    {
        _table.Introduce(new Figure("detail", "") { Rank = 2 });
        _table.Introduce(new Figure("goal", "") { Rank = 1 });
        _table.Introduce(new Figure("another detail", "") { Rank = 2 });

        Assert.Equal(("goal", "detail", "another detail"), (Row(1)[0], Row(2)[0], Row(3)[0]));
    }

    [Fact]
    public void Remarks_stand_below()
    {
        _table.Remark("3 events lost");

        Assert.EndsWith("|\n\n- 3 events lost\n", _table.ToMarkdown(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, "0")]
    [InlineData(0.012345, "0.0123")]
    [InlineData(1.239, "1.24")]
    [InlineData(45.67, "45.7")]
    [InlineData(99.99, "100")]
    [InlineData(123456.7, "123,457")]
    public void Three_digits_are_shown(double value, string expected) => Assert.Equal(expected, Table.Format(value));

    private void Add(Figure figure, string program, params double[] values) =>
        Array.ForEach(values, value => _table.Add(figure, program, value));

    private string[] Row(int number) => Array.ConvertAll(
        _table.ToMarkdown().Split('\n')[1 + number].Trim('|').Split('|'), cell => cell.Trim());
}
