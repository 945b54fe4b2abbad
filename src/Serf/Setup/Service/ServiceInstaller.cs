using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Agent.Api;
using Serf.Agent.Configuration;
using Serf.Cli;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Linux.Processes;
using Serf.Net.Connections;
using Serf.Primitives;
using Serf.Setup.Node;

namespace Serf.Setup.Service;

/// <summary>
/// Installs this program as a systemd service (<c>docs/install.md#the-binary</c>). Every step can be repeated, and the
/// unit is written after all that it needs.
/// </summary>
internal sealed class ServiceInstaller : IDisposable
{
    private const string GuardPath = ServiceUnit.DropIns + "/10-cluster.conf";
    private const uint ReadableByGroup = 0b100_000;
    private const uint ReadableByAll = 0b100;
    private const int ProgramSizeMax = 256 << 20;

    private readonly CliContext _context;
    private int _lock;

    /// <exception cref="SerfException">This user cannot have the service on this machine.</exception>
    public ServiceInstaller(CliContext context)
    {
        _context = context;
        Unit = ServiceUnit.Of(context);
        Manager = new(Unit.IsUser, context);
        string? error = !ServiceManager.Exists
                ? "this machine does not run systemd. Set the node up with -dir, and have your init system start it"
            : !Unit.IsUser && Libc.OwnUser() != 0
                ? "only root can change the machine's service. Run this command with sudo"
                    + (Manager.IsInside ? " over SSH: 'serf run' can do it only on nodes with -root" : "")
            : Unit.Origin == UnitOrigin.Foreign
                ? $"{Unit.Path} is another unit of the same name, and is never replaced. Remove it or its package, "
                    + "or set the node up without a service, with -dir"
            : null;
        if (error is not null)
        {
            throw new SerfException(error);
        }

        _lock = Libc.OpenFile(Path.GetDirectoryName(Unit.Place.ConfigDirectory)!, Libc.OpenCloseOnExec);
        if (_lock >= 0 && Libc.Lock(_lock) == Libc.ErrorTryAgain)
        {
            Dispose();
            throw new SerfException("another installation of Serf is in progress");
        }
    }

    public ServiceUnit Unit { get; }

    public ServiceManager Manager { get; }

    /// <summary>Whether program and unit are the installer's to write.</summary>
    public bool OwnsFiles => Unit.Origin is UnitOrigin.None or UnitOrigin.Installer;

    /// <summary>Why <see cref="OwnsFiles"/> is false, and what to do instead.</summary>
    public string Owner => Unit.Origin == UnitOrigin.Package
        ? "the program and its service belong to a package; use apt to upgrade or remove it"
        : $"{Unit.Path} was not written by 'serf install', which therefore leaves it and its program alone";

    /// <summary>Whether the service starts a copy of this program.</summary>
    public bool StartsThisProgram => IsStartedBy(Manager);

    private static byte[] OwnProgram => TextFile.ReadBytes("/proc/self/exe", "", ProgramSizeMax);

    /// <inheritdoc cref="StartsThisProgram"/>
    public static bool IsStartedBy(ServiceManager manager) =>
        Array.Find(manager.Property("ExecStart").Split(' '), static word => word is ['p', 'a', 't', 'h', '=', ..])
            is { } path && IsThisProgram(path["path=".Length..]);

    public static bool IsThisProgram(string path) => ServiceFiles.Has(path, OwnProgram);

    /// <summary>Keeps systemd from starting the agent without the file that names its key.</summary>
    public static void RequireCluster() => ServiceFiles.Write(
        GuardPath,
        "# Written by 'serf init' or 'serf join'. Without this file, the agent would start unencrypted.\n"
        + $"[Unit]\nConditionPathExists={NodePlace.Service.ConfigPath}\n");

    public void Dispose() => Descriptors.Close(ref _lock);

    /// <exception cref="SerfException">A user's unit cannot be root.</exception>
    public void CheckMode(bool? root)
    {
        if (root == true && Unit.IsUser)
        {
            throw new SerfException("-root needs root. Run this command with sudo");
        }
    }

    /// <exception cref="SerfException">The agent of this release would not start.</exception>
    public AgentOptions CheckConfig()
    {
        try
        {
            return ServiceConfig.Check(Unit, Manager);
        }
        catch (SerfException exception)
        {
            throw new SerfException($"this release rejects the configuration: {exception.Message}");
        }
    }

    /// <param name="root">The wanted mode; null for the present one.</param>
    /// <exception cref="SerfException">The sandbox's user could not give the socket to <c>rpc_group</c>.</exception>
    public void CheckGroup(AgentOptions options, bool? root)
    {
        uint group = SocketAccess.RpcGroup(options);
        if (Unit.IsUser || Unit.Origin == UnitOrigin.Operator || (root ?? RootMode.IsOn) || group == Libc.KeepOwner
            || !UnixEndPoint.HasScheme(options.Get(Settings.RpcAddress)))
        {
            return;
        }

        // A drop-in may name another user, or more groups.
        string user = Manager.Property("User") is { Length: > 0 } other && !RootMode.IsOn ? other : "serf";
        bool hasUser = SystemTool.Run(["id", "-G", user], out string own) is null;
        string[] groups =
            $"{(hasUser ? own : "")} {Manager.Property("Group")} {Manager.Property("SupplementaryGroups")}".Split(' ');
        string name = options.Get(Settings.RpcGroup);
        if (user != "root" && !groups.Contains($"{group}") && !groups.Contains(name))
        {
            string cure = hasUser ? $"usermod -aG {name} {user}" : $"useradd --system --user-group -G {name} {user}";
            throw new SerfException(
                $"the agent would not start, because the user {user} is not in the rpc_group {name}. Run '{cure}'");
        }
    }

    /// <summary>Writes program and unit, unless they are somebody else's. Starts nothing.</summary>
    /// <param name="root">The wanted mode; null for the present one.</param>
    /// <param name="keepsFiles">Leaves an installed program and its unit as they are.</param>
    public void Install(bool? root, bool keepsFiles = false)
    {
        string note = Unit.IsUser ? Manager.StartForUser() : "";
        if (!Unit.IsUser && Unit.Origin != UnitOrigin.Operator && !(root ?? RootMode.IsOn))
        {
            PrepareSandbox();
        }

        if (keepsFiles)
        {
            _context.Output.Write(ServiceFiles.Has(Unit.ProgramPath, OwnProgram) ? note
                : $"Kept {Unit.ProgramPath}, which differs from this program. 'serf install' replaces it.\n{note}");
        }
        else if (OwnsFiles)
        {
            ServiceFiles.Write(Unit.ProgramPath, OwnProgram, ServiceFiles.Executable);
            if (!Unit.IsUser)
            {
                ServiceFiles.MakeDirectory(Unit.Place.ConfigDirectory);
            }

            if (!Unit.IsUser && ServiceFiles.Exists(Unit.Place.ConfigPath))
            {
                RequireCluster();
            }

            ServiceFiles.Write(Unit.OwnPath, Unit.Text);
            Manager.Require("daemon-reload");
            _context.Output.Write(
                $"Installed {Unit.ProgramPath} and {(Unit.IsUser ? "the user unit " : "")}serf.service.\n{note}");
        }

        if (!Unit.IsUser && OwnsFiles)
        {
            SudoLink.Add(_context);
        }
    }

    /// <summary>Takes effect at the next start. Only false ends the mode of a root node.</summary>
    public void SetMode(bool? root)
    {
        if (Unit.IsUser)
        {
            return;
        }

        if (root ?? RootMode.IsOn)
        {
            AgentOptions options = CheckConfig();
            RootMode.Check(options, needsSigner: !RootMode.IsOn);
            if (ServiceFiles.Exists(Unit.Place.ConfigPath))
            {
                RequireCluster();
            }

            RootMode.TurnOn();
            Manager.Require("daemon-reload");
            RootMode.Describe(options, _context);
        }
        else if (root == false)
        {
            bool wasOn = RootMode.IsOn;
            RootMode.TurnOff(Manager);
            _context.Output.Write(wasOn ? "Turned -root off, and with it the need to sign every event.\n" : "");
        }
    }

    /// <summary>Root is chosen for a node, so the next one on this machine begins in the sandbox.</summary>
    public void LeaveRoot()
    {
        RootMode.TurnOff(Manager);
        if (Unit.Origin != UnitOrigin.Operator)
        {
            PrepareSandbox();
        }
    }

    /// <summary>Stops and uninstalls the service. The unit goes last, because it says whose the program is.</summary>
    public void Remove()
    {
        if (Unit.Origin != UnitOrigin.Installer)
        {
            _context.Output.Write(OwnsFiles ? "The service is not installed.\n" : throw new SerfException(Owner));
            return;
        }

        Manager.Require("disable", "serf");
        Manager.Require(Manager.IsInside ? ["--no-block", "stop", "serf"] : ["stop", "serf"]);
        if (!Unit.IsUser)
        {
            SetMode(root: false);
            ServiceFiles.Remove(GuardPath);
            SudoLink.Remove();
            _ = Libc.RemoveDirectory(ServiceUnit.DropIns);
        }

        ServiceFiles.Remove(Unit.ProgramPath);
        ServiceFiles.Remove(Unit.OwnPath);
        Manager.Require("daemon-reload");
        string rest = Unit.Place.IsSetUp
            ? $" The configuration in {Unit.Place.ConfigDirectory} and the node's state remain."
            : "";
        _context.Output.Write($"Removed {Unit.ProgramPath} and serf.service.{rest}\n");
        _context.Output.Write(Unit.IsUsable ? $"{Unit.Path} remains. To use it: systemctl enable --now serf\n" : "");
    }

    /// <summary>Creates the user of the sandbox, unless it exists.</summary>
    public static void AddUser()
    {
        string[] add =
        [
            "useradd", "--system", "--user-group", "--home-dir", NodePlace.Service.StateDirectory, "--shell",
            "/usr/sbin/nologin", "serf",
        ];
        if (SystemTool.Run(["id", "serf"], out _) is not null && SystemTool.Run(add, out string reason) is not null)
        {
            throw new SerfException($"useradd cannot create the user serf: {reason.Split('\n')[0]}. Create that user "
                + "and its group, or set the node up without a service, with -dir");
        }
    }

    // systemd hands the state to the unit's user at each start. The configuration stays root's.
    private void PrepareSandbox()
    {
        AddUser();
        List<string> names = [];
        _ = Libc.ListDirectory(Unit.Place.ConfigDirectory, names);
        foreach (string path in names.ConvertAll(name => $"{Unit.Place.ConfigDirectory}/{name}"))
        {
            if (path.EndsWith(".json", StringComparison.Ordinal) && Libc.TryStat(path, out FileStat stat)
                && stat is { IsRegular: true, User: 0, Group: 0 } && (stat.Mode & ReadableByAll) == 0
                && SystemTool.Run(["chgrp", "serf", path], out _) is null)
            {
                _ = Libc.SetMode(path, stat.Permissions | ReadableByGroup);
            }
        }
    }
}
