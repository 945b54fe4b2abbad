using System;
using System.ComponentModel;
using System.IO;
using System.Linq;
using Xunit.Sdk;

namespace Serf.Blackbox.Harness;

/// <summary>
/// Says why a test cannot run on this machine; null if it can. <see cref="Require"/> skips it.
/// </summary>
public static class Missing
{
    private static readonly Lazy<bool> _mounts = new(() => Runs("unshare", "-m", "mount", "-t", "tmpfs", "none", "/mnt"));
    private static readonly Lazy<bool> _processes = new(() => Runs(
        "unshare", "--pid", "--fork", "--mount-proc", "--ipc", "--uts", "chroot", "--userspec=1:1", "/", "true"));

    private static readonly Lazy<bool> _isolation = new(() => Runs(
        "sh", Path.Combine(Binaries.RepositoryRoot(), "build", "isolated.sh"), "printenv", "SERF_COMPARE_ISOLATED"));

    private static readonly Lazy<bool> _firewall = new(() => Runs(
        "sh", Path.Combine(Binaries.RepositoryRoot(), "build", "isolated.sh"), "sh", "-ec", """
            ip link add hub type bridge
            ip link add one type veth
            nft 'table ip t { chain a { type nat hook postrouting priority 100; masquerade; }
                chain b { type filter hook input priority 0; reject; }; }'
            conntrack -F
            echo 1 >/proc/sys/net/ipv4/ip_forward
            """));

    /// <summary>With SERF_PEER_REQUIRED=1 the tests run without the original too, and fail.</summary>
    public static string? Peer => Binaries.PeerIsThere || Binaries.PeerIsRequired
        ? null
        : "The original serf is not installed (SERF_PEER names another place).";

    /// <summary>With SERF_BROWSER_REQUIRED=1 the tests run without a browser too, and fail.</summary>
    public static string? Browser => Binaries.BrowserIsThere || Binaries.BrowserIsRequired
        ? null
        : "Chromium is not installed (SERF_BROWSER names another place).";

    public static string? Superuser => Environment.IsPrivilegedProcess
        ? null
        : "Only the superuser can change the root of a process.";

    public static string? MountNamespaces => _mounts.Value
        ? null
        : "Mount namespaces are not permitted here, or unshare is missing.";

    public static string? ProcessNamespaces => _processes.Value
        ? null
        : "Process namespaces are not permitted here, or unshare is missing.";

    public static string? Firewall => Isolation(["nft", "conntrack"])
        ?? (_firewall.Value ? null : "This kernel does not permit bridges, nftables or NAT in a namespace.");

    public static string? Tool(string name)
    {
        string[] folders = (Environment.GetEnvironmentVariable("PATH") ?? string.Empty).Split(':');
        return folders.Any(folder => File.Exists(Path.Combine(folder, name))) ? null : $"{name} is not installed.";
    }

    /// <param name="tools">Programs that the test runs inside build/isolated.sh, which adds /usr/sbin to PATH.</param>
    public static string? Isolation(string[] tools) => _isolation.Value
        ? tools.Where(tool => !File.Exists($"/usr/sbin/{tool}")).Select(Tool).FirstOrDefault(reason => reason is not null)
        : "Namespaces for a network and processes are not permitted here.";

    /// <returns>Whether the command is there and succeeds within a minute.</returns>
    public static bool Runs(string program, params string[] arguments)
    {
        try
        {
            return CliResult.Of(program, null, arguments, TimeSpan.FromSeconds(60)).ExitCode == 0;
        }
        catch (Exception fault) when (fault is Win32Exception or XunitException)
        {
            return false;
        }
    }
}
