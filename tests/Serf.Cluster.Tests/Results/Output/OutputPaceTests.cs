using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cluster.Results;
using Serf.Cluster.Results.Output;
using Serf.Fixtures;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Results.Output;

/// <summary>How soon output arrives in a large cluster, in virtual time. A packet takes a millisecond.</summary>
public sealed class OutputPaceTests : IReportingStore, IOutputSink
{
    private const int Count = 160;

    private static readonly EventId _id = new(1, 2);

    private readonly ClusterWorld _world = new(seed: 1);
    private readonly List<Printer> _printers = [];
    private readonly List<double> _delays = [];
    private int _pieceCount;

    public bool WantsOutput => true;

    public bool HasRoomForOutput => true;

    [Fact]
    [Trait("Category", "Long")]
    public void A_line_waits_for_the_nodes_that_print_and_not_for_the_others()
    {
        for (int number = 0; number < Count; number++)
        {
            SerfHost host = _world.Add($"n{number}", ClusterWorld.Plain);
            _printers.Add(new Printer(_world, host));
            (host.Runs, host.Outputs) = (this, _printers[^1]);
            _ = number > 0 ? host.Join(_world.Hosts.Take(1)) : 0;
        }

        _world.Run(5);
        Assert.Equal(Count, _world.Hosts[0].Serf.Members().Count);

        // One node is selected.
        Watch(ByteString.FromText("n7"));
        Assert.InRange(SlowestOf([_printers[7]]), 1, 30);
        _world.Hosts[0].Serf.AbandonRunWatch(this);

        // All are selected, and one prints.
        Watch(only: default);
        _world.Run(0.5);
        Assert.InRange(SlowestOf([_printers[7]]), 1, 40);

        // All print, and share 4,000 requests a second.
        Assert.InRange(SlowestOf(_printers), 1, 40 + (Count / 4.0));
        Assert.InRange(_pieceCount, Count, 2000 + (2 * Count));
    }

    void IHandlerResultStore.Report(EventId id, Action<EventReport> found) => found(new(RunState.Waiting, []));

    void IOutputSink.Printed(ByteString node, long skipped, ReadOnlySpan<byte> bytes)
    {
        Printer printer = _printers[int.Parse(node.Span[1..], CultureInfo.InvariantCulture)];
        _pieceCount++;
        foreach (byte number in bytes)
        {
            _delays.Add((_world.Now - printer.Times[number]).TotalMilliseconds);
        }
    }

    void IResultSink.Reported(ByteString node, EventReport report) => Assert.Equal(RunState.Waiting, report.State);

    void IResultSink.Ended() => Assert.Fail("The command still runs.");

    private void Watch(ByteString only) => Assert.Null(_world.Hosts[0].Serf.BeginRunWatch(
        _id, true, default, Limits.RunOutputSizeMax, TimeSpan.FromMinutes(1), this, _world.Now, only));

    /// <summary>Each of them prints 50 bytes within half a second.</summary>
    /// <returns>The longest delay in milliseconds.</returns>
    private double SlowestOf(List<Printer> printers)
    {
        _delays.Clear();
        _pieceCount = 0;
        for (int step = 0; step < 50; step++)
        {
            printers.ForEach(static printer => printer.Print());
            _world.Run(0.01);
        }

        _world.Run(0.2);
        Assert.Equal(50 * printers.Count, _delays.Count);
        return _delays.Max();
    }

    /// <summary>Each byte of its output is its own offset.</summary>
    private sealed class Printer(ClusterWorld world, SerfHost host) : IOutputStore
    {
        public List<Instant> Times { get; } = [];

        public void Print()
        {
            Times.Add(host.Now);
            host.Serf.OnOutput(_id, host.Now);
        }

        public void Read(EventId id, long offset, int sizeMax, Action<OutputPiece, Instant> found) => world.Net.Schedule(TimeSpan.Zero, () =>
        {
            byte[] bytes = [.. Enumerable.Range((int)offset, Times.Count - (int)offset).Select(static number => (byte)number)];
            found(new OutputPiece(offset, bytes, Times.Count), host.Now);
        });
    }
}
