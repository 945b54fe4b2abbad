using System;
using System.Text;

namespace Serf.Agent.Configuration;

/// <summary>Searches text that looks like configuration, but is not read. It may be JSON, YAML, HCL or INI.</summary>
internal static class SkippedText
{
    /// <summary>Whether a line that is no comment gives a value to one of the settings for the gossip key.</summary>
    public static bool SetsKey(ReadOnlySpan<byte> bytes)
    {
        // Handlers often lie beside the configuration.
        if (bytes.StartsWith("#!"u8))
        {
            return false;
        }

        foreach (string line in Encoding.UTF8.GetString(bytes).Split('\n', StringSplitOptions.TrimEntries))
        {
            bool isComment = line is ['#', ..] or ['/', '/', ..];
            if (!isComment && Array.Exists(AgentSecrets.Keys, setting => Sets(line, setting.Key)))
            {
                return true;
            }
        }

        return false;
    }

    private static bool Sets(ReadOnlySpan<char> line, string key)
    {
        int start = line.IndexOf(key, StringComparison.OrdinalIgnoreCase);
        ReadOnlySpan<char> rest = start < 0 ? default : line[(start + key.Length)..].TrimStart("\" \t");
        if (rest is not [':' or '=', .. ReadOnlySpan<char> value])
        {
            return false;
        }

        value = value.TrimStart();
        return !value.StartsWith("\"\"") && !value.StartsWith("null");
    }
}
