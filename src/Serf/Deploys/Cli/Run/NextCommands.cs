using System.Collections.Generic;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Deploys.Rollouts.Verdicts;

namespace Serf.Deploys.Cli.Run;

/// <summary>The lines that follow or stop a command, with the agent and the key that the user has named.</summary>
/// <param name="words">The flags of <c>serf run</c>, as they were typed.</param>
internal sealed class NextCommands(FlagSet flags, string[] words) : INextCommands
{
    /// <summary>False if the live servers cannot reach the <c>-expect</c> that was typed.</summary>
    public bool RepeatsExpect { get; set; } = true;

    public string Quote(string word) => ShellWord.Of(word);

    public string TagFlag(string tag, string filter) => TargetFlags.FlagOf(tag, filter);

    public string Follow(string id) => $"  serf history -id={id} -follow{Typed("rpc-addr", "rpc-auth-file")}\n";

    public string History(string id) => $"serf history -id={id}{Typed("rpc-addr", "rpc-auth-file")}";

    /// <param name="name">Ready for a shell.</param>
    public string Kept(string name) => $"serf kept{Typed("rpc-addr", "rpc-auth-file")} {name}";

    public string Stop(string id) => $"  serf run -stop={id}{Typed("rpc-addr", "rpc-auth-file", "sign")}\n";

    /// <param name="arguments">The name, and any version, ready for a shell.</param>
    public string Rollback(string arguments) =>
        $"serf rollback{Typed("rpc-addr", "rpc-auth-file", "sign")} {arguments}";

    /// <summary>The rollback that has just failed. It must expect the same nodes again.</summary>
    /// <inheritdoc cref="Rollback"/>
    public string SameRollback(string arguments) => RepeatsExpect
        ? $"serf rollback{Typed("rpc-addr", "rpc-auth-file", "sign", "expect")} {arguments}"
        : Rollback(arguments);

    /// <param name="arguments">Any flags, the name and the version, ready for a shell.</param>
    public string Deploy(string arguments) =>
        $"serf deploy{Typed("rpc-addr", "rpc-auth-file", "sign", "n")} {arguments}";

    private string Typed(params List<string> names)
    {
        List<string> typed = [];
        for (int index = 0; index < words.Length && words[index] != "--"; index++)
        {
            string name = words[index].TrimStart('-').Split('=')[0];
            int count = !words[index].Contains('=') && flags.TakesNext(name) ? 2 : 1;
            if (names.Contains(name))
            {
                typed.AddRange(words[index..(index + count)]);
            }

            index += count - 1;
        }

        return string.Concat(typed.ConvertAll(static word => " " + ShellWord.Of(word)));
    }
}
