using System;
using System.Collections.Generic;
using Serf.Cli.Completion;
using Serf.Primitives;

namespace Serf.Cli.Commands;

/// <summary>
/// <c>serf completion</c>: prints a completion script for a shell. The original has no such command.
/// </summary>
/// <param name="table">All commands, including this one.</param>
internal sealed class CompletionCommand(FlagSet flags, CommandEntry[] table) : ClientCommand(flags)
{
    public override string Help => """
        Usage: serf completion bash|zsh|fish

          Prints a script for that shell. With it the shell completes commands, flags,
          their values and files. Where an agent answers within a second, it also
          completes names of members, tags and IDs of events. The script gets these from
          this command, with nodes, tags, tag-keys or events in place of the shell. The
          original serf has no such command.

        Options:

          -help                     Show this text. Default: false.

        Examples:

          For this shell only:

          $ source <(serf completion bash)
          $ source <(serf completion zsh)
          $ serf completion fish | source

          From now on, for everybody or for oneself:

          $ serf completion bash > /usr/share/bash-completion/completions/serf
          $ serf completion zsh > "${fpath[1]}/_serf"
          $ serf completion fish > ~/.config/fish/completions/serf.fish
        """;

    protected override int Run(CliContext context)
    {
        if (Flags.Arguments.Length != 1)
        {
            throw Misuse("One shell must be specified: bash, zsh or fish.");
        }

        string shell = Flags.Arguments[0];
        if (CompletionLists.Has(shell))
        {
            using RpcClient client = Connect(context, "Error listing values: ", TimeSpan.FromSeconds(1));
            CompletionLists.Read(client, shell).ForEach(line => context.Output.Write(line + "\n"));
            return 0;
        }

        List<CommandOptions> commands = new List<CommandEntry>(table).ConvertAll(CommandOptions.Of);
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
