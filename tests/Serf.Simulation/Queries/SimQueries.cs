using System;
using System.Collections.Generic;
using Serf.Cluster.Queries;
using Serf.Primitives;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Queries;

/// <summary>All queries of one world.</summary>
internal sealed class SimQueries(SimWorld world)
{
    private const int PayloadSizeMax = 200;

    private readonly List<SimQuery> _all = [];

    // Those at the front have ended.
    private int _openFrom;

    public int Count => _all.Count;

    public SimQuery? Find(ulong number) => number < (ulong)_all.Count ? _all[(int)number] : null;

    /// <summary>A node begins, or has other tags now.</summary>
    public void NoteTags(SimHost host)
    {
        while (_openFrom < _all.Count && IsOver(_all[_openFrom]))
        {
            _openFrom++;
        }

        for (int index = _openFrom; index < _all.Count; index++)
        {
            if (!IsOver(_all[index]))
            {
                _all[index].NoteTags(host);
            }
        }
    }

    /// <summary>Any query that a node may ask.</summary>
    public void Ask(SimHost asker)
    {
        SimRandom random = world.Random;
        int number = _all.Count;
        bool isPing = random.Below(8) == 0;
        if (random.Below(32) == 0)
        {
            world.Report.See(CoveragePoint.QueryTooLong);
            QueryParameters tooLong = new() { Name = ByteString.FromText("load"), Payload = new byte[1100] };
            asker.AskTooMuch(tooLong, new Silence(asker));
            return;
        }

        SimFilter filter = SimFilter.Draw(random, world.Options.NodeCount);
        QueryParameters parameters = new()
        {
            Name = isPing ? SimQuery.PingName : ByteString.FromText(random.Below(2) == 0 ? "load" : "uptime"),
            Payload = isPing ? null : SimQuery.Payload(number, random.Below(PayloadSizeMax)),
            FilterNodes = filter.Names,
            FilterTags = filter.Expressions(),
            RequestAck = isPing || random.Below(2) == 0,
            RelayFactor = random.Below(3) == 0 ? (byte)(1 + random.Below(5)) : (byte)0,
            Timeout = Timeout(random),
        };
        Begin(asker, parameters, filter, allAnswer: false);
    }

    /// <summary>A query in calm, with the usual time-out, to which everybody answers.</summary>
    public SimQuery AskInCalm(SimHost asker)
    {
        SimRandom random = world.Random;
        SimFilter filter = SimFilter.Draw(random, world.Options.NodeCount);
        bool isPing = random.Below(8) == 0;
        QueryParameters parameters = new()
        {
            Name = isPing ? SimQuery.PingName : ByteString.FromText("load"),
            Payload = isPing ? null : SimQuery.Payload(_all.Count, random.Below(PayloadSizeMax)),
            FilterNodes = filter.Names,
            FilterTags = filter.Expressions(),
            RequestAck = isPing || random.Below(2) == 0,
            RelayFactor = (byte)random.Below(3),
        };
        return Begin(asker, parameters, filter, allAnswer: true);
    }

    private static bool IsOver(SimQuery query) => query.Checker.IsEnded || query.Asker.IsStopped;

    private static TimeSpan Timeout(SimRandom random) => random.Below(8) switch
    {
        < 4 => TimeSpan.Zero,
        4 => TimeSpan.FromMilliseconds(-1),
        5 => random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(50)),
        _ => random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(20)),
    };

    private SimQuery Begin(SimHost asker, QueryParameters parameters, SimFilter filter, bool allAnswer)
    {
        world.Report.See(parameters.Name == SimQuery.PingName ? CoveragePoint.PingQuerySent : CoveragePoint.QuerySent);
        SimQuery query = new(world, asker, _all.Count, parameters, filter, allAnswer);
        _all.Add(query);
        if (parameters.RelayFactor > 0)
        {
            world.Report.See(CoveragePoint.QueryWithRelays);
        }

        asker.Ask(query);
        return query;
    }

    /// <summary>Nothing may come of a query that was refused.</summary>
    private sealed class Silence(SimHost asker) : IQuerySink
    {
        public void Acked(ByteString name) => asker.Require("a query that was refused was acked");

        public void Answered(ByteString name, byte[]? payload) =>
            asker.Require("a query that was refused was answered");

        public void Ended() => asker.Require("a query that was refused has ended");
    }
}
