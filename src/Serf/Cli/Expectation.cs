using System.Globalization;

namespace Serf.Cli;

/// <summary>The value of <c>-expect</c>: the number or percentage of nodes that must succeed.</summary>
internal readonly record struct Expectation(int Number, bool IsShare)
{
    /// <summary>All nodes must succeed.</summary>
    public static Expectation All => new(100, IsShare: true);

    /// <summary>Members that are down from the start do not count.</summary>
    public bool IsOfLiving { get; init; }

    /// <returns>Null if the flag is not given.</returns>
    /// <exception cref="CommandException">The value is neither a number nor a percentage.</exception>
    public static Expectation? Parse(Flag<string> flag)
    {
        if (!flag.IsSet)
        {
            return null;
        }

        string text = flag.Value;
        if (text == "alive")
        {
            return All with { IsOfLiving = true };
        }

        bool isShare = text.EndsWith('%');
        return int.TryParse(isShare ? text[..^1] : text, NumberStyles.None, null, out int number)
            && (!isShare || number <= 100)
            ? new Expectation(number, isShare)
            : throw new CommandException($"Invalid value for -expect: '{text}'. Examples: 5, 90%, alive");
    }

    /// <param name="counted">The nodes that should have succeeded; null if that is not known.</param>
    /// <param name="deed">The verb for success, in the past tense.</param>
    /// <returns>Null, or how many are missing.</returns>
    public string? Check(int succeeded, int? counted, string deed)
    {
        if (IsShare && counted is null)
        {
            return "the agent does not report how many nodes were queried; use a number with -expect";
        }

        // Rounded up: 90% of 5 nodes are all 5.
        long needed = IsShare ? ((long)counted!.Value * Number + 99) / 100 : Number;
        string all = counted is null ? "" : $" of {counted}";
        return succeeded >= needed ? null : $"{succeeded}{all} nodes {deed}, expected {needed}";
    }
}
