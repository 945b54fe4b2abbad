using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>
/// The yardsticks of <c>serf event -wait</c>: pssh and Ansible run <c>true</c> on as many local targets as they reach
/// in half a minute. Then they do it again over the connections that have stayed open.
/// </summary>
internal sealed class RemoteCommands(int targetCountMax) : Measure
{
    private const int TrialCount = 40;
    private const double Seconds = 30;

    // The processors are busy with fewer.
    private const int ParallelCount = 16;

    private static readonly Tool[] _tools =
    [
        new("pssh", "/usr/bin/parallel-ssh", "[SUCCESS]", PsshArguments),
        new("Ansible", "/usr/bin/ansible", "| CHANGED | rc=0", AnsibleArguments),
    ];

    public override string Name => "ssh";

    public override IReadOnlyList<Figure> Figures => [.. _tools.SelectMany(tool => new[] { tool.Targets, tool.First, tool.Again })];

    public override void Run(Binary binary, Round round)
    {
        if (binary == round.Peer)
        {
            return;
        }

        if (!File.Exists(SshServer.Program) || !_tools.All(tool => File.Exists(tool.Program)))
        {
            throw new InvalidOperationException("Debian's packages openssh-server, pssh and ansible-core are needed.");
        }

        using SshServer server = new();
        foreach (Tool tool in _tools)
        {
            // The first run fills the caches. The second shows the time for the start of the program.
            int trialCount = Math.Min(TrialCount, targetCountMax);
            Time(tool, server, 1);
            double start = Time(tool, server, 1);
            double each = Math.Max(Time(tool, server, trialCount) - start, 0.001) / trialCount;
            server.Disconnect();

            int count = (int)Math.Clamp((Seconds - start) / each, 1, targetCountMax);
            round.Add(tool.Targets, count);
            round.Add(tool.First, Time(tool, server, count));
            round.Add(tool.Again, Time(tool, server, count));
            server.Disconnect();
        }
    }

    /// <returns>Seconds from the start of the command to its end.</returns>
    private static double Time(Tool tool, SshServer server, int count)
    {
        string targets = server.Write("targets", string.Join('\n', SshServer.Targets(count)));
        string settings = server.Write("ansible.cfg", $"""
            [defaults]
            home = {server.Folder}/ansible
            local_tmp = {server.Folder}/ansible
            [ssh_connection]
            ssh_args = -F {server.ClientSettings}
            usetty = false
            """);
        CommandResult result = Command.Run(
            TimeSpan.FromSeconds(10 * Seconds),
            ["env", "LC_ALL=C.UTF-8", $"ANSIBLE_CONFIG={settings}", tool.Program, .. tool.Arguments(server, targets)]);
        int done = result.Output.Split(tool.Success).Length - 1;
        return result.ExitCode == 0 && done == count
            ? result.Taken.TotalSeconds
            : throw new InvalidOperationException(
                $"{tool.Name} has reached {done} of {count} targets: {result.Output[^Math.Min(result.Output.Length, 300)..].Trim()}");
    }

    private static string[] PsshArguments(SshServer server, string targets) =>
        ["-h", targets, "-p", $"{ParallelCount}", "-x", $"-F {server.ClientSettings}", "true"];

    // The module "raw" copies nothing to a target, and starts no Python there.
    private static string[] AnsibleArguments(SshServer server, string targets) =>
        ["all", "-i", targets, "-f", $"{ParallelCount}", "-m", "raw", "-a", "true"];

    /// <param name="Success">Its output has this text for each target that has succeeded.</param>
    /// <param name="Arguments">Gets the server, and the file with the targets.</param>
    private sealed record Tool(string Name, string Program, string Success, Func<SshServer, string, string[]> Arguments)
    {
        public Figure Targets { get; } = new($"{Name}: targets", "");

        public Figure First { get; } = new($"{Name}: `true` on all, with new connections", "s");

        public Figure Again { get; } = new($"{Name}: the same over open connections", "s");
    }
}
