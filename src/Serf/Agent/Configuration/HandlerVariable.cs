using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Agent.Configuration;

/// <summary>
/// Reads event handlers from a variable that is not JSON. Quotes, commas and line breaks also mean something to the
/// shell, so they count as the variable's syntax only where the text cannot be one command.
/// </summary>
internal static class HandlerVariable
{
    /// <param name="warn">Receives the warnings, which do not show the text.</param>
    public static List<string> Read(string given, Action<string> warn)
    {
        string text = VariableText.Unwrap(given);
        List<string> lines = VariableText.Lines(text).ConvertAll(VariableText.Unwrap);
        List<string> handlers = lines.TrueForAll(HasEvents) ? lines : [OneHandler(given, text, warn)];
        if (handlers.Exists(HidesAnother))
        {
            warn("one command seems to contain further handlers; put each on a line of its own, or use a JSON array");
        }

        return handlers;
    }

    private static string OneHandler(string given, string text, Action<string> warn)
    {
        // No event begins with a quote, but a program may: "/opt/my app/run".
        string command = text.Contains('=', StringComparison.Ordinal) ? text : TextFile.Bare(given);
        if (command != text && text.AsSpan().ContainsAny(" \t\n") && Libc.CheckAccess(text) != 0)
        {
            warn("the shell takes all text between the quotes for the name of a program");
        }

        if (!command.Contains('=', StringComparison.Ordinal) && command is ['-', ' ', ..])
        {
            warn("the dash of a YAML list counts as part of the command; use a JSON array");
        }

        // The lines of a script that was saved on Windows.
        return command.Replace("\r\n", "\n", StringComparison.Ordinal);
    }

    private static bool HasEvents(string text)
    {
        try
        {
            // A persistent handler can have every option. The setting's own check refuses those that a script cannot.
            return text.IndexOf('=', StringComparison.Ordinal) > 0 && HandlerRule.Parse(text, isWorker: true).Count > 0;
        }
        catch (SerfException)
        {
            return false;
        }
    }

    // "user=bob" is more likely a variable of the shell than a handler.
    private static bool HidesAnother(string handler) => Array.Exists(
        handler[(handler.IndexOf('=', StringComparison.Ordinal) + 1)..].Split(' ', '\t', '\n', ',', ';')[1..],
        static word => HasEvents(word) && word.Split('=')[0].AsSpan().ContainsAny(":-*"));
}
