using System;
using Serf.Cli;
using Serf.Linux.Interop;
using Serf.Primitives.Text;
using Serf.Setup.Node;

namespace Serf.Setup.Service;

/// <summary>Who has written the unit that systemd uses.</summary>
internal enum UnitOrigin
{
    None,
    Installer,
    Package,

    /// <summary>Somebody else, with the directories that the setup expects.</summary>
    Operator,

    /// <summary>Any other unit of this name, such as that of HashiCorp Serf.</summary>
    Foreign,
}

/// <summary>The unit <c>serf.service</c> of the machine, or of one user, and the program that it starts.</summary>
/// <param name="home">The user's home directory; null for the machine.</param>
internal sealed class ServiceUnit(string? home)
{
    /// <summary>dist/debian/postrm knows this directory, and the names in it.</summary>
    public const string DropIns = "/etc/systemd/system/serf.service.d";

    public const string PackagedProgram = "/usr/bin/serf";

    // dist/debian/postinst and build/install.sh look for the start of this line.
    private const string Mark = "# Written by 'serf install', which replaces it. Change it with 'systemctl edit'.\n";

    private const string UserText = """
        [Unit]
        Description=Serf agent
        ConditionPathExists=%h/.serf/00-cluster.json

        [Service]
        Type=notify
        NotifyAccess=main
        WatchdogSec=30
        Environment=SERF_RELOAD_SOCKET=%t/serf/reload.sock
        # A user unit cannot be ordered after the machine's time-sync.target, so this waits while that is pending.
        ExecStartPre=-/bin/sh -c 'for second in $$(seq 60); do \
            systemctl list-jobs time-sync.target | grep -q time-sync || break; sleep 1; done'
        ExecStart="%h/.local/bin/serf" agent "-config-dir=%h/.serf"
        ExecReload="%h/.local/bin/serf" reload -rpc-addr=unix://${SERF_RELOAD_SOCKET} -rpc-auth=
        ExecStop=-/bin/sh -c 'systemctl --user is-system-running >"$$RUNTIME_DIRECTORY/manager-state"'
        KillSignal=SIGINT
        KillMode=mixed
        TimeoutStopSec=30
        OOMPolicy=continue
        Restart=always
        RestartPreventExitStatus=78
        RestartSec=10
        RuntimeDirectory=serf

        [Install]
        WantedBy=default.target

        """;

    public static ServiceUnit OfMachine { get; } = new(null);

    public bool IsUser => home is not null;

    public NodePlace Place =>
        home is null ? NodePlace.Service : NodePlace.In(home + "/.serf") with { IsUserUnit = true };

    /// <summary>Where the installer puts the program.</summary>
    public string ProgramPath => home is null ? "/usr/local/bin/serf" : home + "/.local/bin/serf";

    /// <summary>Where the installer puts the unit.</summary>
    public string OwnPath => (home is null ? "/usr/local/lib/systemd/system" : home + "/.config/systemd/user") + Name;

    /// <summary>What the installer writes.</summary>
    public string Text => Mark + (IsUser
        ? UserText
        : ByteText.FromBytes(UnitText.Bytes).Replace(PackagedProgram, ProgramPath, StringComparison.Ordinal) + "\n");

    /// <summary>The file that systemd uses; null if there is none.</summary>
    public string? Path => Array.Find<string>(
        IsUser ? [OwnPath] : ["/etc/systemd/system" + Name, OwnPath, "/usr/lib/systemd/system" + Name, PackagedPath],
        ServiceFiles.Exists);

    public UnitOrigin Origin
    {
        get
        {
            if (Path is not { } path)
            {
                return UnitOrigin.None;
            }

            // The `make install` of earlier releases wrote no mark.
            string text = ServiceFiles.Read(path);
            bool isOurs = text.StartsWith(Mark, StringComparison.Ordinal)
                || (!IsUser && text.Contains("\nDocumentation=man:serf(1)\n", StringComparison.Ordinal));
            return isOurs && path == OwnPath ? UnitOrigin.Installer
                : IsUser || !text.Contains("RuntimeDirectory=serf\n", StringComparison.Ordinal) ? UnitOrigin.Foreign
                : path.EndsWith(PackagedPath, StringComparison.Ordinal) && path != OwnPath ? UnitOrigin.Package
                : UnitOrigin.Operator;
        }
    }

    /// <summary>Whether the setup can use it.</summary>
    public bool IsUsable => ServiceManager.Exists && Origin is not (UnitOrigin.None or UnitOrigin.Foreign);

    private static string Name => "/serf.service";

    private static string PackagedPath => "/lib/systemd/system" + Name;

    /// <summary>
    /// The unit that this user's commands mean. Who is not root means their own, unless only the machine has one.
    /// </summary>
    public static ServiceUnit Of(CliContext context)
    {
        ServiceUnit? own = Libc.OwnUser() != 0 && NodePlace.Home(context) is { } place
            ? new(System.IO.Path.GetDirectoryName(place.ConfigDirectory)!.TrimEnd('/'))
            : null;
        return own is not null && (own.IsUsable || !OfMachine.IsUsable) ? own : OfMachine;
    }
}
