using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Agent.Commands;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Formats.Json;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Net.Connections;
using Serf.Primitives;
using Serf.Setup.Service;

namespace Serf.Setup.Node;

/// <summary>Where the files of a node are: those of the machine's service, or all in one directory.</summary>
internal sealed record NodePlace(string ConfigDirectory, string StateDirectory, string KeyringPath, string SocketPath)
{
    public static NodePlace Service { get; } =
        new("/etc/serf", "/var/lib/serf", "/var/lib/serf/keyring.json", "/run/serf/serf.sock");

    public bool IsService => ReferenceEquals(this, Service);

    /// <summary>The home directory of a user whose own systemd starts the agent.</summary>
    public bool IsUserUnit { get; init; }

    /// <summary>Whether <see cref="Control"/> starts and stops this node's agent.</summary>
    public bool HasUnit => IsService || IsUserUnit;

    /// <summary>Sorts first, so that the operator's files override it.</summary>
    public string ConfigPath => ConfigDirectory + "/00-cluster.json";

    /// <summary>Where the unit starts the agent; empty if the operator starts it.</summary>
    public string WorkingDirectory => this switch
    {
        { IsService: true } => StateDirectory,
        { IsUserUnit: true } => Path.GetDirectoryName(ConfigDirectory)!,
        _ => "",
    };

    public string RpcAddress => "unix://" + SocketPath;

    /// <summary>Whether <c>serf init</c> or <c>serf join TOKEN</c> has written its file here.</summary>
    public bool IsSetUp => Libc.CheckAccess(ConfigPath) == 0;

    /// <summary>The shell command that starts the agent of this place.</summary>
    public string StartCommand =>
        IsService && ServiceUnit.OfMachine.IsUsable ? "sudo systemctl start serf"
        : IsService && ServiceManager.Exists ? $"sudo {ShellWord.Of(Environment.ProcessPath ?? "serf")} init -service"
        : IsUserUnit ? "systemctl --user start serf"
        : $"serf agent -config-dir={ShellWord.Of(ConfigDirectory)}";

    /// <summary>The places that a setup uses without <c>-dir</c>, in the order in which commands try them.</summary>
    public static List<NodePlace> Defaults(CliContext context) =>
        ServiceUnit.Of(context) is { IsUser: true, IsUsable: true } unit ? [Service, unit.Place]
        : Home(context) is { } home ? [Service, home]
        : [Service];

    /// <summary>The keyring's name does not end in ".json", because the agent would read it as configuration.</summary>
    public static NodePlace In(string directory)
    {
        string full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        return new(full, full, full + "/keyring", full + "/serf.sock");
    }

    /// <returns>Null if the user has no home directory.</returns>
    public static NodePlace? Home(CliContext context) =>
        (context.Environment("HOME") is ['/', ..] given ? given : PasswordFile.HomeOf($"{Libc.OwnUser()}")) is { } home
            ? In(home + "/.serf")
            : null;

    /// <summary>The default place of the user who has called sudo; null for none.</summary>
    public static NodePlace? OfCaller(CliContext context) =>
        context.Environment("SUDO_UID") is { } user && PasswordFile.HomeOf(user) is { } home
            ? In(home + "/.serf")
            : null;

    /// <param name="directory">Empty for the service if it is installed, and otherwise for the home directory.</param>
    public static NodePlace Choose(string directory, CliContext context) =>
        directory.Length > 0 ? In(directory)
        : ServiceUnit.Of(context) is { IsUsable: true } unit ? unit.Place
        : Home(context) ?? throw new SerfException("HOME is not set. Choose a directory with -dir");

    /// <summary>The systemd of the service that <see cref="Choose"/> finds: the machine's, or this user's.</summary>
    public static ServiceManager Manager(CliContext context) => new(ServiceUnit.Of(context).IsUser, context);

    /// <summary>Runs <c>systemctl</c> for that service.</summary>
    /// <returns>Null, or the error.</returns>
    public static string? Control(string verb, CliContext context) => Manager(context).Control(verb);

    /// <summary>The keyring, which the operator may have moved.</summary>
    public string KeyringIn(AgentConfig config) =>
        config.Get(Settings.KeyringFile) is ['/', ..] path ? path : KeyringPath;

    /// <summary>The paths that are named like the file of a person who may run commands, sorted.</summary>
    public List<string> SignerFiles()
    {
        List<string> names = [];
        _ = Libc.ListDirectory(ConfigDirectory, names);
        names.Sort(StringComparer.Ordinal);
        return names
            .FindAll(static name => name.StartsWith("run-signer-", StringComparison.Ordinal)
                && name.EndsWith(".json", StringComparison.Ordinal))
            .ConvertAll(name => $"{ConfigDirectory}/{name}");
    }

    /// <summary>Whether an agent with this <c>-config-dir</c> or <c>-config-file</c> reads the setup's file.</summary>
    public bool IsConfiguredBy(string path) => IsSameFile(path, ConfigDirectory) || IsSameFile(path, ConfigPath);

    /// <summary>
    /// Looks for the socket. It is the setup's if the setup's own file names it, also while the agent is stopped.
    /// </summary>
    public SocketOrigin FindSocket()
    {
        // The service's directory can be closed to this user.
        bool isClosed = IsService && Libc.CheckAccess(SocketPath) == Libc.ErrorAccess;
        if (!isClosed && !(Libc.TryStat(SocketPath, out FileStat socket) && socket.IsSocket))
        {
            return IsSetUp && ConfigNamesSocket() && !RunsOnOtherAddress() ? SocketOrigin.Setup : SocketOrigin.None;
        }

        switch (Libc.CheckAccess(ConfigPath))
        {
            case 0:
                return ConfigNamesSocket() ? SocketOrigin.Setup : SocketOrigin.Operator;
            case Libc.ErrorAccess when Libc.CheckAccess(SocketPath, Libc.AccessWrite) != 0:
                return SocketOrigin.Unknown;
            default:
                return SocketOrigin.Operator;
        }
    }

    // A home directory can have several paths.
    internal static bool IsSameFile(string left, string right) => left == right
        || (Libc.TryStat(left, out FileStat one) && Libc.TryStat(right, out FileStat other)
            && (one.Device, one.Inode) == (other.Device, other.Inode));

    /// <returns>Null if the file has none.</returns>
    /// <exception cref="SerfException">The file cannot be read, or is no JSON.</exception>
    private static string? RpcAddressIn(string path)
    {
        if (JsonTree.ReadFirst(TextFile.Read(path, ""), out JsonValue file, out _) is not null)
        {
            throw new SerfException($"{path} is not JSON");
        }

        foreach (JsonValue item in file.Items)
        {
            if (item.Name == Settings.RpcAddress.Key)
            {
                return item.Text;
            }
        }

        return null;
    }

    // A flag overrides the files. The lock of the event store would not tell: a starting agent has it too, other users
    // cannot see it, and trying it would make a start fail.
    private bool RunsOnOtherAddress()
    {
        List<string> processes = [];
        _ = Libc.ListDirectory("/proc", processes);
        _ = Libc.TryStat(StateDirectory, out FileStat state);
        return processes.Exists(process =>
        {
            try
            {
                return Libc.TryStat("/proc/" + process, out FileStat owner)
                    && (owner.User == 0 || owner.User == state.User)
                    && ServiceFiles.Read($"/proc/{process}/cmdline").Split('\0') is [_, "agent", .. string[] words, _]
                    && new AgentFlags() is { } flags && flags.Set.Parse(words) is null && flags.Read() is { } given
                    && given.Settings.Has(Settings.RpcAddress) && !IsSocket(given.Settings.Get(Settings.RpcAddress))
                    && given.ConfigPaths.Any(
                        path => IsConfiguredBy(Path.Combine($"/proc/{process}/cwd", path)));
            }
            catch (SerfException)
            {
                return false;
            }
        });
    }

    // The socket does not exist while the agent is stopped, so its directory is compared.
    private bool IsSocket(string address) => UnixEndPoint.WithoutScheme(address) is { } path
        && Path.GetFileName(path) == Path.GetFileName(SocketPath)
        && IsSameFile(Path.GetDirectoryName(path) ?? "", Path.GetDirectoryName(SocketPath)!);

    // A file that is closed or being edited has at least the setup's name, so commands keep their agent. Another
    // file of the directory may override the address.
    private bool ConfigNamesSocket()
    {
        try
        {
            List<string> names = [];
            _ = Libc.ListDirectory(ConfigDirectory, names);
            return RpcAddressIn(ConfigPath) is { } own && IsSocket(own) && !names.Exists(name =>
                name.EndsWith(".json", StringComparison.Ordinal)
                && RpcAddressIn($"{ConfigDirectory}/{name}") is { Length: > 0 } other && !IsSocket(other));
        }
        catch (SerfException)
        {
            return true;
        }
    }
}
