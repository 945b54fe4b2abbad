using System;
using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Deploys.Cli;
using Serf.Deploys.Kept;

namespace Serf.Deploys.Completion;

/// <summary>Completes the arguments of <c>serf deploy</c>, <c>serf rollback</c> and <c>serf kept</c>.</summary>
internal static class DeployWords
{
    /// <summary>The name of this list for <c>serf completion</c>.</summary>
    public const string List = "deploys";

    /// <param name="typed">
    /// The words before the cursor, from the command's name on. Only its flags tell which of them are arguments.
    /// </param>
    /// <returns>The names for the first argument, and the versions of that name for the second.</returns>
    public static List<string> Read(RpcClient client, ReadOnlySpan<string> typed, CommandEntry[] table)
    {
        string name = typed.IsEmpty ? "kept" : typed[0];
        Command? command = Array.Find(table, entry => entry.Name == name)?.Create(new FlagSet());
        if (command is null)
        {
            return [];
        }

        ReadOnlySpan<string> words = typed.IsEmpty ? [] : typed[1..];
        ReadOnlySpan<string> arguments = words[command.Flags.CountFlagWords(words)..];
        List<KeptStatus> statuses = client.Kept().FindAll(static status => !status.IsDeleted);
        return arguments switch
        {
            [] => statuses.ConvertAll(static status => status.Name.ToString()),
            [{ } deploy] when command is not KeptCommand => VersionsOf(statuses, deploy),
            _ => [],
        };
    }

    private static List<string> VersionsOf(List<KeptStatus> statuses, string name) =>
        statuses.Find(one => one.Name.ToString() == name) is { } status ? status.History.ConvertAll(status.NameOf) : [];
}
