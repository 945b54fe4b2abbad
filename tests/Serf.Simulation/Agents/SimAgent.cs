using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Cluster.Signing;
using Serf.Hosts;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Server;
using Serf.Simulation.Nodes;
using Serf.Simulation.Stores;
using Serf.Wire.Messages;

namespace Serf.Simulation.Agents;

/// <summary>
/// One life of an agent: the production <see cref="AgentHost"/> and <see cref="ClientApi"/>. Only threads, disks and
/// processes are models.
/// </summary>
internal sealed class SimAgent : IHostClock
{
    /// <summary>What an agent writes to its event store is on the disk this much later.</summary>
    public static readonly TimeSpan SyncTime = TimeSpan.FromSeconds(4);

    private readonly bool _expectsPeers;
    private Instant _frozenUntil;
    private Instant? _signalAt;
    private bool _hasClosedEvents;

    public SimAgent(Machine machine, bool expectsPeers)
    {
        (Machine, _expectsPeers, StartedAt) = (machine, expectsPeers, machine.Cluster.World.Now);
        Boot = machine.Boot;
        SignatureDisk signatures = new(this);
        UsedSignatures used = new(
            signatures.Open(), signatures, WallTime, machine.SignatureCountMax,
            runTime: () => SimStore.TimeOf(Now) - SimStore.TimeOf(StartedAt));
        Gate = new(SimSigner.Verify, used, signatures) { Signers = SimSigner.SignersOf(machine) };
        Results = new AgentResults(this);
        FileHost = machine.Store is null ? null : new SimFileHost(this);
        Host = new SimHost(
            World, machine.Slot, machine.Address, machine.Tags, World.Random.Seed(), machine.Snapshot,
            ByteString.FromText(machine.Name), agent: this);
        Handlers = new AgentHandlers(this);
        Api = new ClientApi(Wiring);
        Wiring.Open(Store?.Open());
        machine.RecordedCommands.FindAll(static run => !run.Invocation.IsCheck)
            .ForEach(run => Handlers.Interrupted(run.Event.Id, run.Handler));
        machine.RecordedCommands.Clear();
        Configure();
    }

    /// <summary>Its process is gone.</summary>
    public event Action? Ended;

    public Machine Machine { get; }

    /// <inheritdoc cref="Machine.Boot"/>
    public int Boot { get; }

    public SimHost Host { get; }

    /// <summary>Null without an event store.</summary>
    public AgentStore? Store { get; private set; }

    public VoteStore? Votes => Store?.Votes;

    public SimFileHost? FileHost { get; }

    public SignatureGate Gate { get; }

    public AgentHandlers Handlers { get; }

    public AgentHost Wiring => (AgentHost)Host.Wiring;

    /// <summary>For calls within <see cref="Enter"/>.</summary>
    public IClientAgent Api { get; }

    public HandlerLink Link => Wiring.Link;

    public AgentResults Results { get; }

    public Instant Now => World.Now;

    public long WallTime => RightTime + Machine.ClockError;

    /// <summary>What a good clock says, such as that of a signer on another machine.</summary>
    public long RightTime => SimStore.TimeOf(World.Now) + Machine.Skew;

    public Instant StartedAt { get; }

    public Instant EndedAt { get; private set; } = Instant.Never;

    /// <summary>The tags that show its versions of kept events. The simulator does not gossip them.</summary>
    public Tags KeptTags { get; set; } = Tags.Empty;

    public bool IsKilled { get; private set; }

    /// <summary>It has got its signal.</summary>
    public bool IsEnding { get; private set; }

    /// <summary>The seconds that its commands get after the signal. By default, the machine shuts down.</summary>
    public double CommandSeconds { get; set; } = 20;

    /// <summary>It serves clients.</summary>
    public bool IsAvailable => !IsEnding && Host is { IsPaused: false, IsStopped: false };

    /// <summary>Gets each packet that the node sends; null for nobody.</summary>
    public Action<byte[]>? PacketSent { get; set; }

    private SimCluster Cluster => Machine.Cluster;

    private SimWorld World => Cluster.World;

    public override string ToString() => Machine.Name;

    public void Note(string text) => World.Log?.Invoke(Host, LogLevel.Debug, $"simulation: {text}");

    public bool WasFrozenSince(Instant since) => _frozenUntil >= since;

    /// <summary>Its members with their <see cref="KeptTags"/>. One that is down shows its last ones.</summary>
    public List<MemberInfo> Members() => Host.Serf.MembersOfCluster(Now).ConvertAll(member =>
        Cluster.LastAgentOf(member.Name) is { } other
            ? member with { Tags = Tags.From([.. member.Tags.Entries, .. other.KeptTags.Entries]) }
            : member);

    /// <returns>The version of a kept name that it shows; empty for none.</returns>
    public string KeptTagOf(ByteString name) => KeptTags[ByteString.FromText($"kept.{name}").Span].ToString();

    public bool ShowsFailureOf(ByteString name) => KeptTags["kept-failed"u8].ToString().Split(',').Contains(name.ToString());

    /// <summary>A power failure now might take what was written to the event store at that time.</summary>
    public bool MayNotHaveSynced(Instant writtenAt) => Now < writtenAt + SyncTime || WasFrozenSince(writtenAt);

    /// <summary>A client calls the node.</summary>
    public void Enter(Action<SerfNode> call) => Host.Enter(() => call(Host.Serf));

    /// <summary>Another thread of the agent passes work to the node's.</summary>
    public void Post(Action<Instant> work) => Host.Post(work);

    /// <summary>Whether the agent would take an event with this target from a client.</summary>
    public bool Accepts(EventTarget target) =>
        target.Bytes.IsEmpty || target.Check(Host.Serf.MembersOfCluster(Now)) is null;

    /// <param name="ended">Gets the ID, and null or the refusal. It is not called if the agent ends first.</param>
    /// <param name="isAwaited">Null for half of all events.</param>
    /// <param name="target">The end of the name, for the agent to check; null for a client that hides it.</param>
    public void Send(
        ByteString wireName, byte[] payload, bool coalesce, Action<EventId, string?> ended, bool? isAwaited = null,
        EventTarget? target = null) =>
        Enter(_ => Publish(
            new(wireName, payload, coalesce) { IsAwaited = isAwaited ?? (coalesce && World.Random.Below(2) == 0) },
            target,
            (receipt, rejection) => Cluster.After(0, () => ended(receipt.Id, rejection?.Text))));

    /// <summary>As <see cref="Send"/>, within <see cref="Enter"/>.</summary>
    public void Publish(EventRequest request, EventTarget? target, Action<EventReceipt, EventRejection?> sent)
    {
        if (target is { Bytes.IsEmpty: false })
        {
            ByteString name = ByteString.Copy(request.Name.Span[..^target.Bytes.Length]);
            Host.Require(target.AddTo(name) == request.Name ? null : "a name does not end with its target");
            request = request with { Name = name, Target = target };
        }

        Api.Publish(request, sent);
    }

    /// <summary>Applies the machine's signers and handlers, as a reload does.</summary>
    public void Reload() => Host.Enter(() =>
    {
        Configure();
        Cluster.Tell(observer => observer.OnReloaded(this));
    });

    public void Freeze(double seconds)
    {
        Note($"is frozen for {seconds:F3}s");
        _frozenUntil = Now + TimeSpan.FromSeconds(seconds);
        Cluster.NoteCut(_frozenUntil);
        Host.Pause();
        Cluster.Tell(observer => observer.OnFrozen(this, _frozenUntil));
        Cluster.After(seconds, Host.Resume);
    }

    /// <summary>Waits for the jobs and commands and then ends, as after a signal.</summary>
    /// <param name="ended">Runs when the process is gone, unless it is killed first.</param>
    /// <param name="retires">As <c>serf leave</c> does. A retired machine always does.</param>
    public void Terminate(bool leaves, Action ended, bool retires = false)
    {
        retires = leaves && (retires || Machine.IsRetired);
        NoteEnding(leaves, retires);
        _signalAt = Now;
        Handlers.Do(static scheduler => scheduler.LeavesStored = true);
        if (retires)
        {
            Retire(End);
            return;
        }

        TimeSpan limit = TimeSpan.FromMilliseconds(Limits.StoredHandlerEndMillisecondsMax);
        Enter(_ => Wiring.Leave.FinishWork(limit, Instant.Never, _ => Cluster.After(0, Finished), Now));

        void Finished()
        {
            if (leaves)
            {
                Enter(_ => Wiring.Leave.Leave(Now, (_, _, _) => CloseEvents(End)));
            }
            else
            {
                CloseEvents(End);
            }
        }

        void End()
        {
            Stop();
            ended();
        }
    }

    /// <summary>A client calls <c>serf leave</c>.</summary>
    /// <param name="left">Runs when only the shutdown is left, unless the agent is killed first.</param>
    public void Retire(Action left)
    {
        Wiring.Leave.Retired += () => CloseEvents(left);
        Enter(_ => Api.Leave(static (_, _, _) => { }));
    }

    /// <summary>The stopping agent has waited for its jobs, and now waits for its commands.</summary>
    public void OnJobsFinished()
    {
        if (_signalAt is not { } since)
        {
            return;
        }

        Cluster.After(0, () => Host.Enter(() => Cluster.Tell(observer => observer.OnJobsFinished(this, since))));
        if (Host.Serf.Deploys.Commands.Awaited(Now) is { } awaited)
        {
            Note($"waits for {awaited}");
            Cluster.See("stop waits for a command");
            WatchCommands(since);
        }
    }

    /// <summary>It has got its signal, or a client has asked for the leave.</summary>
    public void NoteEnding(bool leaves, bool retires)
    {
        Note(retires ? "is about to retire" : leaves ? "is about to leave" : "is about to stop");
        IsEnding = true;
        Machine.HasLeft |= leaves;
        Machine.IsDismissed |= retires || (leaves && Machine.Lifetime != NodeLifetime.Lasting);
        Cluster.Tell(observer => observer.OnSignal(this));
    }

    /// <summary>Writes all files and ends at once, as after a second signal.</summary>
    public void Stop()
    {
        if (FileHost is { IsDying: true })
        {
            Kill(isPowerLost: false);
            return;
        }

        Note("stops");
        Cluster.Tell(observer => observer.OnAgentEnding(this, isPowerLost: false));
        Wiring.Leave.Shutdown(Now);
        Machine.Snapshot?.Finish();
        Handlers.Finish();
        Store?.Finish();
        Remove(isSilent: World.Random.Below(2) == 0, isPowerLost: false);
    }

    public void Kill(bool isPowerLost)
    {
        Note(isPowerLost ? "loses power" : "is killed");
        IsKilled = true;
        Cluster.Tell(observer => observer.OnAgentEnding(this, isPowerLost));
        Remove(isSilent: isPowerLost && !Machine.RefusesWhenDown, isPowerLost);
        Machine.Snapshot?.Crash(isPowerLost);
        Machine.Votes.TearWrite();

        // The agent's guard ends its commands. Handlers go on.
        Machine.RecordedCommands.ForEach(run => Machine.Processes.End(run.Process!));
        if (isPowerLost)
        {
            Machine.LosePower();
        }
    }

    public SerfOptions Adjust(SerfOptions options) => options with
    {
        AnnouncedRelease = Machine.AnnouncedRelease,
        ExpectsPeers = _expectsPeers,

        // A machine that has worked alone gets its join addresses at its next start.
        TakesWorkAlong = true,
        ReconnectTimeout = Machine.ReapTime,
        MissesServers = Machine.MissesServers ?? Machine.ReapTime == new SerfOptions().ReconnectTimeout,
        TombstoneTimeout = Machine.MemoryTime ?? options.TombstoneTimeout,
        LostPeerTimeout = Machine.MemoryTime ?? options.LostPeerTimeout,
        UserEventSizeMax = Machine.EventSizeMax ?? options.UserEventSizeMax,
        Lifetime = Machine.Lifetime,
        RejoinsAfterLeave = true,
    };

    public AgentHost NewHost(SimHost host, HostSetup setup)
    {
        Store = Machine.Store is null ? null : new AgentStore(this, host);
        return new ObservedHost(this, host, setup with { Files = FileHost });
    }

    public void OnPacketSent(ReadOnlySpan<byte> packet)
    {
        Cluster.PacketCount++;
        PacketSent?.Invoke(packet.ToArray());
        foreach (AgentObserver observer in Cluster.Observers)
        {
            observer.OnPacketSent(this, packet);
        }
    }

    // As in the program, a slow disk delays the end only for a limited time.
    private void CloseEvents(Action next)
    {
        bool isOver = false;
        Cluster.After(Limits.SnapshotCloseMillisecondsMax / 1000.0, Continue);
        Cluster.After(0, () => Host.Enter(() =>
        {
            if (!_hasClosedEvents)
            {
                _hasClosedEvents = true;
                Wiring.Leave.CloseEvents(() => Cluster.After(0, Continue), Now);
            }
        }));

        void Continue()
        {
            if (!isOver && !Host.IsStopped)
            {
                isOver = true;
                next();
            }
        }
    }

    private void WatchCommands(Instant since)
    {
        bool isCut = false;
        Cluster.After(Math.Max(CommandSeconds - (Now - since).TotalSeconds, 0), () => Host.Enter(() =>
        {
            isCut = true;
            Host.Serf.Deploys.Link!.EndCommands(Now);
        }));
        Host.Serf.Deploys.Commands.Finish(
            _ =>
            {
                bool runs = Handlers.Processes.Running.Exists(static run => run.IsCommand && !run.Invocation.IsCheck);
                Host.Require(runs && !isCut ? "it does not wait for a command" : null);
            },
            Now);
    }

    private void Configure()
    {
        List<HandlerRule> rules = [.. Machine.Handlers.SelectMany(text => HandlerRule.Parse(text, Machine.HasPersistentHandlers))];
        Note($"has the handlers {string.Join(", ", Machine.Handlers)}");
        Wiring.Rules.Apply(new HandlerSettings(rules)
        {
            Signers = SimSigner.SignersOf(Machine),
            Concurrency = Machine.ProcessCountMax,
        });
    }

    private void Remove(bool isSilent, bool isPowerLost)
    {
        World.Remove(Host, isSilent);
        Machine.Outputs.Close(isPowerLost);
        (Machine.Agent, EndedAt) = (null, Now);
        Ended?.Invoke();
    }
}
