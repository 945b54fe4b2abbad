using System;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Cluster.Signing;
using Serf.Fuzz.Engine;
using Serf.Once;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The clients of a <see cref="NodeFixture"/> that call <c>once</c> and watch results. The bits of one byte choose the
/// options of a call. Each call ends at most once.
/// </summary>
/// <param name="log">Receives all that the clients are told.</param>
internal sealed class NodeClients(SerfNode node, IHostClock clock, ILog log)
{
    private OnceParameters _won;
    private OnceTicket _ticket;
    private Watcher? _watcher;

    /// <summary>The event whose results are watched.</summary>
    public EventId LastEvent { get; set; }

    public void BeginOnce(byte options, ReadOnlySpan<byte> key)
    {
        TimeSpan keep = TimeSpan.FromSeconds((options & 4) == 0 ? 600 : 1);
        OnceParameters parameters = new(ByteString.Copy(key), options & 3, keep, TimeSpan.FromSeconds(5))
        {
            ReportsRun = (options & 8) != 0,
            NameSize = (options & 16) == 0 ? 0 : 1,
            AllowsOverlap = (options & 32) != 0,
        };
        Instant leavesAt = (options & 64) == 0 ? Instant.Never : clock.Now + TimeSpan.FromMilliseconds(100);
        bool hasEnded = false;
        OnceClient client = new(() => clock.Now < leavesAt, result =>
        {
            FuzzException.Check(!hasEnded, "a call of once ends twice");
            hasEnded = true;
            Tell($"{result.Outcome} {result.Detail}");
            if (result.Ticket is { } ticket)
            {
                _won = parameters;
                _ticket = ticket;
            }
        });
        Tell(node.Once.Begin(parameters, client, clock.Now)?.Text);
    }

    /// <summary>Reports on the command of the last call that has won.</summary>
    public void ReportRun(byte options)
    {
        OnceRunState state = (OnceRunState)(1 + (options % 3));
        Tell(node.Once.Report(_won, _ticket, state, "exit status 1", () => options < 128, clock.Now));
    }

    public void ResetVoters()
    {
        node.Once.BeginReset((error, voters) => Tell(error ?? voters), clock.Now);
        Tell(string.Join(' ', node.Once.Stats()));
    }

    /// <param name="only">The only member that is asked; empty for all.</param>
    public void Watch(byte options, ReadOnlySpan<byte> only)
    {
        if ((options & 16) != 0 && _watcher is not null)
        {
            node.AbandonRunWatch(_watcher);
        }

        _watcher = new Watcher(this);
        Tell(node.BeginRunWatch(
            LastEvent,
            follows: (options & 1) != 0,
            new RetryRequest((ulong)((options >> 1) & 3)),
            outputSizeMax: (options & 8) == 0 ? 0 : 100,
            TimeSpan.FromSeconds(5),
            _watcher,
            clock.Now,
            ByteString.Copy(only)));
    }

    private void Tell(string? text) => log.Write(LogLevel.Debug, text ?? "");

    private sealed class Watcher(NodeClients clients) : IResultSink
    {
        private readonly EventOutcome _outcome = new(Expectation.All);
        private bool _hasEnded;

        public void Reported(ByteString node, EventReport report)
        {
            FuzzException.Check(!_hasEnded, "a report comes after the end of its watch");
            _outcome.Add(node.ToString(), report);
        }

        public void Ended()
        {
            FuzzException.Check(!_hasEnded, "a watch ends twice");
            _hasEnded = true;
            clients.Tell($"{_outcome.Verdict}");
        }
    }
}
