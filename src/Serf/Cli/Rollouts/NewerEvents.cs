using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Cli.Client;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Rollouts;

/// <summary>
/// Follows the history for what others send beside a rollout: events with its name, or the batches of other commands.
/// </summary>
/// <param name="connect">Opens a connection for this purpose alone.</param>
internal sealed class NewerEvents(Func<RpcClient> connect, string name, bool isCommand = false) : IDisposable
{
    // Lamport times decide what is newer. This margin only allows for clocks that differ.
    private const long ClockMarginMilliseconds = 15 * 60_000;

    // An earlier command may still run: this is its default timeout.
    private const long CommandMilliseconds = 60 * 60_000;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(20);

    private readonly long _since = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - ClockMarginMilliseconds;
    private readonly HashSet<EventId> _own = [];
    private readonly HashSet<EventId> _seen = [];
    private ulong _firstTime = ulong.MaxValue;
    private EventId? _awaited;
    private RpcClient? _client;
    private bool _hasSeenOwn;
    private bool _hasGap;

    public string Name => name;

    public bool IsCommand => isCommand;

    /// <summary>The events of others. The caller removes those that no longer matter.</summary>
    public List<HistoryEntry> Others { get; } = [];

    public void Dispose() => _client?.Dispose();

    /// <summary>Call this right after each send: a busy agent without a store soon forgets events.</summary>
    public void RecordOwn(string id)
    {
        if (_client is null)
        {
            _client = connect();
            _client.Call(RpcCommands.History, new HistoryRequest(_since, name, Follow: true));
        }

        if (EventId.TryParse(id, out EventId own) && _own.Add(own))
        {
            _firstTime = ulong.Min(_firstTime, own.Time);
            _awaited = own;
        }
    }

    /// <summary>Watches for events after this Lamport time, even before the first send.</summary>
    public void WatchAfter(ulong time) => _firstTime = time + 1;

    /// <summary>Adds the last batch of each earlier rollout, whose command may still run.</summary>
    public void ReadEarlier(RpcClient client) => Read(client, _since - CommandMilliseconds);

    /// <summary>Adds the events that have arrived since the last call.</summary>
    /// <param name="client">Used if the agent has restarted, as a rollout may make it do.</param>
    /// <returns>False if some may be missing.</returns>
    public bool TryUpdate(RpcClient client)
    {
        try
        {
            // The agent sends the past first. The rollout's own event shows that the history is up to date.
            long end = Environment.TickCount64 + (long)_timeout.TotalMilliseconds;
            do
            {
                foreach (HistoryRecord record in _client?.TakeSent<HistoryRecord>() ?? [])
                {
                    Take(record.Entry);
                }

                Thread.Sleep(_awaited is null ? TimeSpan.Zero : _interval);
            }
            while (_awaited is not null && !_hasGap && Environment.TickCount64 < end);
        }
        catch (RpcClientException exception) when (exception.IsAway)
        {
            _client?.Dispose();
            (_client, _awaited) = (null, null);
        }

        if (_client is null && _firstTime != ulong.MaxValue)
        {
            Read(client, _since);
        }

        return _awaited is null && !_hasGap;
    }

    private void Read(RpcClient client, long since)
    {
        client.Call(RpcCommands.History, new HistoryRequest(since, name, Follow: false));
        client.EndRecordsWithin(_timeout);
        client.Follow<HistoryRecord>(record =>
        {
            Take(record.Entry);
            return !record.IsEnd;
        });
    }

    private void Take(HistoryEntry entry)
    {
        _hasGap |= entry.Kind == HistoryEntry.Gap;
        _awaited = entry.Id == _awaited ? null : _awaited;
        _hasSeenOwn |= _own.Contains(entry.Id);
        bool competes = isCommand
            ? entry.Kind == HistoryEntry.CommandEvent && entry.Rollout != default
            : entry.Kind == HistoryEntry.Event;
        if (!competes || _own.Contains(entry.Id) || !_seen.Add(entry.Id))
        {
            return;
        }

        if (_hasSeenOwn || entry.Id.Time >= _firstTime)
        {
            Others.Add(entry);
        }
        else if (isCommand)
        {
            Others.RemoveAll(earlier => earlier.Rollout == entry.Rollout);
            Others.Add(entry);
        }
    }
}
