using System.Globalization;

namespace Serf.Deploys;

/// <summary>A number of nodes, or a percentage of them.</summary>
internal readonly record struct NodeCount(int Number, bool IsShare = false)
{
    /// <returns>Null for any text but a number, or a percentage up to 100.</returns>
    public static NodeCount? Parse(string text)
    {
        bool isShare = text.EndsWith('%');
        if (!int.TryParse(isShare ? text[..^1] : text, NumberStyles.None, null, out int number))
        {
            return null;
        }

        return isShare && number > 100 ? null : new NodeCount(number, isShare);
    }

    /// <summary>A percentage is rounded down.</summary>
    public int Of(int nodeCount) => IsShare ? nodeCount * Number / 100 : Number;
}
