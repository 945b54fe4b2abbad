using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Cluster.Queries;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Signing;
using Serf.Cluster.Snapshot;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Swim;
using Serf.Wire.Codec;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Fixtures;

/// <summary>Several Serf nodes in one virtual network.</summary>
internal sealed class ClusterWorld(ulong seed)
{
    /// <summary>
    /// The agent's settings, with member and user events passed on at once, and recent ones given to new nodes.
    /// </summary>
    public static readonly SerfOptions Plain = new()
    {
        CoalescePeriod = TimeSpan.Zero,
        UserCoalescePeriod = TimeSpan.Zero,
        ReplaysOnJoin = true,
    };

    /// <summary>
    /// All nodes receive gossip only in ticks, so that a test may take messages from the queues in their place.
    /// </summary>
    public static readonly SwimOptions ByTicks = SwimOptions.Lan with { EagerGossip = false };

    private int _lastNumber;

    public SwimWorld Net { get; } = new(seed);

    public List<SerfHost> Hosts { get; } = [];

    public Instant Now => Net.Now;

    /// <summary>Nodes <c>n0</c> and on, joined and settled.</summary>
    public static ClusterWorld Joined(int count, ulong seed, SerfOptions? options = null, SwimOptions? swim = null)
    {
        ClusterWorld world = new(seed);
        for (int number = 0; number < count; number++)
        {
            SerfHost host = world.Add($"n{number}", options, swim);
            if (number > 0)
            {
                host.Join(world.Hosts.SkipLast(1));
            }

            world.Run(0.05);
        }

        world.Run(10);
        foreach (SerfHost host in world.Hosts)
        {
            Assert.Equal(count, host.Serf.Members().Count);
            host.Forget();
        }

        return world;
    }

    public SerfHost Add(
        string name,
        SerfOptions? options = null,
        SwimOptions? swim = null,
        NodeAddress address = default,
        SnapshotLog? snapshot = null,
        MemoryDirectory? store = null,
        Action<SerfNode>? prepare = null)
    {
        int number = ++_lastNumber;
        SerfHost host = new(
            Net,
            name,
            address.IsNone ? NodeAddress.FromIPv4(0x0A000000 + (uint)number, 7946) : address,
            options ?? Plain,
            swim ?? SwimOptions.Lan,
            (seed * 1000) + (ulong)number,
            snapshot,
            store);
        Hosts.Add(host);
        Net.Attach(host);
        prepare?.Invoke(host.Serf);
        host.Serf.Start(Now);
        return host;
    }

    public void Run(double seconds) => Net.Run(TimeSpan.FromSeconds(seconds));

    /// <summary>The end of a process, nothing said.</summary>
    public void Kill(SerfHost host)
    {
        host.Stopped = true;
        Hosts.Remove(host);
    }
}

/// <summary>One node of the world, which records everything that is reported to it.</summary>
internal sealed class SerfHost : WorldHost, IOnceHost, IStoreRunner
{
    private long _lastCall;

    public SerfHost(
        SwimWorld world,
        string name,
        NodeAddress address,
        SerfOptions options,
        SwimOptions swim,
        ulong seed,
        SnapshotLog? snapshot = null,
        MemoryDirectory? store = null)
        : base(world, address)
    {
        Entropy = new CountingEntropy(seed);
        Store = store is null
            ? null
            : StoreLoader.Open(store, store.Limits with { Node = ByteString.FromText(name) }, new ListLog(Lines));
        Serf = new SerfNode(
            options,
            swim with { Name = ByteString.FromText(name), AdvertiseAddress = address },
            this,
            this,
            seed,
            snapshot,
            Store is null ? null : (Store, this));
    }

    public SerfNode Serf { get; }

    public EventStore? Store { get; }

    /// <summary>Change it only while the store has no work.</summary>
    public TimeSpan DiskTime { get; set; } = TimeSpan.FromMicroseconds(50);

    /// <summary>How far the wall clock is ahead.</summary>
    public TimeSpan Skew { get; set; }

    public long WallTime => 1_800_000_000_000 + ((World.Now + Skew).Nanoseconds / 1_000_000);

    /// <summary>
    /// The disk takes a moment, and so does the way back. Nothing is done after the end of the process.
    /// </summary>
    public void Run(StoreWork work) => World.Schedule(DiskTime, () =>
    {
        if (!Stopped && work(Store!, WallTime) is { } reply)
        {
            World.Schedule(DiskTime, () =>
            {
                if (!Stopped)
                {
                    reply(World.Now);
                }
            });
        }
    });

    public IEntropy Entropy { get; }

    public IHandlerResultStore? Runs { get; set; }

    public IOutputStore? Outputs { get; set; }

    public SignatureGate? Gate { get; set; }

    public override SwimNode Node => Serf.Swim;

    public override Instant NextDeadline => Serf.NextDeadline;

    public List<SerfEvent> Delivered { get; } = [];

    public Dictionary<long, (string? Error, int Count, Instant At)> Completed { get; } = [];

    /// <summary>Member events as <c>member-join n1</c>, user events as <c>user NAME</c>.</summary>
    public IEnumerable<string> Events => Delivered.SelectMany(serfEvent => serfEvent switch
    {
        MemberEvent member => member.Members.Select(one => $"{member} {one.Name}"),
        UserEvent user => [$"user {user.Name}"],
        _ => [serfEvent.ToString()],
    });

    public override void Advance(Instant now)
    {
        Serf.Advance(now);
        Assert.True(Serf.NextDeadline > now, "work is left after an advance");
    }

    public void Deliver(SerfEvent serfEvent) => Delivered.Add(serfEvent);

    public List<string> Audited { get; } = [];

    public void Audit(HistoryEntry entry) => Audited.Add($"{entry.Kind} {entry.Name}: {entry.Detail}");

    public List<string> SavedKeys { get; } = [];

    public Action WhenKeysSaved { get; set; } = () => { };

    /// <summary>Why the keys cannot be stored.</summary>
    public string? KeyringFault { get; set; }

    public bool HasKeyringFile { get; set; } = true;

    /// <summary>If set, the disk is slow: each write of the keys ends when the test calls its entry.</summary>
    public List<Action<string?, Instant>>? KeyringWrites { get; set; }

    public void SaveKeyring(Keyring keyring, Action<string?, Instant> onSaved, Instant now)
    {
        SavedKeys.Add(string.Join(
            ' ', Enumerable.Range(0, keyring.Count).Select(index => Convert.ToHexString(keyring.KeyAt(index))[..2])));
        WhenKeysSaved();
        if (KeyringWrites is null)
        {
            onSaved(KeyringFault, now);
        }
        else
        {
            KeyringWrites.Add(onSaved);
        }
    }

    public int NameLostCount { get; private set; }

    public void NameLost() => NameLostCount++;

    /// <summary>Runs when a call has completed, as for a client that waited.</summary>
    public Action WhenCompleted { get; set; } = () => { };

    /// <summary>Notes the end of the next call in <see cref="Completed"/>, under the call's number.</summary>
    private CallCompleted NewCall()
    {
        long call = ++_lastCall;
        return (error, count, _) =>
        {
            Completed.Add(call, (error, count, World.Now));
            WhenCompleted();
        };
    }

    /// <summary>The configured join addresses, as they are resolved when the node asks.</summary>
    public IReadOnlyList<JoinTarget> Seeds { get; set; } = [];

    public int SeedsWantedCount { get; private set; }

    public void SeedsWanted()
    {
        SeedsWantedCount++;
        World.Schedule(TimeSpan.FromMilliseconds(20), () => Serf.JoinSeeds(Seeds, World.Now));
    }

    public Instant Now => World.Now;

    public void Forget()
    {
        Delivered.Clear();
        Lines.Clear();
    }

    public MemberStatus? StatusOf(string name) =>
        Serf.Members().FirstOrDefault(member => member.Name.ToString() == name)?.Status;

    public string Stat(string key) => Serf.Stats().Single(entry => entry.Key == key).Value;

    public int CountOf(string serfEvent) => Events.Count(line => line == serfEvent);

    public long Join(IEnumerable<SerfHost> targets, bool ignoreOld = false) =>
        Join(ignoreOld, [.. targets.Select(target => Target(target.Address))]);

    public long Join(bool ignoreOld, params JoinTarget[] targets)
    {
        Serf.BeginJoin(targets, ignoreOld, NewCall(), World.Now);
        return _lastCall;
    }

    public static JoinTarget Target(NodeAddress address) => new(address.ToString(), address, null);

    public long Leave()
    {
        Serf.BeginLeave(NewCall(), World.Now);
        return _lastCall;
    }

    public long ForceLeave(string name, bool prune = false)
    {
        Serf.BeginForceLeave(Encoding.UTF8.GetBytes(name), prune, NewCall(), World.Now);
        return _lastCall;
    }

    public long SetTags(params (string Key, string Value)[] tags)
    {
        Serf.BeginSetTags(TagsOf(tags), NewCall(), World.Now);
        return _lastCall;
    }

    public long OperateKeys(KeyOperation operation, byte[] key, KeyReport report)
    {
        Serf.BeginKeyOperation(operation, key, report, NewCall(), World.Now);
        return _lastCall;
    }

    public static Tags TagsOf(params (string Key, string Value)[] tags) =>
        Tags.From(tags.Select(tag => new KeyValuePair<ByteString, ByteString>(
            ByteString.FromText(tag.Key), ByteString.FromText(tag.Value))));

    /// <summary>Sends an event from a node without an event store.</summary>
    public string? SendEvent(string name, byte[]? payload = null, bool coalesce = false)
    {
        string? error = "no result";
        Serf.SendUserEvent(
            Encoding.UTF8.GetBytes(name), payload, coalesce, 0, (_, refusal) => error = refusal?.Text, World.Now);
        return error;
    }

    /// <summary>Sends an event whose result comes later.</summary>
    public long BeginEvent(string name, string payload)
    {
        CallCompleted ended = NewCall();
        Serf.SendUserEvent(
            Encoding.UTF8.GetBytes(name),
            Encoding.UTF8.GetBytes(payload),
            coalesce: false,
            lifetime: 0,
            (_, refusal) => ended(refusal?.Text, 0, World.Now),
            World.Now);
        return _lastCall;
    }

    public string? BeginQuery(QueryParameters parameters, IQuerySink sink) =>
        Serf.BeginQuery(parameters, sink, World.Now)?.Text;

    /// <summary>A message as it comes out of the gossip layer.</summary>
    public void Hear(ReadOnlySpan<byte> message)
    {
        ((ISwimObserver)Serf).UserMessage(message, World.Now);
        ((ISwimObserver)Serf).UserMessagesEnded(World.Now);
    }

    public void HearLeave(string name, ulong time, bool prune = false)
    {
        LeaveIntent intent = new() { LamportTime = time, Node = Encoding.UTF8.GetBytes(name), Prune = prune };
        byte[] message = new byte[WireCodec.SizeOf(intent)];
        WireCodec.Write(intent, message);
        Hear(message);
    }

    public void HearJoin(string name, ulong time)
    {
        JoinIntent intent = new() { LamportTime = time, Node = Encoding.UTF8.GetBytes(name) };
        byte[] message = new byte[WireCodec.SizeOf(intent)];
        WireCodec.Write(intent, message);
        Hear(message);
    }

    public void HearEvent(string name, ulong time, byte[]? payload = null, byte[]? origin = null)
    {
        UserEventMessage serfEvent = new()
        {
            LamportTime = time,
            Name = Encoding.UTF8.GetBytes(name),
            Payload = payload,
            Origin = origin,
        };
        byte[] message = new byte[WireCodec.SizeOf(serfEvent)];
        WireCodec.Write(serfEvent, message);
        Hear(message);
    }
}
