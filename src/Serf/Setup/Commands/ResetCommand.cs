using System.Text;
using Serf.Cli;
using Serf.Cli.Parsing;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Setup.Node;

namespace Serf.Setup.Commands;

/// <summary><c>serf reset</c>: undoes <c>serf init</c> or <c>serf join TOKEN</c> on this host.</summary>
internal sealed class ResetCommand(FlagSet flags) : Command(flags)
{
    private const int AnswerSizeMax = 256;

    private readonly Flag<string> _directory = flags.AddText("dir");
    private readonly Flag<bool> _yes = flags.AddBool("yes");

    public override string Help => """
        Usage: serf reset [options]

          Undoes "serf init" or "serf join" on this host: retires the node, stops its
          agent or service, and removes its key, configuration, signers and stored
          events. Your own files stay. Without such a node, removes the default event
          stores of your agents, which must be stopped. Lists the files and asks first.

        Options:

          -dir=DIR                  The directory given to "serf init" or "serf join".
                                    Default: that of the service, or else ~/.serf.
          -yes                      Do not ask. Needed without a terminal.
                                    Default: false.

        Examples:

          Start over on this host:
            $ serf reset

          Take a server out of the cluster:
            $ ssh web3 sudo serf reset -yes
        """;

    protected override bool FailsOnStderr => true;

    protected override int Run(CliContext context)
    {
        Failure = "Error resetting the node: ";
        new NodeReset(NodeReset.PlaceOf(_directory.Value, context), context)
            .Run(() => Confirm(context), isNamed: _directory.Value.Length > 0);
        return 0;
    }

    private void Confirm(CliContext context)
    {
        if (_yes.Value)
        {
            return;
        }

        if (!Libc.IsTerminal(context.InputDescriptor))
        {
            throw new SerfException("there is no terminal to ask on. Nothing was changed. To go ahead, add -yes");
        }

        // A terminal returns one line for each read.
        context.Error.Write("Reset this node? [y/N] ");
        byte[] line = new byte[AnswerSizeMax];
        _ = Libc.Read(context.InputDescriptor, line, out int size);
        if (Encoding.UTF8.GetString(line, 0, size).Trim().ToLowerInvariant() is not ("y" or "yes"))
        {
            throw new CommandException("Nothing was changed.");
        }
    }
}
