using System;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Store.Pipeline;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Jobs;

namespace Serf.Simulation.Handlers;

/// <summary>
/// The thread of the handlers in one life of a simulated agent: its inbox, its timer, and the members of
/// <see cref="IHandlerHost"/> and <see cref="IHandlerObserver"/> that are the same in all worlds.
/// </summary>
internal abstract class HandlerThread(SimWorld world, SimHost host, IStoreRunner disk)
{
    protected static readonly TimeSpan MessageTime = TimeSpan.FromMilliseconds(0.5);

    private readonly JobLane _inbox = NewLane(world, host);
    private Instant _wakeAt = Instant.Never;

    public long Now => (world.Now - SimWorld.Origin).Ticks / TimeSpan.TicksPerMillisecond;

    public bool IsEnding { get; private set; }

    protected SimWorld World => world;

    protected abstract HandlerScheduler Runs { get; }

    public void Post(Action work) => _inbox.Post(() =>
    {
        work();
        Turn();
    });

    [SuppressMessage("Performance", "CA1822", Justification = "Derived classes implement an interface with it")]
    public string TimeText(long moment) => moment.ToString(CultureInfo.InvariantCulture);

    public void Report(LogLevel level, string text) => ((ILog)host).Write(level, text);

    public void Respond(QueryEvent query, byte[] output) => host.Require("a handler answers a query");

    public void Drained() => Note("has drained its handlers");

    public void RunOnDisk(Action work) => disk.Run((store, time) =>
    {
        _ = store.Sync();
        work();
        return null;
    });

    /// <summary>A way to or from this thread.</summary>
    protected static JobLane NewLane(SimWorld world, SimHost host) => new(world, host, MessageTime, TimeSpan.FromMilliseconds(100));

    protected HandlerInvocation Invocation(UserEvent userEvent) => new(userEvent, host.Name, host.Serf.Tags);

    /// <summary>The agent ends in order.</summary>
    protected void End()
    {
        IsEnding = true;
        _inbox.Drain();
        Runs.End();
        Runs.Table.Close();
    }

    /// <summary>Starts the runs that are due.</summary>
    /// <returns>When to call it again.</returns>
    protected abstract Instant Advance();

    protected void StartReady()
    {
        while (Runs.StartReady())
        {
            Note("has more runs to start");
        }
    }

    /// <param name="moment">On the clock of <see cref="Now"/>.</param>
    protected Instant InstantOf(long moment) =>
        moment == long.MaxValue ? Instant.Never : world.Now + TimeSpan.FromMilliseconds(Math.Max(moment - Now, 1));

    private void Note(string text) => world.Log?.Invoke(host, LogLevel.Debug, $"simulation: {text}");

    private void Turn()
    {
        Instant wakeAt = IsEnding ? Instant.Never : Advance();
        if (wakeAt != Instant.Never && (wakeAt < _wakeAt || _wakeAt <= world.Now))
        {
            _wakeAt = wakeAt;
            world.ScheduleAt(wakeAt, () => host.Enter(Turn));
        }
    }
}
