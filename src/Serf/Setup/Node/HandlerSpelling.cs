using System;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Primitives.Text;

namespace Serf.Setup.Node;

/// <summary>Finds handlers that an agent accepts, as HashiCorp Serf's does, but not as they are meant.</summary>
internal static class HandlerSpelling
{
    // After a space, these begin a path or a flag of a command.
    private static readonly string[] _commandSigns = [" /", " ./", " -"];

    /// <returns>Null, or the rest of a sentence that begins with the handler.</returns>
    public static string? MistakeIn(string handler)
    {
        if (handler.Split('=', 2) is not [string filters, string command])
        {
            // The agent would run the filter as a command, for every event.
            return IsFilter(handler) ? $"has no command. Write it as {GoText.Quote(WithCommand(handler))}" : null;
        }

        if (command.Trim().Length == 0)
        {
            return "has no command, perhaps because a variable is empty";
        }

        if (command.EndsWith('\r'))
        {
            return "ends with a carriage return. Save your script with the line ends of Unix";
        }

        if (filters is "user" or "query" && BeginsWithName(command))
        {
            return $"would run for every name, and set a variable. Write {GoText.Quote($"{filters}:{command}")}, or "
                + "put 'env' before the variable";
        }

        string[] words = filters.Split(',');
        if (filters.Length == 0 || Array.Exists(words, static word => word is "user:" or "query:"))
        {
            return "has an empty filter or name, and would run for every name. If that is meant, "
                + "write *, user or query";
        }

        foreach (string word in words)
        {
            if (word.Split(':', 2) is not ["user" or "query" or "one", string name])
            {
                continue;
            }

            if (IsLoose(name))
            {
                return $"would wait for the name {GoText.Quote(name)}. Write NAME=COMMAND without spaces around NAME";
            }

            if (EventFilter.ParseList(ByteText.ToBytes(word))[0].Mistake is { } mistake)
            {
                return "is refused, because " + mistake;
            }
        }

        return null;
    }

    private static bool IsFilter(string text) => text.Length > 0
        && EventFilter.ParseList(ByteText.ToBytes(text)).Any(static filter => filter.IsValid || filter.IsForJobs);

    private static string WithCommand(string handler) =>
        handler.Split(' ', 2) is [string filter, string command] ? $"{filter}={command}" : handler + "=COMMAND";

    // As in "purge=./purge.sh". Variables for a program are in capitals, and those of a script precede more commands.
    private static bool BeginsWithName(string command) => command.Split(' ')[0].Split('=') is [string name, [_, ..]]
        && name.AsSpan().ContainsAnyInRange('a', 'z') && !command.AsSpan().ContainsAny(";&\n");

    private static bool IsLoose(string name) =>
        name.Trim() != name || Array.Exists(_commandSigns, sign => name.Contains(sign, StringComparison.Ordinal));
}
