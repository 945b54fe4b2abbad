using System;
using System.Collections.Generic;
using System.IO;
using Serf.Compare.Agents;

namespace Serf.Compare.Commands;

/// <summary>A program that runs one command on many hosts over SSH.</summary>
/// <param name="Success">Its output has this text for each target that has succeeded; null if it is silent.</param>
/// <param name="Arguments">Those before the command. Gets the server, and the file with the targets.</param>
internal sealed record SshTool(
    string Name, string Program, string Package, string? Success, Func<SshServer, string, string[]> Arguments)
{
    // The processors are busy with fewer.
    private const string Parallel = "16";

    public static SshTool Pssh { get; } = new(
        "pssh", "/usr/bin/parallel-ssh", "pssh", "[SUCCESS]",
        static (server, targets) => ["-h", targets, "-p", Parallel, "-x", $"-F {server.ClientSettings}"]);

    // With -S, it exits with the highest exit code of all targets.
    public static SshTool Clush { get; } = new(
        "clush", "/usr/bin/clush", "clustershell", Success: null,
        static (server, targets) =>
            ["--hostfile", targets, "-f", Parallel, "-S", "--nostdin", $"--options=-F {server.ClientSettings}"]);

    // The module "raw" copies nothing to a target, and starts no Python there.
    public static SshTool Ansible { get; } = new(
        "Ansible", "/usr/bin/ansible", "ansible-core", "| CHANGED | rc=0",
        static (_, targets) => ["all", "-i", targets, "-f", Parallel, "-m", "raw", "-a"]);

    public bool IsInstalled => File.Exists(Program) && File.Exists(SshServer.Program);

    public void Require()
    {
        if (!IsInstalled)
        {
            throw new InvalidOperationException($"Debian's packages openssh-server and {Package} are needed.");
        }
    }

    public string[] Words(SshServer server, IEnumerable<string> targets, params string[] command)
    {
        string settings = server.Write("ansible.cfg", $"""
            [defaults]
            home = {server.Folder}/ansible
            local_tmp = {server.Folder}/ansible
            [ssh_connection]
            ssh_args = -F {server.ClientSettings}
            usetty = false
            """);
        string list = server.Write("targets", string.Join('\n', targets));

        // Python would otherwise write each line on its own, if the caller has set this variable.
        return
        [
            "env", "-u", "PYTHONUNBUFFERED", "LC_ALL=C.UTF-8", $"ANSIBLE_CONFIG={settings}", Program,
            .. Arguments(server, list), .. command,
        ];
    }

    /// <returns>The time for <c>true</c> on that many targets.</returns>
    public TimeSpan TimeTrue(SshServer server, int count)
    {
        CommandResult result = Command.Run(CommandCluster.Limit, Words(server, SshServer.Targets(count), "true"));
        return result.ExitCode == 0 && (Success is null || result.Output.Split(Success).Length - 1 == count)
            ? result.Taken
            : throw new InvalidOperationException($"{Name} has not reached all: {CommandCluster.EndOf(result.Output)}");
    }
}
