using Serf.Agent.Configuration;
using Serf.Hosts;
using Serf.Primitives;

namespace Serf.Agent.Invites;

/// <summary>Keeps a token of <c>serf invite</c> that was given as something else out of logs and replies.</summary>
internal static class MisplacedTokens
{
    /// <inheritdoc cref="TokenText.Hide"/>
    public static string Hide(string text) => TokenText.Hide(text);

    /// <summary>An error may quote a value or a key that could not be decoded.</summary>
    public static SerfException Hide(SerfException error) => IsIn(error.Message) || IsIn(error.Hint ?? "")
        ? new(Hide(error.Message)) { Hint = error.Hint is null ? null : Hide(error.Hint), Setting = error.Setting }
        : error;

    /// <exception cref="SerfException">A setting other than <c>join_token</c> has a token.</exception>
    public static void Refuse(AgentConfig config)
    {
        foreach (Setting setting in Settings.All)
        {
            if (setting != Settings.JoinToken && config.Has(setting))
            {
                Refuse(setting.TextOf(config), setting.Key + config.PlaceOf(setting));
            }
        }
    }

    /// <param name="place">Where the text is from.</param>
    /// <exception cref="SerfException">The text has a token.</exception>
    public static void Refuse(string text, string place)
    {
        if (IsIn(text))
        {
            throw new SerfException(
                $"Invalid {place}: it has a token from 'serf invite'. Put the token into "
                + $"{TokenAdmission.TokenVariable}, or into the file of join_token_file, or run 'serf join TOKEN'");
        }
    }

    public static bool IsIn(string text) => TokenText.IsIn(text);
}
