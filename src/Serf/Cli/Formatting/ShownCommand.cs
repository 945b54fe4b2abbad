using System;
using System.Collections.Generic;
using Serf.Formats.Text;

namespace Serf.Cli.Formatting;

/// <summary>Writes a corrected command line for an error: ready for a shell, but without its secrets.</summary>
internal static class ShownCommand
{
    /// <param name="words">What follows the name of the command.</param>
    public static string Of(string name, ReadOnlySpan<string> words)
    {
        List<string> shown = ["serf", name];
        for (int index = 0; index < words.Length; index++)
        {
            if (words[index].Split('=', 2) is [['-', ..] flag, string value])
            {
                shown.Add($"{ShellWord.Of(flag)}={ValueOf(flag, value)}");
            }
            else
            {
                shown.Add(ValueOf(index > 0 ? words[index - 1] : "", words[index]));
            }
        }

        return string.Join(' ', shown);
    }

    private static string ValueOf(string flag, string value)
    {
        string masked = flag.TrimStart('-') switch
        {
            "rpc-auth" => SecretMask.Hidden,
            "sign" when value == "ssh-agent" => value,
            "sign" or "rpc-auth-file" => SecretMask.PathOfSecret(value),
            _ => SecretMask.Text(value),
        };
        return masked == value ? ShellWord.Of(value) : masked;
    }
}
