using System;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.Unicode;
using Serf.Primitives.Text;

namespace Serf.Primitives.RegularExpressions;

/// <summary>
/// A regular expression of a member or query filter, in the syntax of RE2
/// (<c>docs/protocol/cluster.md#query-filters</c>). Unicode scripts such as <c>\p{Greek}</c> are refused.
/// </summary>
internal sealed class Re2Regex
{
    /// <summary>A tag filter or member filter expression: a list of names as long as a request.</summary>
    public const int ExpressionSizeMax = Limits.RpcRequestSizeMax;

    // The maximum length of the error message for an invalid expression. Logs and answers carry it.
    private const int ErrorSizeMax = 1200;

    private readonly string _source;
    private RegexAutomaton? _automaton;

    private Re2Regex(string source, int size)
    {
        _source = source;
        Size = size;
    }

    /// <summary>The maximum number of steps for one character of a value.</summary>
    internal int Size { get; }

    /// <param name="pattern">UTF-8, at most <see cref="ExpressionSizeMax"/> bytes.</param>
    /// <param name="anchored">
    /// Puts <c>^</c> and <c>$</c> around the text without a group, as the original does: <c>a|b</c> becomes
    /// <c>^a|b$</c>.
    /// </param>
    /// <param name="error">Null, or the original's error message.</param>
    public static bool TryCreate(
        ReadOnlySpan<byte> pattern,
        bool anchored,
        [NotNullWhen(true)] out Re2Regex? expression,
        [NotNullWhen(false)] out string? error)
    {
        expression = null;
        if (pattern.Length > ExpressionSizeMax)
        {
            error = $"expression exceeds limit of {ExpressionSizeMax} bytes";
            return false;
        }

        if (!Utf8.IsValid(pattern))
        {
            error = "error parsing regexp: invalid UTF-8: `" + ByteText.FromBytes(pattern) + "`";
            return false;
        }

        string text = Encoding.UTF8.GetString(pattern);
        string source = anchored ? "^" + text + "$" : text;
        error = RegexParser.Check(source, out int size);
        if (error is null)
        {
            expression = new Re2Regex(source, size);
            return true;
        }

        error = error.Length > ErrorSizeMax ? error[..ErrorSizeMax] + "..." : error;
        return false;
    }

    /// <summary>
    /// Searches the value for the expression. Each byte that is not UTF-8 is treated as one U+FFFD.
    /// </summary>
    public bool Matches(ReadOnlySpan<byte> value) =>
        (_automaton ??= new RegexAutomaton(RegexParser.Parse(_source))).Matches(value);
}

/// <summary>The expressions of the last queries. The same few usually come again and again.</summary>
internal sealed class RegexCache
{
    /// <summary>
    /// Compiled expressions of queries that are kept: some hundred kilobytes each, of any pattern in use.
    /// </summary>
    public const int ExpressionsKept = 8;

    private readonly (ByteString Pattern, Re2Regex? Expression)[] _kept =
        new (ByteString, Re2Regex?)[ExpressionsKept];

    private int _next;

    /// <param name="pattern">Not anchored.</param>
    /// <param name="error">Null, or the original's error message.</param>
    public bool TryGet(
        ReadOnlySpan<byte> pattern,
        [NotNullWhen(true)] out Re2Regex? expression,
        [NotNullWhen(false)] out string? error)
    {
        error = null;
        foreach ((ByteString known, Re2Regex? kept) in _kept)
        {
            if (kept is not null && known.Equals(pattern))
            {
                expression = kept;
                return true;
            }
        }

        if (!Re2Regex.TryCreate(pattern, anchored: false, out expression, out error))
        {
            return false;
        }

        // Evict the oldest entry, whether or not it was used recently. The worst a peer can do is cost this
        // node some time.
        _kept[_next] = (ByteString.Copy(pattern), expression);
        _next = (_next + 1) % _kept.Length;
        return true;
    }
}
