namespace Serf.Agent.Configuration;

/// <summary>Knows the other names of the agent's flags, such as their keys in a configuration file.</summary>
internal static class SettingNames
{
    /// <returns>Null if the name is not that of a setting with a flag.</returns>
    public static string? FlagOf(string name) => Settings.Find(name)?.FlagName;
}
