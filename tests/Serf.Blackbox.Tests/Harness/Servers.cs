using System;

namespace Serf.Blackbox.Harness;

/// <summary>
/// Servers without systemd that have only the program. Server N has the hostname webN, the address 10.0.0.N, a network
/// namespace, and the directory webN as its home.
/// </summary>
public sealed class Servers : IDisposable
{
    private const string Success = "succeeded\n";

    private readonly PageShell _shell;
    private readonly string _folder;

    public Servers(string folder, int count)
    {
        _folder = folder;
        _shell = new PageShell(folder);

        // An empty /run hides this machine's systemd and agent.
        Run($"""
            mount -t tmpfs none /run
            ip link add hub up type bridge
            for n in $(seq {count}); do
                mkdir web$n
                ip netns add web$n
                ip link add hub$n up master hub type veth peer name eth0 netns web$n
                ip netns exec web$n sh -ec "ip link set lo up; ip link set eth0 up; ip address add 10.0.0.$n/24 dev eth0"
            done
            """);
    }

    /// <summary>Runs commands in a server's home directory. They must succeed.</summary>
    /// <returns>Their output and errors.</returns>
    public string On(int server, string commands) => Run($"""
        cd web{server}
        HOME='{_folder}/web{server}' nsenter --net=/run/netns/web{server} unshare --uts sh -e <<'COMMANDS'
        hostname web{server}
        {commands}
        COMMANDS
        """);

    public void Dispose() => _shell.Dispose();

    private string Run(string commands)
    {
        string output = _shell.Run($"(set -e\n{commands}\necho succeeded)");
        return output.EndsWith(Success, StringComparison.Ordinal)
            ? output[..^Success.Length]
            : throw new InvalidOperationException($"{commands}\n{output}\n{_shell.Run("tail web*/serf.log")}");
    }
}
