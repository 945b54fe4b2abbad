using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Cluster.Store;
using Serf.Primitives;
using Serf.Simulation.Handlers;
using Serf.Simulation.Nodes;
using Serf.Simulation.Order;
using Serf.Simulation.Stores;
using Serf.Wire.Messages;

namespace Serf.Simulation.Agents;

/// <summary>
/// The settings, disks and processes of one node, through all lives of its agent. The defaults are those that
/// <c>serf init -signer</c> writes. A changed setting takes effect at the next start.
/// </summary>
internal sealed class Machine
{
    public const string MembersFile = "members";

    public Machine(SimCluster cluster, int slot)
    {
        (Cluster, Slot, Place) = (cluster, slot, (ulong)slot + 1);
        Store = new StoreDisk(cluster.Random);
        Snapshot = cluster.World.Options.HasSnapshots ? new SimDisk(cluster.World) : null;
        Files = new FileDisk(cluster.Random);
        Votes = new VoteDisk(cluster);
        Outputs = new SimOutputs(this);
        Processes = new SimProcesses(cluster.World);
    }

    public SimCluster Cluster { get; }

    public int Slot { get; }

    public string Name { get => field ?? SimHost.NameOf(Slot).ToString(); set; }

    public NodeAddress Address
    {
        get => field.IsNone ? NodeAddress.FromIPv4(0x0A000001 + (uint)Slot, 7946) : field;
        set;
    }

    /// <inheritdoc cref="SerfOptions.AnnouncedRelease"/>
    public ProgramRelease AnnouncedRelease { get; set; } = ProgramRelease.Current;

    public NodeLifetime Lifetime { get; set; } = NodeLifetime.Lasting;

    public Tags Tags { get; set; } = Tags.Empty;

    /// <summary>The setting <c>event_handlers</c>.</summary>
    public List<string> Handlers { get; } = [];

    /// <summary>The names in <c>signers</c>.</summary>
    public List<string> SignedNames { get; } = [];

    /// <summary>The further names in <c>signers</c>, which are open.</summary>
    public List<string> OpenNames { get; } = [];

    /// <summary>Its <c>signers</c> have the users' key, and not only that of somebody who signs nothing.</summary>
    public bool ListsSigner { get; set; } = true;

    /// <inheritdoc cref="Limits.UsedSignatureCountMax"/>
    public int SignatureCountMax { get; set; } = Limits.UsedSignatureCountMax;

    /// <summary>It has <c>run_signers</c>.</summary>
    public bool AllowsCommands { get; set; } = true;

    /// <summary>Its <c>run_signers</c> have the users' key, and not only that of somebody who signs nothing.</summary>
    public bool ListsRunSigner { get; set; } = true;

    public HandlerRetryPolicy Retries { get; set; } = new(2, KeepsOrder: true, TimeSpan.Zero);

    /// <summary>Its <see cref="Handlers"/> are in <c>event_workers</c>. Only for <c>one:</c> handlers.</summary>
    public bool HasPersistentHandlers { get; set; }

    /// <summary>The setting <c>handler_concurrency</c>; null for none.</summary>
    public int? Concurrency { get; set; }

    public int ProcessCountMax => Concurrency ?? Limits.HandlerCountMax;

    /// <summary>Null unless these run in place of the workloads' programs, and for member events too.</summary>
    public OrderedScripts? Scripts { get; set; }

    /// <summary>The setting <c>user_event_size_limit</c>; null for its default.</summary>
    public int? EventSizeMax { get; set; }

    public long FileStoreSize { get; set; } = 1 << 30;

    /// <summary>The setting <c>event_store_size</c>.</summary>
    public long StoreSize { get; set; } = StoreOptions.SizeDefault;

    /// <summary>The setting <c>event_store_age</c>.</summary>
    public TimeSpan StoreAge { get; set; } = TimeSpan.FromDays(7);

    /// <summary>After this time the node reaps a failed member.</summary>
    public TimeSpan ReapTime { get; set; } = new SerfOptions().ReconnectTimeout;

    /// <inheritdoc cref="SerfOptions.MissesServers"/>
    /// <remarks>As in the agent, a time of its own turns that off, unless this is set too.</remarks>
    public bool? MissesServers { get; set; }

    /// <summary>If set, it replaces the times for which the node remembers left and reaped members.</summary>
    public TimeSpan? MemoryTime { get; set; }

    /// <summary>Milliseconds that its clock is ahead.</summary>
    public long Skew { get; set; }

    /// <summary>Further milliseconds that its clock is ahead until it is corrected.</summary>
    public long ClockError { get; set; }

    /// <summary>After a power failure it refuses packets and connections instead of being silent.</summary>
    public bool RefusesWhenDown { get; set; }

    /// <summary>Null without an event store.</summary>
    public StoreDisk? Store { get; set; }

    /// <summary>The agent has no options for its <see cref="Store"/>. Otherwise it is one from <c>serf init</c>.</summary>
    public bool HasDefaultStore { get; set; }

    public SimDisk? Snapshot { get; private set; }

    public FileDisk Files { get; }

    public VoteDisk Votes { get; }

    public SimOutputs Outputs { get; }

    public SimCheckpoints Checkpoints { get; private set; } = NoCheckpoints();

    /// <summary>The files of members, kept events, rollouts and used signatures.</summary>
    public MemoryDirectory StateFiles { get; } = new();

    public bool IsSignatureFileFull { get; set; }

    /// <summary>The file of <see cref="PersistedMembers"/>.</summary>
    public byte[]? Members => StateFiles.Files.GetValueOrDefault(MembersFile);

    /// <summary>How often its event store was deleted.</summary>
    public int WipeCount { get; private set; }

    /// <summary>The fingerprint of where its data is; 0 for unknown. A copy of a whole disk may keep it.</summary>
    public ulong Place { get; set; }

    /// <summary>The commands that have a file <c>commands/ID.process</c>.</summary>
    public List<SimRun> RecordedCommands { get; } = [];

    /// <summary>How long it takes to copy the files of a run; null to draw that.</summary>
    public double? CopySeconds { get; set; }

    /// <summary>The end of the last time in which a disk was full.</summary>
    public Instant DiskFullUntil { get; private set; } = Instant.LongAgo;

    public SimProcesses Processes { get; }

    /// <summary>All processes that have ever started here, in that order.</summary>
    public List<SimRun> Runs { get; } = [];

    /// <summary>Null while the node is down.</summary>
    public SimAgent? Agent { get; set; }

    /// <summary>Null before the first start.</summary>
    public SimAgent? LastAgent { get; private set; }

    public int LifeCount { get; private set; }

    /// <summary>The reboots and power failures so far.</summary>
    public int Boot { get; private set; }

    /// <summary>During the chaos it often boots with a new host name. No client names it.</summary>
    public bool ChangesName { get; set; }

    /// <summary>All clients of rollouts through its agent sign with its clock. Otherwise half of them do.</summary>
    public bool ClientsShareClock { get; set; }

    /// <summary>It was a member when the cluster had formed.</summary>
    public bool IsFounder { get; set; }

    /// <summary>It is gone for good, with its disks, or about to go.</summary>
    public bool IsRetired { get; set; }

    /// <summary>
    /// Its agent has begun to leave at some time, or an operator has removed it from the member list.
    /// </summary>
    public bool HasLeft { get; set; }

    /// <summary>It has begun to retire, or an operator has removed it. Until then a lasting one is expected.</summary>
    public bool IsDismissed { get; set; }

    public override string ToString() => Name;

    /// <summary>The machine has this name, or has had it.</summary>
    public bool HasHad(string name) => name == Name || name.Split('-')[0] == SimHost.NameOf(Slot).ToString();

    /// <summary>The handlers that each event of this name is for, by their commands. They take no jobs.</summary>
    public List<string> HandlersOf(string name) =>
        [.. Handlers.Select(static text => text.Split('=')).Where(parts => parts[0] == $"user:{name}")
            .Select(static parts => parts[1])];

    /// <summary>Starts the agent unless it runs. It joins nobody but the peers in its snapshot.</summary>
    /// <param name="expectsPeers">It has join addresses.</param>
    public void Start(bool expectsPeers)
    {
        if (Agent is null)
        {
            LifeCount++;
            SimAgent agent = LastAgent = Agent = new SimAgent(this, expectsPeers);
            agent.Note($"starts, store={Store is not null} expects-peers={expectsPeers}");
            Cluster.World.Put(agent.Host);
            Cluster.Tell(observer => observer.OnAgentStarted(agent));
            agent.Host.Start();
        }
    }

    /// <summary>Tries one time.</summary>
    public void Join(IEnumerable<Machine> others)
    {
        List<ByteString> addresses =
            [.. others.Where(other => other != this).Select(static other => ByteString.FromText($"{other.Address}"))];
        if (addresses.Count > 0 && Agent is { } agent)
        {
            agent.Enter(_ => agent.Api.Join(static (_, _, _) => { }, addresses, replay: false));
        }
    }

    /// <summary>No file of these kinds can grow for a while, unless a disk is full already.</summary>
    public void FillDisk(DiskParts parts, double seconds)
    {
        if (DiskFullUntil < Cluster.World.Now)
        {
            Agent?.Note($"has no room for {parts} for {seconds:F3}s");
            DiskFullUntil = Cluster.World.Now + TimeSpan.FromSeconds(seconds);
            Snapshot?.Fill(parts.HasFlag(DiskParts.Snapshot) ? DiskFullUntil : default);
            SetFull(parts);
            Cluster.Tell(observer => observer.OnDiskFull(this));
            Cluster.After(seconds, () => SetFull(DiskParts.None));
        }
    }

    /// <summary>Deletes the event store, and all files that are kept in it.</summary>
    public void WipeStore()
    {
        (Store, Checkpoints) = (new StoreDisk(Cluster.Random), NoCheckpoints());
        Votes.Content = [];
        StateFiles.Files.Clear();
        WipeCount++;
    }

    /// <summary>Before the first start: takes copies of another machine's snapshot, members and votes.</summary>
    public void CopyStateOf(Machine original)
    {
        (Snapshot, Votes.Content) = (original.Snapshot?.Copy(), original.Votes.Content);
        if (original.Members is { } members)
        {
            StateFiles.Files[MembersFile] = members;
        }
    }

    /// <summary>Writes one of the <see cref="StateFiles"/>, whose disks fill up separately.</summary>
    public string? WriteState(bool isFull, Func<string?> write)
    {
        StateFiles.Fault = isFull ? StoreDisk.Full : null;
        return write();
    }

    /// <summary>All processes end, and what was not synced may be lost.</summary>
    public void LosePower()
    {
        Store?.LosePower();
        Files.LosePower();
        Checkpoints.LosePower();
        Reboot();
        RecordedCommands.RemoveAll(_ => Cluster.Random.Below(2) == 0);
    }

    /// <summary>The agent has ended. All other processes end too, and the machine gets a new boot ID.</summary>
    public void Reboot()
    {
        Processes.LosePower();
        Boot++;
    }

    private static SimCheckpoints NoCheckpoints() => new(static () => null, static () => false);

    private void SetFull(DiskParts parts)
    {
        Store?.IsFull = parts.HasFlag(DiskParts.Store);
        Votes.IsFull = parts.HasFlag(DiskParts.Store);
        Files.IsFull = parts.HasFlag(DiskParts.Files);
        IsSignatureFileFull = parts.HasFlag(DiskParts.Signatures);
    }
}
