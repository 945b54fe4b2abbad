using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Cli.Client;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Rollouts;

/// <summary>Follows the history for events with a rollout's name that somebody else has sent since.</summary>
/// <param name="connect">Opens a connection for this purpose alone.</param>
internal sealed class NewerEvents(Func<RpcClient> connect, string name) : IDisposable
{
    // Lamport times decide what is newer. This margin only allows for clocks that differ.
    private static readonly TimeSpan _clockMargin = TimeSpan.FromMinutes(15);
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(20);

    private readonly long _since = (DateTimeOffset.UtcNow - _clockMargin).ToUnixTimeMilliseconds();
    private readonly HashSet<EventId> _own = [];
    private ulong _firstTime = ulong.MaxValue;
    private EventId? _awaited;
    private RpcClient? _client;
    private bool _hasSeenOwn;

    public void Dispose() => _client?.Dispose();

    /// <summary>Call this right after each send: a busy agent without a store soon forgets events.</summary>
    public void RecordOwn(string id)
    {
        if (_client is null)
        {
            _client = connect();
            _client.Call(RpcCommands.History, new HistoryRequest(_since, name, Follow: true));
        }

        if (EventId.TryParse(id, out EventId own))
        {
            _own.Add(own);
            _firstTime = ulong.Min(_firstTime, own.Time);
            _awaited = own;
        }
    }

    /// <summary>False for an event that was sent before the rollout, and has only arrived late.</summary>
    public bool IsNewer(HistoryEntry entry) => entry.Id.Time >= _firstTime;

    /// <summary>Takes the events that have arrived since the last call.</summary>
    /// <returns>False if some may be missing.</returns>
    public bool TryTake(out List<HistoryEntry> events)
    {
        events = [];
        bool hasGap = false;

        // The agent sends the past first. The rollout's own event shows that the history is up to date.
        long end = Environment.TickCount64 + (long)_timeout.TotalMilliseconds;
        do
        {
            foreach (HistoryRecord record in _client?.TakeSent<HistoryRecord>() ?? [])
            {
                HistoryEntry entry = record.Entry;
                hasGap |= entry.Kind == HistoryEntry.Gap;
                _awaited = entry.Id == _awaited ? null : _awaited;
                _hasSeenOwn |= _own.Contains(entry.Id);
                if (entry.Kind == HistoryEntry.Event && !_own.Contains(entry.Id)
                    && (_hasSeenOwn || IsNewer(entry)))
                {
                    events.Add(entry);
                }
            }

            Thread.Sleep(_awaited is null ? TimeSpan.Zero : _interval);
        }
        while (_awaited is not null && !hasGap && Environment.TickCount64 < end);

        return _awaited is null && !hasGap;
    }
}
