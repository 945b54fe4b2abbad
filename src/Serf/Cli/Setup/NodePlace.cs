using System;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Linux.Interop;
using Serf.Linux.Processes;
using Serf.Primitives;

namespace Serf.Cli.Setup;

/// <summary>Where the files of a node are: those of the packaged service, or all in one directory.</summary>
internal sealed record NodePlace(string ConfigDirectory, string StateDirectory, string KeyringPath, string SocketPath)
{
    private static readonly string[] _unitDirectories =
        ["/etc/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"];

    public static NodePlace Service { get; } =
        new("/etc/serf", "/var/lib/serf", "/var/lib/serf/keyring.json", "/run/serf/serf.sock");

    public bool IsService => ReferenceEquals(this, Service);

    /// <summary>Sorts first, so that the operator's files override it.</summary>
    public string ConfigPath => ConfigDirectory + "/00-cluster.json";

    public string RpcAddress => "unix://" + SocketPath;

    /// <summary>The keyring's name does not end in ".json", because the agent would read it as configuration.</summary>
    public static NodePlace In(string directory)
    {
        string full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory));
        return new(full, full, full + "/keyring", full + "/serf.sock");
    }

    /// <returns>Null if the user has no home directory.</returns>
    public static NodePlace? Home(CliContext context) =>
        context.Environment("HOME") is ['/', ..] home ? In(home + "/.serf") : null;

    /// <param name="directory">Empty for the service if it is installed, and otherwise for the home directory.</param>
    public static NodePlace Choose(string directory, CliContext context) =>
        directory.Length > 0 ? In(directory)
        : HasService() ? Service
        : Home(context) ?? throw new SerfException("HOME is not set. Choose a directory with -dir");

    /// <summary>Runs <c>systemctl</c> for the service.</summary>
    /// <returns>Null, or the error.</returns>
    public static string? Control(string verb, CliContext context) =>
        (ForegroundProgram.Check("systemctl", context.Environment("PATH"), out string file)
            ?? ForegroundProgram.Run(["systemctl", verb, "serf"], file, out _)) is { } error
            ? $"systemctl {verb} serf: {error}"
            : null;

    // HashiCorp Serf's package has a unit of the same name.
    private static bool HasService() => ConfigFile.IsDirectory("/run/systemd/system") && Array.Exists(
        _unitDirectories,
        static directory => Libc.TryStat(directory + "/serf.service", out FileStat stat) && stat.IsRegular
            && TextFile.Read(directory + "/serf.service", "").AsSpan().IndexOf("RuntimeDirectory=serf\n"u8) >= 0);
}
