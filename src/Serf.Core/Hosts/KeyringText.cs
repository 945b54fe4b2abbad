using System;
using Serf.Wire.Crypto;

namespace Serf.Hosts;

/// <summary>The content of a keyring file (<c>docs/protocol/agent.md#keyring-file</c>).</summary>
internal static class KeyringText
{
    /// <summary>One key per line, the primary one first. There is no newline at the end.</summary>
    public static string Of(Keyring keyring)
    {
        string[] keys = new string[keyring.Count];
        for (int index = 0; index < keys.Length; index++)
        {
            keys[index] = Convert.ToBase64String(keyring.KeyAt(index));
        }

        return keys.Length == 0 ? "[]" : "[\n  \"" + string.Join("\",\n  \"", keys) + "\"\n]";
    }
}
