using Serf.Cli.Parsing;
using Serf.Cli.Setup;

namespace Serf.Cli.Commands;

/// <summary><c>serf init</c>: sets this host up as the first node of an encrypted cluster.</summary>
internal sealed class InitCommand(FlagSet flags) : Command(flags)
{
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

        Examples:

          Install a copied binary as a service that starts at boot:
            $ sudo ./serf init -service -tag=role=web

          Let yourself use "serf run" here, and on the nodes that join:
            $ ssh web1 sudo serf init -signer=- < ~/.ssh/id_ed25519.pub

          Start the agent yourself:
            $ serf init -event-handler=user:deploy=/opt/deploy.sh
        """;

    protected override bool FailsOnStderr => true;

    protected override int Run(CliContext context)
    {
        if (!Flags.Arguments.IsEmpty)
        {
            throw Misuse("This command takes no arguments.");
        }

        Failure = "Error creating the cluster: ";
        new NodeSetup(_setup, context).Init();
        return 0;
    }
}
