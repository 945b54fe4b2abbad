using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using Serf.Native.Front;
using Serf.Native.Memory;
using Serf.Native.Node;

namespace Serf.Native;

/// <summary>A cluster of real nodes in memory, without sockets or files, and with virtual time.</summary>
/// <remarks>
/// Time moves only during <see cref="AdvanceAsync"/>, and while a call such as a query, a join, a claim or a wait
/// for a job is open. Before it moves, running handlers and timers get 2 seconds of real time to finish. Packets take
/// no time. For jobs and hosted handlers, each node is the client of an agent with an event store, which is killed and
/// cut off with it.
/// </remarks>
/// <param name="seed">Determines the random choices of the nodes and the network.</param>
public sealed class TestCluster(int seed = 0) : IAsyncDisposable
{
    private readonly MemoryWorld _world = new((ulong)seed);
    private readonly Dictionary<string, Machine> _machines = [];
    private readonly Lock _lock = new();
    private bool _isDisposed;

    /// <summary>The virtual clock. It begins on 1 January 2030, UTC. Its timers run on the thread pool.</summary>
    public TimeProvider Time => _world.Time;

    /// <summary>The share of UDP packets that are lost, from 0 to 1. TCP loses nothing.</summary>
    public double PacketLoss
    {
        get;
        set
        {
            field = value is >= 0 and <= 1
                ? value
                : throw new ArgumentOutOfRangeException(nameof(value), value, "The share must be 0 to 1.");
            _world.Post(() => _world.PacketLoss = value);
        }
    }

    /// <summary>
    /// The <see cref="SerfNodeOptions.SigningKey"/> of the nodes that are added from now on. A signature counts toward
    /// the limits of size, as in a real cluster, but no node checks it.
    /// </summary>
    public string? SigningKey { get; set; }

    /// <summary>
    /// Starts a node, and returns when it and all nodes that it can reach know each other, or after 30 virtual seconds.
    /// A node that was killed or disposed returns with its address, votes, jobs and side of a partition.
    /// </summary>
    /// <param name="name">The name of the node.</param>
    /// <param name="tags">Its tags; null for none.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="InvalidOperationException">A node of this name is running.</exception>
    public async Task<ISerfCluster> AddAsync(
        string name, IReadOnlyDictionary<string, string>? tags = null, CancellationToken cancel = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        SerfNodeOptions options = new() { Name = name, SigningKey = SigningKey };
        tags?.ToList().ForEach(options.Tags.Add);
        ClusterFront front = new(new ClusterHooks { Time = Time });
        MemoryNode node;
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            Machine machine = _machines.GetValueOrDefault(name) ?? new Machine(_machines.Count + 1, name);
            if (machine.IsRunning)
            {
                throw new InvalidOperationException($"The node '{name}' is running.");
            }

            // With more addresses, the first claim would wait for as many voters.
            if (_machines.Values.Where(static other => other.IsRunning).MinBy(other => other.Side != machine.Side)
                is { } peer)
            {
                options.Join.Add(peer.Address.ToString());
            }

            node = new MemoryNode(_world, machine, new NodeSettings(options), options.NewSigner(Time));
            (_machines[name], machine.Front, machine.LastNode) = (machine, front, node);
        }

        await front.StartAsync(node, cancel).ConfigureAwait(false);
        await _world.RunAsync(MemoryWorld.JoinTimeout, () => _world.IsKnown(node), cancel).ConfigureAwait(false);
        return front;
    }

    /// <summary>
    /// Keeps an event for all nodes, as a successful <c>serf event -keep</c> does, and runs the cluster for a virtual
    /// second. Hosted handlers of its name get it now, and at each start.
    /// </summary>
    /// <param name="name">The name of the event.</param>
    /// <param name="payload">It is encoded as UTF-8.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="InvalidOperationException">No node is running.</exception>
    public async Task KeepAsync(string name, string payload, CancellationToken cancel = default)
    {
        ArgumentNullException.ThrowIfNull(payload);
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        OutgoingEvent outgoing = CallArguments.Event(name, Encoding.UTF8.GetBytes(payload), options: null);
        await _world.Agents.StartAsync().WaitAsync(cancel).ConfigureAwait(false);
        TaskCompletionSource<Exception?> sent = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _world.Post(() => _world.Agents.Keep(outgoing, sent.SetResult));
        if (await sent.Task.WaitAsync(cancel).ConfigureAwait(false) is { } failure)
        {
            throw failure;
        }

        await AdvanceAsync(TimeSpan.FromSeconds(1), cancel).ConfigureAwait(false);
    }

    /// <summary>Ends a node without a leave, as a crash does. Its calls and its completion fail.</summary>
    /// <exception cref="ArgumentException">There is no such node.</exception>
    public void Kill(string name)
    {
        lock (_lock)
        {
            Find(name).LastNode!.Kill();
        }
    }

    /// <summary>Cuts these nodes off from all others. They still reach each other.</summary>
    /// <exception cref="ArgumentException">There is no such node.</exception>
    public void Partition(params string[] names)
    {
        ArgumentNullException.ThrowIfNull(names);
        lock (_lock)
        {
            int side = _machines.Values.Select(static machine => machine.Side).DefaultIfEmpty().Max() + 1;
            Array.ForEach(Array.ConvertAll(names, Find), machine => machine.Side = side);
        }
    }

    /// <summary>Ends all partitions. The nodes need some virtual time to find each other again.</summary>
    public void Heal()
    {
        lock (_lock)
        {
            _machines.Values.ToList().ForEach(static machine => machine.Side = 0);
        }
    }

    /// <summary>Runs the cluster for a virtual time.</summary>
    public Task AdvanceAsync(TimeSpan time, CancellationToken cancel = default)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(time, TimeSpan.Zero);
        ObjectDisposedException.ThrowIf(_isDisposed, this);
        return _world.RunAsync(time, static () => false, cancel);
    }

    /// <summary>Disposes all nodes, and stops the clock.</summary>
    public async ValueTask DisposeAsync()
    {
        Machine[] machines;
        lock (_lock)
        {
            _isDisposed = true;
            machines = [.. _machines.Values];
        }

        await Task.WhenAll(machines.Select(static machine => machine.Front!.DisposeAsync().AsTask()))
            .ConfigureAwait(false);
        _world.Stop();
    }

    private Machine Find(string name) => _machines.GetValueOrDefault(name)
        ?? throw new ArgumentException($"There is no node '{name}'.", nameof(name));
}
