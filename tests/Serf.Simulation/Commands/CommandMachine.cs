using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Simulation.Handlers;
using Serf.Simulation.Jobs;

namespace Serf.Simulation.Commands;

/// <summary>The disks and the configuration of one node, and what it has done, through all lives of its agent.</summary>
internal sealed class CommandMachine(SimWorld world, int slot)
{
    private readonly Dictionary<EventId, RunRecord> _records = [];

    public int Slot => slot;

    public NodeAddress Address => NodeAddress.FromIPv4(0x0A000001 + (uint)slot, 7946);

    public JobDisk Store { get; } = new(world.Random);

    public SimCheckpoints Checkpoints { get; } = new(static () => null, static () => false);

    /// <summary>What has reached the disk of the file of <see cref="UsedSignatures"/>.</summary>
    public byte[] Signatures { get; set; } = [];

    public bool IsSignatureFileFull { get; set; }

    /// <summary>Milliseconds that its clock is ahead.</summary>
    public long Skew { get; set; }

    /// <summary>It has <c>run_signers</c>.</summary>
    public bool AllowsCommands { get; set; } = true;

    /// <summary>Its release knows neither commands nor live output.</summary>
    public bool IsOld { get; set; }

    /// <summary>It had the new release before. Members ask it for output until they learn of the change.</summary>
    public bool IsRolledBack { get; set; }

    /// <summary>It responds to requests for output with nonsense.</summary>
    public bool IsFaulty { get; set; }

    /// <summary>The bytes that it keeps of one output.</summary>
    public int RingSize { get; set; } = 16 << 20;

    /// <summary>Null while the node is down.</summary>
    public CommandAgent? Agent { get; set; }

    /// <summary>The numbers of the commands that have started here.</summary>
    public HashSet<int> Started { get; } = [];

    public IEnumerable<RunRecord> Records => _records.Values;

    public RunRecord RecordOf(EventId id) => _records.TryGetValue(id, out RunRecord? known) ? known : _records[id] = new();

    public override string ToString() => SimHost.NameOf(slot).ToString();
}

/// <summary>What one node has done for one event.</summary>
internal sealed class RunRecord
{
    /// <summary>Null until the node has received it.</summary>
    public UserEvent? Event { get; set; }

    /// <summary>The agent that has received it last.</summary>
    public CommandAgent? Receiver { get; set; }

    public List<HandlerResult> Results { get; } = [];

    /// <summary>For each result, the length of <see cref="Printed"/> at its end.</summary>
    public List<int> Ends { get; } = [];

    /// <summary>All that its runs have printed, whether the node still has it or not.</summary>
    public List<byte> Printed { get; } = [];

    /// <summary>The places in <see cref="Printed"/> at which the node has begun an output. The last one is its offset 0.</summary>
    public List<int> Starts { get; } = [];

    /// <summary>The bytes of that output that the node has counted; null if it has lost the output.</summary>
    public int? Size { get; set; }

    public ulong Series { get; set; }

    public int SeriesStart { get; set; }
}
