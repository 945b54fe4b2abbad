using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Once;
using Serf.Primitives;

namespace Serf.Simulation.Once;

internal enum OnceMachineKind
{
    Voter,
    WithoutStore,

    /// <summary>It does not know <c>serf once</c>.</summary>
    EarlierRelease,

    /// <summary>It votes, but knows no agreed set of voters.</summary>
    LegacyVoter,
}

/// <summary>A machine with a disk and a clock. They outlast its processes.</summary>
internal sealed class OnceMachine(OnceCluster cluster, int slot, OnceMachineKind kind)
{
    /// <summary>Takes effect at the next start.</summary>
    public OnceMachineKind Kind { get; set; } = kind;

    public bool HasStore => Kind is OnceMachineKind.Voter or OnceMachineKind.LegacyVoter;

    public VoterSet? Set => Agent?.Votes?.Set;

    public int Slot => slot;

    public string Name => SimHost.NameOf(slot).ToString();

    public NodeAddress Address => NodeAddress.FromIPv4(0x0A000001 + (uint)slot, 7946);

    /// <summary>The file of votes, as a power failure would leave it.</summary>
    public byte[] File { get; set; } = [];

    /// <summary>Why each write fails; null if none does.</summary>
    public string? DiskFault { get; set; }

    /// <summary>The disk reports a write as synced a second before it is.</summary>
    public bool DiskLies { get; set; }

    public double DiskSecondsMax { get; set; } = 0.005;

    public double ClockOffsetSeconds { get; set; }

    /// <summary>Without an agent, the machine refuses packets and connections instead of being silent.</summary>
    public bool RefusesWhenDown { get; set; }

    /// <summary>After this time the node reaps a failed member.</summary>
    public TimeSpan ReapTime { get; set; } = new SerfOptions().ReconnectTimeout;

    /// <summary>Null while the node is down.</summary>
    public OnceAgent? Agent { get; private set; }

    public void Start()
    {
        if (Agent is null)
        {
            Agent = new OnceAgent(cluster, this);
            cluster.World.Put(Agent.Host);
            Agent.Host.Start();
        }
    }

    /// <summary>Tries one time.</summary>
    public void Join(IEnumerable<OnceMachine> others)
    {
        JoinTarget[] targets =
            [.. others.Where(other => other != this).Select(other => new JoinTarget(other.Name, other.Address, null))];
        Agent?.Enter(node => node.BeginJoin(targets, ignoreOld: true, (_, _, _) => { }, cluster.World.Now));
    }

    /// <summary>The power fails.</summary>
    public void Kill()
    {
        if (Agent is not null)
        {
            Agent.TearWrite();
            cluster.World.Remove(Agent.Host, isSilent: !RefusesWhenDown);
            Agent = null;
        }
    }

    public void Leave()
    {
        SimHost? host = Agent?.Host;
        host?.Leave(() =>
        {
            if (!host.IsStopped)
            {
                Kill();
            }
        });
    }

    public static OnceParameters OrderOf(string key, int of = 0) =>
        new(ByteString.FromText(key), of, TimeSpan.FromHours(1), TimeSpan.FromSeconds(15))
        {
            ReportsRun = true,
            NameSize = Math.Max(key.IndexOf('@', StringComparison.Ordinal), 0),
        };

    /// <returns>A list that gets the error or null, when the reset has ended.</returns>
    public List<string?> ResetVoters()
    {
        List<string?> errors = [];
        Agent?.Enter(node => node.BeginVoterReset((error, _) => errors.Add(error), cluster.World.Now));
        return errors;
    }

    public void Report(string key, OnceResult won, OnceRunState news) =>
        Agent?.Enter(node => node.ReportOnceRun(OrderOf(key), won.Ticket!.Value, news, "", () => true, cluster.World.Now));

    /// <returns>A list that gets the result, unless the process ends or refuses the call.</returns>
    public List<OnceResult> Call(string key, int of = 0, Action<OnceResult>? ended = null, Func<bool>? waits = null)
    {
        List<OnceResult> results = [];
        OnceParameters order = OrderOf(key, of);
        Agent?.Enter(node => node.BeginOnce(order, new OnceClient(waits ?? (() => true), End), cluster.World.Now));
        return results;

        void End(OnceResult result)
        {
            results.Add(result);
            ended?.Invoke(result);
        }
    }
}
