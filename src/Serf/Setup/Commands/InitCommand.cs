using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Parsing;
using Serf.Setup.Node;

namespace Serf.Setup.Commands;

/// <summary><c>serf init</c>: sets this host up as the first node of an encrypted cluster.</summary>
internal sealed class InitCommand(FlagSet flags) : Command(flags)
{
    private readonly Flag<bool> _dryRun = flags.AddBool("dry-run");
    private readonly Flag<string> _onlyKey = flags.AddText("only-key");
    private readonly Flag<string> _onlySigners = flags.AddText("only-signers");
    private readonly SetupFlags _setup = new(flags);

    public override string Help => $$"""
        Usage: serf init [options]

          Creates an encrypted cluster with this host as its first node. Writes a new
          key and the configuration, and restarts the service, if there is one.
          Otherwise, prints the command that starts the agent. To add nodes, run
          "serf invite".

          On a node that is set up, keeps the key and applies the options that you
          give. An empty value, as in -advertise=, clears an option. "serf reset"
          undoes the setup.

        Options:

        {{SetupFlags.Help}}

          On a node that is set up, and with no other option but -dir:

          -only-signers=FILE        Let exactly these people use "serf run" here. FILE,
                                    or - for stdin, has one [NAME:]KEY on each line.
                                    Default: none.
          -dry-run                  With -only-signers, only print the changes and the
                                    warnings. Default: false.
          -only-key=-               Read a gossip key from stdin, make it this node's
                                    only key, cancel its invites, and restart the
                                    service. Default: none.

        Examples:

          Install a copied binary as a service that starts at boot:
            $ sudo ./serf init -service -tag=role=web

          Let yourself use "serf run" here, and on the nodes that join:
            $ ssh web1 sudo serf init -signer=- < ~/.ssh/id_ed25519.pub

          Add and remove people on all servers that run as root:
            $ serf deploy -file=team team v1 -- serf init -only-signers=team

          Let servers and applications send one name without a key:
            $ serf deploy open-queue v1 -- serf init -allow-unsigned=queue

          Shut out a stolen server, by running this for each of the others:
            $ ssh web1 sudo serf init -only-key=- < new.key

          Start the agent yourself:
            $ serf init -event-handler=user:purge=/opt/purge.sh
        """;

    protected override bool FailsOnStderr => true;

    protected override int Run(CliContext context)
    {
        CheckFlags();
        if (_onlySigners.IsSet)
        {
            Failure = "Error replacing the signers: ";
            List<string> entries = SignerArgument.ResolveList(_onlySigners.Value, context);
            new SignerReplacement(NodePlace.Choose(_setup.Directory, context), entries, context).Run(_dryRun.Value);
        }
        else if (_onlyKey.IsSet)
        {
            Failure = "Error replacing the key: ";
            new KeyReplacement(NodePlace.Choose(_setup.Directory, context), context).Run();
        }
        else
        {
            Failure = "Error creating the cluster: ";
            new NodeSetup(_setup, context).Init();
        }

        return 0;
    }

    private void CheckFlags()
    {
        if (_dryRun.IsSet && !_onlySigners.IsSet)
        {
            throw Misuse("-dry-run needs -only-signers.");
        }

        if ((_onlySigners.IsSet && _onlyKey.IsSet) || ((_onlySigners.IsSet || _onlyKey.IsSet) && _setup.HasChanges))
        {
            throw Misuse("-only-signers and -only-key can each be combined only with -dir.");
        }

        // sudo logs its arguments, and every user can list them.
        if (_onlyKey.IsSet && _onlyKey.Value != "-")
        {
            throw Misuse("Write -only-key=-, and pass the key on stdin.");
        }
    }
}
