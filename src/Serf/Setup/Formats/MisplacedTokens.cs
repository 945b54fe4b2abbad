using Serf.Hosts;
using Serf.Primitives;

namespace Serf.Setup.Formats;

/// <summary>Keeps a token of <c>serf invite</c> that was given as something else out of logs and replies.</summary>
internal static class MisplacedTokens
{
    /// <inheritdoc cref="TokenText.Hide"/>
    public static string Hide(string text) => TokenText.Hide(text);

    /// <summary>An error may quote a value or a key that could not be decoded.</summary>
    public static SerfException Hide(SerfException error) => IsIn(error.Message) || IsIn(error.Hint ?? "")
        ? new(Hide(error.Message)) { Hint = error.Hint is null ? null : Hide(error.Hint), Setting = error.Setting }
        : error;

    public static bool IsIn(string text) => TokenText.IsIn(text);
}
