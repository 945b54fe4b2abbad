using System;
using System.Text;
using Serf.Agent.Configuration;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Primitives.Text;

namespace Serf.Agent.Commands;

/// <summary>
/// <c>serf settings</c>: prints the reference of the agent's settings in Markdown. The full output is
/// <c>docs/configuration.md</c>. The original does not have this command.
/// </summary>
internal sealed class SettingsCommand(FlagSet flags) : Command(flags)
{
    /// <summary>The beginning of the reference.</summary>
    private const string Introduction = """
        # Settings of the agent

        This page is the output of `serf settings`.

        `serf agent` reads environment variables first, then JSON configuration files
        (`-config-file`, `-config-dir`), then its flags. To validate the settings and
        print the effective values, run `serf agent -check`.

            { "node_name": "web1", "retry_join": ["10.0.0.10"], "tags": { "role": "web" } }

        - Later sources override earlier ones. Lists are appended, and tags are
          merged by name.
        - An empty string, 0 and false mean "not set", so you cannot use them to undo an
          earlier value. Settings that are on by default do accept false.
        - Write durations as strings, such as `"1m30s"` or `"7d"`.
        - Write sizes with a unit, such as `"64MiB"` or `"1.5G"`. `k`, `M`, `G` and `T`
          are powers of 1000, and `Ki`, `Mi`, `Gi` and `Ti` powers of 1024.
        - To reload the configuration, run `serf reload`. Settings marked
          "reloadable" take effect immediately. All other settings need a restart.
        - A dot in a key means a nested object: `"mdns": { "interface": "eth0" }`.
        - The variable of a setting is `SERF_AGENT_` and its key in upper case, with `_`
          for a dot. An empty variable is not set, but one for the gossip key stops an
          agent that has no other key. If a variable turns a setting on, false in a file
          or a flag does turn it off again.
        - To put a list or an object into a variable, write it in JSON, or separate its
          items with commas or line breaks: `SERF_AGENT_TAGS=role=web,zone=a`. Commas do
          not separate event handlers.
        - If a variable's value has quotes around it, they are dropped, except from
          tokens, `label` and `discover`.

        """;

    public override string Help => """
        Usage: serf settings [WORD]

          Prints every agent setting with its configuration key, flag, type, default and
          description. With WORD, prints only settings whose key or flag contains WORD.

        Options:

          -help                     Show this text. Default: false.

        Examples:

          $ serf settings | less
          $ serf settings join
        """;

    protected override string FirstArgument => "the word";

    protected override int Run(CliContext context)
    {
        if (Flags.Arguments.Length > 1)
        {
            throw Misuse("Only one word may be specified.");
        }

        string word = Flags.Arguments.IsEmpty ? "" : Flags.Arguments[0];
        string settings = Explain(word);
        context.Output.Write(
            word.Length == 0 ? Introduction + settings
            : settings.Length > 0 ? settings[1..]
            : $"No setting matches {GoText.Quote(word)}.\n");
        return settings.Length > 0 ? 0 : 1;
    }

    /// <param name="word">Part of a key or flag; empty for all settings.</param>
    private static string Explain(string word)
    {
        StringBuilder page = new();
        foreach (string topic in Settings.Topics)
        {
            string heading = $"\n## {topic}\n\n";
            foreach (Setting setting in Settings.All)
            {
                string names = setting.Key + " " + setting.Flag;
                if (setting.Topic == topic && names.Contains(word, StringComparison.OrdinalIgnoreCase))
                {
                    Append(page.Append(heading), setting);
                    heading = "";
                }
            }
        }

        return page.ToString();
    }

    private static void Append(StringBuilder page, Setting setting)
    {
        string flag = setting.Flag.Length > 0 ? $", `-{setting.Flag}`" : "";
        string standard = setting.DefaultText.Length > 0 ? $", default: {setting.DefaultText}" : "";
        string reload = setting.IsReloaded ? ", reloadable" : "";
        page.Append($"- `{setting.Key}`{flag} ({setting.Type}{standard}{reload})\n  ");
        Paragraph.Append(page, setting.Help, 2);
        page.Append('\n');
    }
}
