namespace Serf.Agent.Configuration;

/// <summary>A client has no agent, and so none of its flags has a second name.</summary>
internal static class SettingNames
{
    public static string? FlagOf(string _) => null;
}
