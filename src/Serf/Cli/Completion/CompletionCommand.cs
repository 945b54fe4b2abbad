using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Deploys.Completion;
using Serf.Primitives.Text;

namespace Serf.Cli.Completion;

/// <summary><c>serf completion</c>: prints a shell completion script.</summary>
/// <param name="table">All commands, including this one.</param>
internal sealed class CompletionCommand(FlagSet flags, CommandEntry[] table) : ClientCommand(flags)
{
    public override string Help => """
        Usage: serf completion bash|zsh|fish

          Prints a completion script for bash, zsh or fish. The script completes
          commands, flags, flag values and file names. If an agent responds within a
          second, it also completes member names, tags, event IDs, and the names and
          versions of deploys. To look these up, the script runs this command with
          nodes, tags, tag-keys, events or deploys as the argument.

        Options:

          -help                     Show this help. Default: false.

        Examples:

          Enable completion in the current shell:

          $ source <(serf completion bash)
          $ source <(serf completion zsh)
          $ serf completion fish | source

          Install it permanently:

          $ serf completion bash > /usr/share/bash-completion/completions/serf
          $ serf completion zsh > "${fpath[1]}/_serf"
          $ serf completion fish > ~/.config/fish/completions/serf.fish
        """;

    protected override bool MayPrompt => false;

    protected override string FirstArgument => "the shell";

    protected override int Run(CliContext context)
    {
        // The scripts pass the user's command line after the name of a list, and all of that after --.
        if (Flags.Arguments is [{ } list, ..] && CompletionLists.Has(list)
            && (Flags.HasSeparator || Flags.Arguments.Length == 1 || list == DeployWords.List))
        {
            using RpcClient client = Connect(context, "Error listing values: ", TimeSpan.FromSeconds(1));
            CompletionLists.Read(client, list, Flags.Arguments[1..], table)
                .ForEach(line => context.Output.Write(line + "\n"));
            return 0;
        }

        if (Flags.Arguments.Length != 1)
        {
            throw Misuse("One shell must be specified: bash, zsh or fish.");
        }

        string shell = Flags.Arguments[0];
        List<CommandOptions> commands = table.Select(CommandOptions.Of).ToList();
        context.Output.Write(shell switch
        {
            "bash" => BashCompletion.Script(commands),
            "zsh" => ZshCompletion.Script(commands),
            "fish" => FishCompletion.Script(commands),
            _ => throw new CommandException(
                "Unknown shell: " + GoText.Quote(shell) + ". It must be bash, zsh or fish."),
        });
        return 0;
    }
}
