using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Serf.Simulation.Handlers;
using Serf.Simulation.Jobs;

namespace Serf.Simulation.Files;

/// <summary>The disks and the configuration of one node, and what it has done, through all lives of its agent.</summary>
internal sealed class FileMachine(SimWorld world, int slot)
{
    public int Slot => slot;

    public NodeAddress Address => NodeAddress.FromIPv4(0x0A000001 + (uint)slot, 7946);

    public JobDisk Store { get; } = new(world.Random);

    public FileDisk Disk { get; } = new(world.Random);

    public SimCheckpoints Checkpoints { get; } = new(static () => null, static () => false);

    /// <summary>The number of its handlers for deploys.</summary>
    public int HandlerCount { get; set; } = 1;

    public bool TakesJobs { get; set; }

    public int ProcessCountMax { get; set; } = 4;

    /// <summary>Its only handler damages the files, and often fails.</summary>
    public bool AltersFiles { get; set; }

    public long StoreSize { get; set; } = 1 << 30;

    /// <summary>The agent dies in the middle of the disk's step that takes this to 0.</summary>
    public int StepsLeft { get; set; } = int.MaxValue;

    /// <summary>Null while the node is down.</summary>
    public FileAgent? Agent { get; set; }

    public bool IsRetired { get; set; }

    public Instant DiskFullUntil { get; set; } = Instant.LongAgo;

    public HashSet<ByteString> Uploaded { get; } = new(ByteString.Comparer);

    /// <summary>When each directory was last written.</summary>
    public Dictionary<ByteString, Instant> WrittenAt { get; } = new(ByteString.Comparer);

    /// <summary>When the files of each directory were last completed.</summary>
    public Dictionary<ByteString, Instant> SealedAt { get; } = new(ByteString.Comparer);

    /// <summary>The events that each handler has received, and not finished.</summary>
    public SortedSet<(int Send, string Command)> Owed { get; } = [];

    /// <summary>The claims that have ended, for each event and handler.</summary>
    public Dictionary<(int Send, string Command), int> ClaimCounts { get; } = [];

    /// <summary>The events for which a handler has succeeded, in that order.</summary>
    public List<int> Succeeded { get; } = [];

    public List<HandlerRule> Rules()
    {
        List<HandlerRule> rules = [.. HandlerRule.Parse("user:ping=ping")];
        for (int index = 0; index < HandlerCount; index++)
        {
            rules.AddRange(HandlerRule.Parse($"user:{FileSend.Deploy}=deploy{index}"));
        }

        rules.AddRange(TakesJobs ? HandlerRule.Parse($"one:{FileSend.Job}=encode") : []);
        return rules;
    }

    public override string ToString() => SimHost.NameOf(slot).ToString();
}
