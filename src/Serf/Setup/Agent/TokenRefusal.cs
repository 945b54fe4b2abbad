using Serf.Agent.Configuration;
using Serf.Primitives;
using Serf.Setup.Formats;

namespace Serf.Setup.Agent;

/// <summary>Refuses a token of <c>serf invite</c> in the wrong place among the settings of an agent.</summary>
internal static class TokenRefusal
{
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
        if (MisplacedTokens.IsIn(text))
        {
            throw new SerfException(
                $"Invalid {place}: it has a token from 'serf invite'. Put the token into "
                + $"{TokenAdmission.TokenVariable}, or into the file of join_token_file, or run 'serf join TOKEN'");
        }
    }
}
