using System.Globalization;

namespace Serf.Compare.Report;

/// <summary>The kind of a goal for the first program.</summary>
public enum GoalKind
{
    /// <summary>No goal; the figure is for information.</summary>
    None,

    /// <summary>At most this share of the second program's median.</summary>
    RatioAtMost,

    /// <summary>At least this multiple of the second program's median.</summary>
    RatioAtLeast,

    /// <summary>No more than the second program's highest round.</summary>
    NoMore,

    /// <summary>At most this value, whatever the second program has.</summary>
    AtMost,

    /// <summary>At least this value, whatever the second program has.</summary>
    AtLeast,
}

/// <summary>A goal with its limit.</summary>
internal readonly record struct Goal(GoalKind Kind, double Limit)
{
    public static Goal None => default;

    /// <param name="first">The median of the first program.</param>
    /// <param name="second">The median of the second program.</param>
    /// <param name="secondMost">The highest round of the second program.</param>
    public bool IsReached(double first, double second, double secondMost) => Kind switch
    {
        GoalKind.NoMore => first <= secondMost,
        GoalKind.RatioAtMost => first <= Limit * second,
        GoalKind.RatioAtLeast => first >= Limit * second,
        GoalKind.AtMost => first <= Limit,
        GoalKind.AtLeast => first >= Limit,
        _ => true,
    };

    public string Describe(string unit) => Kind switch
    {
        GoalKind.NoMore => "no more",
        GoalKind.RatioAtMost => $"≤ {Number} ×",
        GoalKind.RatioAtLeast => $"≥ {Number} ×",
        GoalKind.AtMost => $"≤ {Number} {unit}".TrimEnd(),
        GoalKind.AtLeast => $"≥ {Number} {unit}".TrimEnd(),
        _ => "",
    };

    private string Number => Limit.ToString("0.###", CultureInfo.InvariantCulture);
}
