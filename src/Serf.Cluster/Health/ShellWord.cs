using System;
using System.Linq;
using Serf.Primitives.Text;

namespace Serf.Cluster.Health;

/// <summary>A word in a remedy. Any member can choose it, and people paste the command into a shell.</summary>
internal static class ShellWord
{
    public static string Of(string word, string placeholder)
    {
        if (word is "" or ['-', ..] || word.AsSpan().ContainsAny('\'', '\\') || VisibleText.Of(word) != word)
        {
            return placeholder;
        }

        bool isPlain = word.All(static letter => char.IsAsciiLetterOrDigit(letter) || "-_=.,:/%+@".Contains(letter));
        return isPlain ? word : $"'{word}'";
    }
}
