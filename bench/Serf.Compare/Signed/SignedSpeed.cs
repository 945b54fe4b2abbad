using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Threading.Tasks;
using Serf.Compare.Agents;
using Serf.Compare.Broker;
using Serf.Compare.Links;
using Serf.Compare.Measures;
using Serf.Compare.Report;
using Serf.Compare.Rpc;
using Serf.Native;

namespace Serf.Compare.Signed;

/// <summary>
/// Events or jobs that are signed with a key file, by ssh-agent and by the .NET library, beside unsigned ones and the
/// loop of <c>verify.c</c>. Each sender gets a new cluster.
/// </summary>
internal sealed class SignedSpeed : Measure
{
    private static readonly Figure _floor = BrokerFigures.Detail("CPU time of one verification in C", "µs") with { IsContext = true };
    private static readonly Figure _jobTotal = BrokerFigures.Detail("CPU time of an unsigned job on 5 nodes", "µs");
    private static readonly Figure _signedJobTotal = BrokerFigures.Detail("CPU time of a signed job on 5 nodes", "µs");
    private static readonly Figure _jobRatio =
        BrokerFigures.Ratio("CPU time of a signed job, 5 nodes / an unsigned one's");

    private static readonly Figure _eventRatio =
        BrokerFigures.Ratio("CPU time that a signature adds to an event on a node / one verification");

    private readonly bool _isQueue;
    private readonly BurstFigures _unsigned;
    private readonly BurstFigures _keyFile;
    private readonly BurstFigures _sshAgent;
    private readonly BurstFigures _library;

    public SignedSpeed(bool isQueue)
    {
        _isQueue = isQueue;
        _unsigned = BurstFigures.OfAgents($"handled {Subject}, unsigned");
        _keyFile = BurstFigures.OfAgents($"handled {Subject}, signed with a key file");
        _sshAgent = BurstFigures.OfAgents($"handled {Subject}, signed by ssh-agent");
        _library = BurstFigures.OfAgents($"handled {Subject}, signed in C#");
    }

    public override string Name => $"broker-speed-signed-{Subject}";

    public override bool NeedsNative => true;

    public override IReadOnlyList<Figure> Figures =>
        [.. _unsigned.All, .. _keyFile.All, .. _sshAgent.All, .. _library.All, .. Costs];

    private Figure[] Costs => _isQueue ? [_jobRatio, _jobTotal, _signedJobTotal] : [_eventRatio, _floor];

    private string Subject => _isQueue ? "jobs" : "events";

    public override void Run(Binary binary, Round round)
    {
        using SigningKeys keys = new(binary);
        Burst unsigned = Take(_unsigned, signer: "", (node, lines) => Pipe(node, lines, keys));
        Burst signed = Take(_keyFile, SigningKeys.FileSigner, (node, lines) => Pipe(node, lines, keys, $"-sign={keys.KeyFile}"));
        AddCosts(round, unsigned, signed);
        _ = Take(_sshAgent, SigningKeys.AgentSigner, (node, lines) => Pipe(node, lines, keys, "-sign=ssh-agent"));
        _ = Take(_library, SigningKeys.FileSigner, (node, lines) => SendAsync(node, lines, keys).GetAwaiter().GetResult());

        Burst Take(BurstFigures figures, string signer, Action<Node, string> send)
        {
            using HandledBursts bursts = new(binary, _isQueue, signer.Length == 0 ? [] : [$"-config-file={keys.Settings}"]);
            Burst burst = bursts.Sustained(signer, send);
            _ = figures.Add(round, burst);
            return burst;
        }
    }

    private static void Pipe(Node node, string lines, SigningKeys keys, params string[] flags) => LimitedNetwork.Run(
    [
        "env", $"SSH_AUTH_SOCK={keys.AgentSocket}",
        .. ShellEvents.CommandFor(lines, node, HandledBursts.EventName, flags),
    ]);

    private static double MeasureVerification()
    {
        string program = Path.Combine(Node.OutputFolder, "verify");
        _ = LimitedNetwork.Run("gcc", "-O2", "-o", program, Path.Combine(AppContext.BaseDirectory, "Signed", "verify.c"), "-lsodium");
        return double.Parse(LimitedNetwork.Run(program).Output, CultureInfo.InvariantCulture);
    }

    private void AddCosts(Round round, Burst unsigned, Burst signed)
    {
        if (_isQueue)
        {
            round.Add(_jobTotal, unsigned.Costs.Sum());
            round.Add(_signedJobTotal, signed.Costs.Sum());
            round.Add(_jobRatio, signed.Costs.Sum() / unsigned.Costs.Sum());
            return;
        }

        double floor = MeasureVerification();
        round.Add(_floor, floor);
        round.Add(_eventRatio, (signed.Costs.Skip(1).Average() - unsigned.Costs.Skip(1).Average()) / floor);
    }

    private async Task SendAsync(Node node, string lines, SigningKeys keys)
    {
        await using ISerfCluster client = await SerfCluster.ConnectAsync(new() { Address = node.Rpc, SigningKeyFile = keys.KeyFile });
        Queue<Task> open = new();
        foreach (string line in await File.ReadAllLinesAsync(lines))
        {
            if (open.Count == EventSender.WindowCount)
            {
                await open.Dequeue();
            }

            open.Enqueue(_isQueue
                ? client.SendJobAsync(HandledBursts.EventName, line).AsTask()
                : client.PublishAsync(HandledBursts.EventName, line).AsTask());
        }

        await Task.WhenAll(open);
    }
}
