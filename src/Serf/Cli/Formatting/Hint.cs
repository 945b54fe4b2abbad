using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Setup.Formats;

namespace Serf.Cli.Formatting;

/// <summary>Hints that HashiCorp Serf does not print. They go to stderr, separate from the results.</summary>
internal static class Hint
{
    public static void Write(CliContext context, string text) =>
        context.Error.Write("Hint: " + MisplacedTokens.Hide(text) + "\n");

    /// <summary>Names the way out if any of the errors says that the user's key may run no commands.</summary>
    public static void UnlistedKey(CliContext context, IEnumerable<string> errors)
    {
        if (errors.Any(static error => error.Contains(FailureText.UnlistedKey, StringComparison.Ordinal)))
        {
            string command = context.SignsWithFile ? "serf keygen -public=FILE" : "ssh-add -L";
            Write(context, $"give your public key ('{command}') to a colleague who can deploy, to add it as in "
                + "\"Add and remove people\" in the guide. If you have another key that is listed, use -sign=KEY");
        }
    }

    /// <summary>Names the ways out if the error says that an event is too large.</summary>
    public static void LargeEvent(CliContext context, string error)
    {
        // A program that reads stderr by itself gets only HashiCorp Serf's error.
        bool isForPerson = context.IsErrorTerminal || context.IsErrorApart is not true;
        if (isForPerson && RpcErrors.NamesEventSizeLimit(error))
        {
            Write(context, "send the data with -file=PATH, or raise the setting user_event_size_limit "
                + $"(up to {Limits.UserEventSizeMax}) of the agent that sends it, and restart that");
        }
    }

    /// <summary>Suggests the known name that is most similar to a mistyped one. Empty if none is.</summary>
    /// <param name="prefix">Printed before the name.</param>
    public static string Meant(string given, IReadOnlyCollection<string> known, string prefix = "")
    {
        string? meant = NearestName.Of(given, known) ?? OnlyOneThatBegins(given, known);
        return meant is null ? "" : $"; did you mean \"{prefix}{meant}\"?";
    }

    /// <summary>Suggests a flag. Also recognizes the other names of a setting.</summary>
    public static string MeantFlag(string given, IReadOnlyCollection<string> known)
    {
        string? other = given switch
        {
            "config" or "conf" => "config-file",
            "json" => "format",
            "l" or "limit" or "H" or "host" or "hosts" when Array.IndexOf([.. known], "dry-run") >= 0 => "node",
            "i" => "sign",
            _ => SettingNames.FlagOf(given),
        };
        return Meant(other is not null && Array.IndexOf([.. known], other) >= 0 ? other : given, known, "-");
    }

    private static string? OnlyOneThatBegins(string given, IReadOnlyCollection<string> known)
    {
        List<string> found = known.Where(
            name => given.Length > 1 && name.StartsWith(given, StringComparison.OrdinalIgnoreCase)).ToList();
        return found.Count == 1 ? found[0] : null;
    }
}
