using System;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Agent.Signing;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Setup.Node;

namespace Serf.Setup.Service;

/// <summary><c>-service</c> and <c>-root</c>, and the steps that they add to <c>init</c> and <c>join</c>.</summary>
internal sealed class ServiceFlags(FlagSet flags)
{
    public const string Help = """
          -root                     Run the service as root, without its sandbox, and
                                    accept only signed events. Needs a signer.
                                    Default: as before; false on a new node.
          -service                  Install this program as a systemd service, which
                                    starts at boot. Without root, as a service of this
                                    user. Default: false.
        """;

    private readonly Flag<bool> _root = flags.AddBool("root");
    private readonly Flag<bool> _service = flags.AddBool("service");
    private bool _hasInstalled;

    public bool IsAnySet => _root.IsSet || _service.IsSet;

    private bool IsGiven => _root.IsSet || _service.Value;

    private bool? Root => _root.IsSet ? _root.Value : null;

    /// <summary>Says how a node without a service can get one.</summary>
    public static string BootAdvice(NodePlace place, CliContext context)
    {
        const string NoBoot = "Nothing starts the agent at boot. For that, ";
        if (!ServiceManager.Exists)
        {
            return NoBoot + "have your init system run: " + place.StartCommand;
        }

        // Only a user's own service keeps its files in the home directory.
        if (ServiceUnit.Of(context).IsUser && place == NodePlace.Home(context))
        {
            return NoBoot + "stop the agent if it runs, and run: serf init -service";
        }

        return NoBoot + $"remove this node with 'serf reset -dir={ShellWord.Of(place.ConfigDirectory)}', and set it up "
            + "again with -service and without -dir";
    }

    /// <param name="directory">From <c>-dir</c>.</param>
    public NodePlace Place(string directory, CliContext context)
    {
        if (directory.Length > 0 && (_service.Value || _root.Value))
        {
            throw new SerfException("-service and -root cannot be combined with -dir: the service has its directories");
        }

        NodePlace place = _service.Value ? ServiceUnit.Of(context).Place : NodePlace.Choose(directory, context);
        return _root.Value && !place.HasUnit ? throw new SerfException("-root needs a service. Add -service") : place;
    }

    public bool WillBeRoot(NodePlace place) => place.IsService && (Root ?? RootMode.IsOn);

    /// <summary>Whether <see cref="Begin"/> has written the unit, or <see cref="End"/> will change the mode.</summary>
    public bool NeedsRestart(NodePlace place) =>
        _hasInstalled || (place.IsService && (Root == !RootMode.IsOn || RootMode.IsOutdated));

    /// <summary>Installs the service, before the node has files.</summary>
    /// <param name="mayGetSigner">Whether the setup may still add a signer.</param>
    public void Begin(NodePlace place, bool mayGetSigner, CliContext context)
    {
        if (place.IsService && Libc.OwnUser() == 0)
        {
            ThrowIfBesideHome(context);
        }

        if (!IsGiven || !place.HasUnit)
        {
            // A setup with -root that has failed leaves the unit, but not its user.
            if (place.IsService && !RootMode.IsOn && Libc.OwnUser() == 0
                && ServiceUnit.OfMachine.Origin == UnitOrigin.Installer)
            {
                ServiceInstaller.AddUser();
            }

            return;
        }

        using ServiceInstaller installer = new(context);
        installer.CheckMode(Root);
        ThrowIfStartedByHand(installer, context);
        bool isSetUp = ServiceFiles.Exists(place.ConfigPath);
        if (_root.Value && !mayGetSigner && !RootMode.IsOn && !HasSigner(place))
        {
            throw new SerfException(RootMode.NeedsSigner + ". Add -signer");
        }

        // The program that has set the node up may be older than the one that runs it now.
        bool keepsFiles = isSetUp && installer.Unit.Origin == UnitOrigin.Installer
            && ServiceFiles.Exists(installer.Unit.ProgramPath);
        if (isSetUp && !keepsFiles && installer.OwnsFiles && !installer.StartsThisProgram)
        {
            _ = installer.CheckConfig();
        }

        if (place.IsService && installer.Unit.Origin == UnitOrigin.None)
        {
            ServiceInstaller.RequireCluster();
        }

        if (_service.Value || Root == false)
        {
            installer.Install(Root, keepsFiles);
            _hasInstalled = installer.OwnsFiles && !keepsFiles;
        }
    }

    /// <summary>Sets the mode, once the node has its key and its signers.</summary>
    public void End(NodePlace place, CliContext context)
    {
        if (place.IsService && (IsGiven || RootMode.IsOn))
        {
            using ServiceInstaller installer = new(context);
            if (installer.OwnsFiles)
            {
                ServiceInstaller.RequireCluster();
            }

            installer.SetMode(Root);
        }
    }

    private static bool HasSigner(NodePlace place) => ConfigFile.IsDirectory(place.ConfigDirectory)
        && ConfigFile.Load(place.ConfigDirectory, new ConfigWarnings(isCheck: false))
            .Any(static file => SignerListing.In(file).Count > 0);

    // The service would be a second node, and after "init" in another cluster.
    private static void ThrowIfBesideHome(CliContext context)
    {
        NodePlace?[] homes = [NodePlace.Home(context), NodePlace.OfCaller(context)];
        if (Array.Find(homes, static one => one is not null && ServiceFiles.Exists(one.ConfigPath)) is { } home
            && !ServiceFiles.Exists(NodePlace.Service.ConfigPath))
        {
            throw new SerfException($"this machine is already a node, in {home.ConfigDirectory}, which the service "
                + $"does not use. To change that node, add -dir={home.ConfigDirectory}. To set up the service instead, "
                + $"first remove it with 'serf reset -dir={home.ConfigDirectory}'. Run either as the node's user");
        }
    }

    // A user's unit would fight that agent for its port.
    private static void ThrowIfStartedByHand(ServiceInstaller installer, CliContext context)
    {
        if (installer.Unit.IsUser && NodePlace.Home(context) is { } home && ServiceFiles.Exists(home.ConfigPath)
            && !installer.Manager.IsRunning && Answers(home))
        {
            throw new SerfException($"an agent that was started by hand uses {home.ConfigDirectory}. Stop it with "
                + "Ctrl-C or kill, and repeat this command");
        }
    }

    private static bool Answers(NodePlace place)
    {
        try
        {
            RpcClient.Connect(place.RpcAddress, "").Dispose();
            return true;
        }
        catch (RpcClientException exception)
        {
            return !exception.IsAway;
        }
    }
}
