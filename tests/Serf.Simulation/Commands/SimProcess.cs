using System;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Primitives;

namespace Serf.Simulation.Commands;

/// <summary>One run of a command or a handler. It prints random lines in a few steps.</summary>
internal sealed class SimProcess(Script queue, HandlerInvocation invocation, SentCommand send, EventId id, int size, int stepCount)
{
    private int _step;

    public Script Queue => queue;

    public HandlerInvocation Invocation => invocation;

    public SentCommand Send => send;

    public EventId Id => id;

    public int StepCount => stepCount;

    public bool IsDone => _step == stepCount;

    /// <summary>Null unless it was told to stop.</summary>
    public string? Failure { get; set; }

    /// <summary>The output in its result.</summary>
    public byte[] Tail { get; private set; } = [];

    public byte[] Next(SimRandom random)
    {
        _step++;
        byte[] bytes = new byte[(int)(((long)size * _step / stepCount) - ((long)size * (_step - 1) / stepCount))];
        new Random((int)random.Seed()).NextBytes(bytes);
        bytes.AsSpan(Math.Max(bytes.Length - 1, 0)).Fill((byte)'\n');
        byte[] all = [.. Tail, .. bytes];
        Tail = all[Math.Max(all.Length - Limits.RunOutputSizeMax, 0)..];
        return bytes;
    }
}
