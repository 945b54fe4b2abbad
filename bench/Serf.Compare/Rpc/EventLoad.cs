using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Linq;
using Serf.Compare.Agents;
using Serf.Compare.Posix;

namespace Serf.Compare.Rpc;

/// <summary>
/// Sends events to one agent of a cluster and counts them at all agents, in one thread that polls all sockets.
/// </summary>
internal sealed unsafe class EventLoad : CountedLoad
{
    private readonly EventStream[] _streams;
    private readonly EventSender _sender;
    private readonly PollEntry[] _entries;

    /// <param name="nodes">The nodes to listen to. The first one gets the events.</param>
    public EventLoad(IReadOnlyList<Node> nodes)
        : this(nodes[0], nodes, "user", scrambles: false)
    {
    }

    private EventLoad(Node sender, IReadOnlyList<Node> receivers, string filter, bool scrambles)
        : base(receivers.Count)
    {
        _streams = [.. receivers.Select((node, index) => new EventStream(node.Open(), index, filter))];
        _sender = new EventSender(sender.Open()) { Scrambles = scrambles };
        _entries = new PollEntry[_streams.Length + 1];
        for (int index = 0; index < _streams.Length; index++)
        {
            _entries[index] = new PollEntry { Descriptor = _streams[index].Descriptor, Wanted = Libc.PollIn };
        }

        _entries[^1] = new PollEntry { Descriptor = _sender.Descriptor, Wanted = Libc.PollIn };
    }

    public int RefusalCount => _sender.RefusalCount;

    public string Refusal => _sender.Refusal;

    public override bool IsConfirmed => _sender.OpenCount == 0;

    /// <summary>Sends random payloads from the first node, and listens to the others. Jobs there are ignored.</summary>
    public static EventLoad ToOthers(IReadOnlyList<Node> nodes) =>
        new(nodes[0], [.. nodes.Skip(1)], "user:cmp", scrambles: true);

    /// <summary>Only sends, for a measurement that counts the runs of a handler.</summary>
    public static EventLoad WithoutStreams(Node node) => new(node, [], "user", scrambles: false);

    public override void Begin(int eventCount)
    {
        base.Begin(eventCount);
        _sender.Reset();
    }

    public override void Send(int number)
    {
        Add(number);
        _sender.Flush();
    }

    /// <summary>Sends all events at an even rate, and sends refused ones again.</summary>
    /// <param name="perSecond">The rate.</param>
    /// <param name="limit">The longest duration.</param>
    /// <returns>The time until the last event was accepted, and the number of accepted events.</returns>
    public (TimeSpan Taken, int Accepted) Offer(double perSecond, TimeSpan limit)
    {
        long start = Stopwatch.GetTimestamp();
        int next = 0;
        while (_sender.AcceptedCount < Tally.EventCount && Stopwatch.GetElapsedTime(start) < limit)
        {
            double milliseconds = Math.Floor(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            int due = (int)Math.Min(Tally.EventCount, 1 + (perSecond * milliseconds / 1000));
            _sender.AddRefused(Mark);
            while (next < due && _sender.CanSend)
            {
                Add(next++);
            }

            _sender.Flush();

            // Once a millisecond. Otherwise the client would wake up for each packet, and a faster agent would cost it more.
            _ = Libc.Poll(null, 0, 1);
            Wait(0);
        }

        return (Stopwatch.GetElapsedTime(start), _sender.AcceptedCount);
    }

    public override void Dispose()
    {
        _sender.Dispose();
        foreach (EventStream stream in _streams)
        {
            stream.Dispose();
        }
    }

    protected override void Refill(ref int next)
    {
        _sender.AddRefused(Mark);
        while (next < Tally.EventCount && _sender.CanSend)
        {
            Add(next++);
        }

        _sender.Flush();
    }

    protected override void Wait(int milliseconds)
    {
        _entries[^1].Wanted = (short)(Libc.PollIn | (_sender.HasOutput ? Libc.PollOut : 0));
        fixed (PollEntry* entries = _entries)
        {
            if (Libc.Poll(entries, (nuint)_entries.Length, milliseconds) <= 0)
            {
                return;
            }
        }

        for (int index = 0; index < _streams.Length; index++)
        {
            if (_entries[index].Ready != 0)
            {
                _streams[index].Read(Tally, Mark);
            }
        }

        if ((_entries[^1].Ready & ~Libc.PollOut) != 0)
        {
            _sender.Read();
        }

        if ((_entries[^1].Ready & Libc.PollOut) != 0)
        {
            _sender.Flush();
        }
    }

    private void Add(int number)
    {
        _sender.Add(Mark, number);
        Tally.Sent(number, Stopwatch.GetTimestamp());
    }
}
