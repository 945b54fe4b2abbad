using Serf.Agent.Configuration;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Primitives;
using Serf.Setup.Node;
using Serf.Setup.Service;

namespace Serf.Setup.Commands;

/// <summary><c>serf install</c>: installs, upgrades or removes this program as a systemd service.</summary>
internal sealed class InstallCommand(FlagSet flags) : Command(flags)
{
    private readonly Flag<bool> _remove = flags.AddBool("remove");
    private readonly Flag<bool> _root = flags.AddBool("root");

    public override string Help => """
        Usage: serf install [options]

          Copies this program to /usr/local/bin, writes its systemd service, and
          restarts the agent if it is running. This is also the upgrade. It changes
          nothing if this release rejects the configuration. Without root, it uses
          ~/.local/bin and a service of this user.

        Options:

          -remove                   Stop the agent, and remove program and service.
                                    Turns -root off. Configuration and state remain.
                                    Default: false.
          -root                     Run the service as root, without its sandbox, and
                                    accept only signed events. -root=false undoes that.
                                    Default: as before.

        Examples:

          Upgrade this machine:
            $ sudo ./serf install

          Upgrade all nodes that have -root, one at a time:
            $ serf run -batch=1 -restart -file=serf -- ./serf install

          Return to the sandbox:
            $ sudo serf install -root=false
        """;

    protected override bool FailsOnStderr => true;

    protected override int Run(CliContext context)
    {
        if (_remove.Value && _root.IsSet)
        {
            throw Misuse("-remove cannot be combined with -root.");
        }

        Failure = _remove.Value ? "Error removing the service: " : "Error installing the service: ";
        using ServiceInstaller installer = new(context);
        if (_remove.Value)
        {
            installer.Remove();
            return 0;
        }

        bool? root = _root.IsSet ? _root.Value : null;
        AgentOptions options = Check(installer, root);
        installer.Install(root);
        installer.SetMode(root);
        context.Output.Write(installer.OwnsFiles ? "" : $"Note: {installer.Owner}.\n");
        context.Output.Write(Restart(installer, context) + "\n");
        if (installer.Unit.Place.IsSetUp && NodeUpgrade.LacksLifetime(options.Config))
        {
            Hint.Write(context, "an earlier release has set this node up, so nobody waits for it while it is stopped, "
                + "and a restart undoes 'serf tags'. To bring it up to date, run 'serf init', which keeps its key");
        }

        return 0;
    }

    private static AgentOptions Check(ServiceInstaller installer, bool? root)
    {
        try
        {
            installer.CheckMode(root);

            // As an upgrade, the command would succeed without effect.
            if (installer.Unit is { IsUser: true, Place.IsSetUp: false } && NodePlace.Service.IsSetUp
                && ServiceUnit.OfMachine.IsUsable)
            {
                throw new SerfException("the node runs as the machine's service. Run this command with sudo");
            }

            if (root is null && !installer.OwnsFiles && !installer.StartsThisProgram)
            {
                throw new SerfException(installer.Owner);
            }

            AgentOptions options = installer.CheckConfig();
            if (!installer.Unit.IsUser && (root ?? RootMode.IsOn))
            {
                RootMode.Check(options, needsSigner: !RootMode.IsOn);
            }

            installer.CheckGroup(options, root);
            return options;
        }
        catch (SerfException exception)
        {
            throw new SerfException(exception.Message + ". Nothing was changed");
        }
    }

    private static string Restart(ServiceInstaller installer, CliContext context)
    {
        ServiceManager manager = installer.Manager;
        if (!manager.IsRunning)
        {
            if (ManualNode.Describe(installer, context) is { } state)
            {
                return state;
            }

            return ServiceFiles.Exists(installer.Unit.Place.ConfigPath)
                ? "The agent is not running. To start it now and at boot: "
                    + $"systemctl {(installer.Unit.IsUser ? "--user " : "")}enable --now serf"
                : "The agent is not running. To set the node up and start it, run 'serf init' or 'serf join TOKEN'.";
        }

        return manager.Control("restart") is { } error
            ? throw new SerfException($"{error}. See '{manager.Journal}', and then repeat this command")
            : manager.IsInside ? ServiceManager.RestartsLater : "Restarted the agent.";
    }
}
