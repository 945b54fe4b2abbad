using System.Globalization;

namespace Serf.Cluster.Results;

/// <summary>The value of <c>-expect</c>: the number or percentage of nodes that must succeed.</summary>
internal readonly record struct Expectation(int Number, bool IsShare)
{
    /// <summary>All nodes must succeed.</summary>
    public static Expectation All => new(100, IsShare: true);

    /// <summary>Members that were down before they could report do not count.</summary>
    public bool IsOfLiving { get; init; }

    /// <param name="text">Such as <c>5</c>, <c>90%</c> or <c>alive</c>.</param>
    public static bool TryParse(string text, out Expectation expectation)
    {
        bool isShare = text.EndsWith('%');
        if (!int.TryParse(isShare ? text[..^1] : text, NumberStyles.None, null, out int number))
        {
            expectation = All with { IsOfLiving = true };
            return text == "alive";
        }

        expectation = new Expectation(number, isShare);
        return !isShare || number <= 100;
    }

    /// <summary>How many of the counted nodes must succeed. At least one, unless 0 is given.</summary>
    public int NeededOf(int counted)
    {
        // Rounded up: 90% of 5 nodes are all 5.
        int needed = IsShare ? (int)((((long)counted * Number) + 99) / 100) : Number;
        return needed == 0 && Number > 0 ? 1 : needed;
    }
}
