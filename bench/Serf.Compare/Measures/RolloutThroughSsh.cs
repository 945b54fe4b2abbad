using System;
using System.Collections.Generic;
using System.IO;
using Serf.Compare.Agents;
using Serf.Compare.Commands;
using Serf.Compare.Report;

namespace Serf.Compare.Measures;

/// <summary>Times a rollout through <c>ssh://</c> in turn with <c>ssh true</c>. Each logs in anew.</summary>
internal sealed class RolloutThroughSsh : Measure
{
    private const string Client = "/usr/bin/ssh";

    private static readonly Figure _login = new("`ssh true`", "ms") { IsContext = true };
    private static readonly Figure _rollout = new($"`run -batch=1` on {RolloutCluster.NodeCount} nodes through `ssh://`", "ms");
    private static readonly Figure _ratio = new("the same divided by `ssh true`", "", new Goal(GoalKind.AtMost, 1.5));

    public override string Name => "rollout-ssh";

    public override IReadOnlyList<Figure> Figures => [_login, _rollout, _ratio];

    public override bool NeedsNative => true;

    public override void Run(Binary binary, Round round)
    {
        if (!File.Exists(SshServer.Program) || !File.Exists(Client))
        {
            round.Remark("left out, because Debian's package openssh-server is missing");
            return;
        }

        using RolloutCluster cluster = new(binary);
        string programs = Directory.CreateDirectory(cluster.PathOf("bin")).FullName;
        string path = $"PATH={programs}:/usr/bin:/bin";
        using SshServer server = new($"{path} SERF_RPC_ADDR={cluster.Nodes[0].Rpc}");
        File.CreateSymbolicLink(Path.Combine(programs, "serf"), Path.GetFullPath(binary.Path));

        // An address has no place for the settings, so both commands find this script.
        string script = Path.Combine(programs, "ssh");
        File.WriteAllText(script, $"#!/bin/sh\nexec {Client} -F {server.DefaultSettings} \"$@\"\n");
        _ = Command.Run(CommandCluster.Limit, "chmod", "+x", script);

        string host = SshServer.Targets(1)[0];
        (Samples logins, Samples rollouts) = (new(), new());
        for (int trial = 0; trial < RolloutCluster.TrialCount; trial++)
        {
            logins.Add(TimeLogin(host, path));
            rollouts.Add(cluster.TimeRollout($"ssh://{host}", "env", path));
        }

        round.Add(_login, logins.Median);
        round.Add(_rollout, rollouts.Median);
        round.Add(_ratio, rollouts.Median / logins.Median);
    }

    private static double TimeLogin(string host, string path)
    {
        RolloutCluster.Rest();
        CommandResult result = Command.Run(CommandCluster.Limit, "env", path, "ssh", "-n", host, "true");
        return result.ExitCode == 0
            ? result.Taken.TotalMilliseconds
            : throw new InvalidOperationException($"ssh has failed: {CommandCluster.EndOf(result.Output)}");
    }
}
