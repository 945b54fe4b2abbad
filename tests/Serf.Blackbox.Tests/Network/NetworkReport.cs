using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Blackbox.Endurance;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Network;

/// <summary>
/// Eight hosts meet one network fault after another. Each host runs this program and HashiCorp Serf, with the profiles
/// lan and wan, so that four clusters meet the same fault at the same moment.
/// </summary>
public sealed class NetworkReport : IDisposable
{
    // Two regular state exchanges of the wan profile.
    private const double RecoveryMax = 120;

    private static readonly int _seed = (int)ReportSettings.Number("SERF_SEED", 1);
    private static readonly double _minutes = ReportSettings.Number("SERF_MINUTES", 0);

    private readonly List<NetworkCluster> _clusters = [];
    private readonly List<Outage> _outages = [];
    private readonly List<(NetworkCluster, NetworkAgent, double)> _splits = [];
    private NetworkTopology? _network;
    private NetworkMonitor? _monitor;

    private static string Folder => Path.ChangeExtension(ReportSettings.Report, null);

    [Fact]
    public void No_agent_exits_no_reachable_member_fails_and_no_event_is_lost()
    {
        Require.Target("network");
        Assert.True(
            Environment.GetEnvironmentVariable("SERF_COMPARE_ISOLATED") == "1",
            "This test needs namespaces of its own: make network");
        NetworkFault[] faults = Faults();
        _network = new NetworkTopology();
        foreach ((bool isOurs, bool isWan) in new[] { (true, false), (false, false), (true, true), (false, true) })
        {
            _clusters.Add(new NetworkCluster(_network, Folder, isOurs, isWan));
        }

        _monitor = new NetworkMonitor([.. _clusters.SelectMany(cluster => cluster.Agents)]);
        _clusters.ForEach(cluster => cluster.Join());
        _clusters[..2].ForEach(cluster => cluster.StartEvents(_seed));
        Pass(2);
        foreach ((NetworkFault fault, int host, double seconds, double pause) in _minutes > 0 ? AtRandom(faults) : InTurn(faults))
        {
            Inject(_network, fault, fault.Host ?? host, seconds);
            Pass(pause);
        }

        _clusters.ForEach(cluster => cluster.EndEvents());
        Await(() => !_clusters[0].Undelivered.Any());
        AwaitWhole();
        File.WriteAllLines(Path.Combine(Folder, "events"), _clusters[0].Timeline);
        NetworkAccount account = new(_clusters, _outages, _splits, _monitor);
        File.WriteAllLines(ReportSettings.Report, account.Text(_seed));
        Assert.True(account.FindingCount == 0, $"{account.FindingCount} findings: {ReportSettings.Report}");
    }

    public void Dispose()
    {
        _monitor?.Dispose();
        _clusters.ForEach(cluster => cluster.Dispose());
        _network?.Dispose();
    }

    private static NetworkFault[] Faults()
    {
        string? names = Environment.GetEnvironmentVariable("SERF_FAULTS");
        return string.IsNullOrEmpty(names)
            ? [.. NetworkFault.All]
            : [.. names.Split(',').Select(name => NetworkFault.All.SingleOrDefault(fault => fault.Name == name)
                ?? throw new ArgumentException(
                    $"Unknown fault {name}. Known faults: {string.Join(',', NetworkFault.All.Select(fault => fault.Name))}"))];
    }

    /// <summary>The hosts take turns, so that what one fault allows does not hide a false alarm of the next one.</summary>
    private static IEnumerable<(NetworkFault, int, double, double)> InTurn(NetworkFault[] faults) =>
        faults.Select((fault, index) => (fault, index % NetworkTopology.Routed, fault.Seconds, 1.5));

    /// <summary>Each round has all kinds in a random order. A fault is shorter than a suspicion, about as long, or longer.
    /// </summary>
    private static IEnumerable<(NetworkFault, int, double, double)> AtRandom(NetworkFault[] faults)
    {
        Random chance = new(_seed);
        (double Least, double Most)[] lengths = [(0.2, 1.2), (2, 8), (2, 8), (10, 45)];
        for (int index = 0; EnduranceClock.Now < _minutes * 60; index = (index + 1) % faults.Length)
        {
            if (index == 0)
            {
                chance.Shuffle(faults);
            }

            (double least, double most) = lengths[chance.Next(lengths.Length)];
            double seconds = least + ((most - least) * chance.NextDouble());
            yield return (faults[index], chance.Next(NetworkTopology.Routed), seconds, 2 + (10 * chance.NextDouble()));
        }
    }

    private void Inject(NetworkTopology network, NetworkFault fault, int host, double seconds)
    {
        double start = EnduranceClock.Now;
        fault.Begin(network, host);

        // Only this program gets the burst, and only while the host can still count as alive.
        double burstSeconds = fault.HasBurst ? Math.Min(seconds, 6) : 0;
        EnduranceSender[] burst = fault.HasBurst ? _clusters[0].StartBurst((host + 1) % NetworkTopology.Routed) : [];
        Pass(burstSeconds);
        Array.ForEach(burst, sender => sender.End());
        Pass(seconds - burstSeconds);
        fault.End(network, host);
        double end = EnduranceClock.Now;
        AwaitWhole();
        _outages.Add(new Outage(fault, host, start, end, EnduranceClock.Now));
        File.AppendAllText(
            Path.Combine(Folder, "progress"),
            $"{_outages[^1]}, whole after {EnduranceClock.Text(EnduranceClock.Now - end)}\n");
    }

    private void AwaitWhole()
    {
        if (!Await(() => _clusters.All(cluster => cluster.IsWhole)))
        {
            _splits.AddRange(
                from cluster in _clusters
                from agent in cluster.Agents.Where(agent => agent.Alive() != NetworkTopology.Count).Take(1)
                select (cluster, agent, EnduranceClock.Now));
        }
    }

    /// <summary>Faults and the pauses between them last for a given time.</summary>
    private static void Pass(double seconds) => Thread.Sleep(TimeSpan.FromSeconds(seconds));

    /// <returns>Whether the condition became true in time.</returns>
    private bool Await(Func<bool> isDone)
    {
        for (double end = EnduranceClock.Now + RecoveryMax; EnduranceClock.Now < end; Pass(0.25))
        {
            _clusters.ForEach(cluster => cluster.Restart());
            if (isDone())
            {
                return true;
            }
        }

        return false;
    }
}
