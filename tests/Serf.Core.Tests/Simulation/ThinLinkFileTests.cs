using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Network;
using Xunit;

namespace Serf.Core.Tests.Simulation;

/// <summary>The first machine sends a file to all others, over shaped links. The times are virtual.</summary>
public sealed class ThinLinkFileTests
{
    private const double Thin = 16_000;

    private FileWorld _world = null!;
    private FileSend _send = null!;
    private EventId _id;
    private Instant _sentAt;

    private SimCluster Cluster => _world.Cluster;

    private List<Machine> Machines => Cluster.Machines;

    [Theory]
    [Trait("Category", "Long")]
    [InlineData(5, 200_000, Thin, 0)]
    [InlineData(5, 200_000, Thin, 400)]
    [InlineData(20, 200_000, Thin, 40)]
    [InlineData(5, 3_000_000, Thin, 40)]
    [InlineData(5, 200_000, 8 * Thin, 40)]
    [InlineData(5, 3_000_000, 16 * Thin, 40)]
    public void About_one_copy_crosses_the_senders_thin_link(int count, int size, double rate, int roundTrip)
    {
        for (ulong seed = 1; seed <= 3; seed++)
        {
            Found(seed, count);
            SimLink uplink = Shape(Machines[0], rate, roundTrip);

            Send(size);

            long before = uplink.CarriedSize;
            double seconds = SecondsUntilDone(Machines);
            double copies = (double)(uplink.CarriedSize - before) / size;
            Assert.InRange(copies, 1, 1.8);
            Assert.InRange(seconds, 0, 5 + (2 * size / rate));
        }
    }

    [Fact]
    public void Progress_moves_before_the_first_piece_is_whole()
    {
        Found(seed: 1, count: 1);
        Shape(Machines[0], Thin);
        Send(200_000);
        int last = 0;

        for (int step = 0; step < 3; step++)
        {
            Cluster.Run(3.5);
            int fetched = Machines[1].Agent!.Host.Serf.Files.FetchedOf(_id) ?? 0;
            Assert.InRange(fetched, last + 1, 999);
            last = fetched;
        }
    }

    // The sender's link is free, so nobody must wait for another's copy. On long links, one world in six loses a few
    // round trips all the same.
    [Theory]
    [InlineData(Thin, 0, 3, 0)]
    [InlineData(1000 * Thin, 160, 9, 4)]
    [Trait("Category", "Long")]
    public void Receivers_behind_links_of_their_own_are_served_side_by_side(
        double rate, int roundTrip, ulong seedCount, int lateCountMax)
    {
        List<double> times = [];
        for (ulong seed = 1; seed <= seedCount; seed++)
        {
            Found(seed, count: 4);
            Machines[1..].ForEach(machine => Shape(machine, rate, roundTrip));

            Send(200_000);

            times.Add(SecondsUntilDone(Machines));
        }

        double limit = (1.6 * 200_000 / rate) + (8 * roundTrip / 1000.0);
        Assert.InRange(times.Count(seconds => seconds > limit), 0, lateCountMax);
    }

    [Fact]
    public void A_fast_receiver_does_not_wait_for_the_copy_of_a_thin_one()
    {
        Found(seed: 1, count: 2);
        Shape(Machines[1], Thin);
        Machines[2].Agent!.Stop();
        Send(200_000);
        Cluster.Run(1);

        Cluster.Start(Machines[2]);

        Assert.InRange(SecondsUntilDone([Machines[2]]), 0, 200_000 / Thin / 3);
    }

    [Fact]
    public void The_others_get_the_file_if_the_first_receiver_dies()
    {
        Found(seed: 1, count: 4);
        Shape(Machines[0], Thin);
        Send(200_000);
        Cluster.Run(6);
        Machine first = Machines[1..].MaxBy(machine => machine.Agent!.Host.Serf.Files.FetchedOf(_id))!;

        first.Agent!.Kill(isPowerLost: true);

        Assert.InRange(SecondsUntilDone(Machines.Where(machine => machine != first)), 0, 4 * 200_000 / Thin);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_restarted_receiver_goes_on_where_it_stopped(bool isOrderly)
    {
        const int Size = 4 * FileManifest.PieceSize;
        Found(seed: 1, count: 1);
        SimLink uplink = Shape(Machines[0], Thin);
        Send(Size);
        Cluster.Run(0.7 * Size / Thin);
        long kept = Machines[1].Files.WrittenSize;
        long before = uplink.CarriedSize;

        if (isOrderly)
        {
            Machines[1].Agent!.Stop();
        }
        else
        {
            Machines[1].Agent!.Kill(isPowerLost: false);
        }

        Cluster.Start(Machines[1]);

        SecondsUntilDone(Machines);
        Assert.Equal(Size, Machines[1].Files.WrittenSize);
        Assert.InRange(kept, Size / 2, Size - 1);
        Assert.InRange(uplink.CarriedSize - before, 1, Size * 2 / 3);
    }

    private void Found(ulong seed, int count)
    {
        _world = new FileWorld(seed, []);
        _world.Found(1 + count, static machine => machine.Slot == 0 ? 0 : 1);
    }

    /// <returns>The direction away from the machine.</returns>
    private SimLink Shape(Machine machine, double rate, int roundTrip = 0)
    {
        Cluster.World.Network.Shape(machine.Slot, rate, TimeSpan.FromMilliseconds(roundTrip));
        return Cluster.World.Network.PathOf(machine.Agent!.Host, to: null).Up!;
    }

    private void Send(int size)
    {
        // Round trips are measured meanwhile, and connections from before the shaping end.
        Cluster.Run(60);
        (_send, _id) = (_world.Files.Plan(new SentFiles(Cluster.Random, size)), default);
        _world.Files.Send(Machines[0].Agent!, _send, (id, error) =>
        {
            Assert.Null(error);
            _id = id;
        });
        Cluster.RunUntil(() => _id == default ? "the event is not confirmed" : null, step: 0.002);
        _sentAt = Cluster.World.Now;
    }

    private double SecondsUntilDone(IEnumerable<Machine> machines)
    {
        Cluster.RunUntil(
            () => machines.Where(machine => machine.Slot > 0 && !FileWorkload.HasSucceeded(machine, _send))
                .Select(static late => $"{late} has not run the event").FirstOrDefault(),
            seconds: 1500,
            step: 0.01);
        Instant end = machines.Max(machine => machine.Files.SealedAt[_send.Files.Id]);
        return (end - _sentAt).TotalSeconds;
    }
}
