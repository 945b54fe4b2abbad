using System.Globalization;

namespace Serf.Simulation.Checkers;

/// <summary>
/// If two nodes have one name, only the one that fewer others know by it ends. If as many know the one as the
/// other, both stay.
/// </summary>
/// <param name="knowFirst">Those who know the first of the two.</param>
/// <param name="knowSecond">Those who know the second.</param>
internal sealed class NameChecker(int knowFirst, int knowSecond)
{
    /// <summary>One of the two has to end.</summary>
    public bool IsDecided => knowFirst != knowSecond;

    /// <param name="isFirst">The first of the two.</param>
    /// <param name="isSecond">The second of the two.</param>
    /// <returns>The reason why a node that ended must not have, or null.</returns>
    public string? Ended(bool isFirst, bool isSecond)
    {
        bool isRight = (isFirst && knowFirst < knowSecond) || (isSecond && knowSecond < knowFirst);
        return isRight ? null : string.Create(
            CultureInfo.InvariantCulture,
            $"{(isFirst ? "the first" : isSecond ? "the second" : "a third")} gave up its name, "
            + $"{knowFirst} know the first and {knowSecond} the second");
    }
}
