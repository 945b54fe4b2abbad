using System;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Linq;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster.Rpc;
using Serf.Native.Front;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;

namespace Serf.Native.Client;

/// <summary>
/// The streams of events and queries on one connection. All subscriptions share one stream of user events, so that
/// adding one neither repeats nor loses an event of another. Each query handler has a stream for its name only, so that
/// other queries do not wait for this client.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle")]
internal sealed class AgentStreams(AgentConnection connection, ClusterFeed feed, EventPosition position)
{
    // A longer one does not fit into a request. The agent checks the limit of the query, which may be lower.
    private const int AnswerSizeMax = Limits.RpcRequestSizeMax - 128;

    // For agents that do not say when a query ends.
    private static readonly TimeSpan _handlerTimeoutDefault = TimeSpan.FromMinutes(10);

    private readonly SemaphoreSlim _turn = new(1);
    private readonly Dictionary<string, ulong> _queries = [];
    private readonly ReplayPace _pace = new(feed);
    private ulong? _events;

    // The names of the handlers, as the agent was told with the stream of events.
    private IReadOnlySet<string> _handled = new HashSet<string>();

    // The stream of events is stopped until the subscriptions have room.
    private bool _isPaused;
    private volatile bool _hasPositions;

    // The highest Lamport time on the present stream of events; 0 before its first event.
    private ulong _latestTime;

    /// <summary>The agent reports no gaps, because it is HashiCorp Serf.</summary>
    public bool InfersGaps { get; set; }

    /// <summary>Opens and stops streams until they match the interests of the feed.</summary>
    public async Task UpdateAsync()
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        try
        {
            ClusterInterests interests = feed.Interests;
            if (!interests.AllEvents && interests.EventNames.Count == 0)
            {
                await StopEventsAsync().ConfigureAwait(false);
                (position.Value, _latestTime, _isPaused) = (null, 0, false);
            }
            else if (_events is null ? !_isPaused : _hasPositions && !_handled.SetEquals(interests.HandledNames))
            {
                // Only a stream with positions can be replaced without a loss.
                await StopEventsAsync().ConfigureAwait(false);
                _handled = interests.HandledNames;
                await OpenEventsAsync().ConfigureAwait(false);
            }

            await UpdateQueriesAsync(interests.QueryNames).ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task OpenEventsAsync()
    {
        StreamRequest request = new(
            ByteString.FromText("user"), IsPassive: true, WantsGaps: true, Resumes: true, Position: position.Value,
            Handled: [.. _handled.Take(Limits.RpcListCountMax).Select(ByteString.FromText)]);
        position.IsBroken |= request.Position is null;
        _hasPositions = false;
        _events = await OpenAsync(request, OnEvent).ConfigureAwait(false);

        // An agent that resumes streams has sent a position by now.
        if (!_hasPositions)
        {
            (position.Value, position.IsBroken) = (null, true);
        }
    }

    private async Task StopEventsAsync()
    {
        if (_events is { } stream)
        {
            _events = null;
            await connection.Stop(stream).ConfigureAwait(false);
        }
    }

    private async Task PauseAsync()
    {
        try
        {
            await SetPausedAsync(true).ConfigureAwait(false);
            await _pace.WaitAsync(connection).ConfigureAwait(false);
            await SetPausedAsync(false).ConfigureAwait(false);
            await (connection.Closed.IsCompleted ? Task.CompletedTask : UpdateAsync()).ConfigureAwait(false);
        }
        catch (ClusterException)
        {
            // The next session resumes the stream.
            connection.Close();
        }
    }

    private async Task SetPausedAsync(bool isPaused)
    {
        await _turn.WaitAsync().ConfigureAwait(false);
        try
        {
            _isPaused = isPaused && _events is not null;
            await (isPaused ? StopEventsAsync() : Task.CompletedTask).ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task UpdateQueriesAsync(IReadOnlySet<string> names)
    {
        foreach (string name in _queries.Keys.Where(name => !names.Contains(name)).ToList())
        {
            _queries.Remove(name, out ulong stream);
            await connection.Stop(stream).ConfigureAwait(false);
        }

        foreach (string name in names.Where(name => !_queries.ContainsKey(name)))
        {
            // A read-only token may open the stream, but its answers would be refused. No query has the ID 0.
            RpcResponse probe = await connection.Call(RpcCommands.Respond, new(0, null)).ConfigureAwait(false);
            if (probe.Error == RpcNames.ReadOnlyToken)
            {
                AgentErrors.Check(probe);
            }

            // A filter cannot express a comma.
            string filter = name.Contains(',', StringComparison.Ordinal) ? "query" : "query:" + name;
            StreamRequest request = new(ByteString.FromText(filter), WantsReports: true);
            _queries[name] = await OpenAsync(request, body => OnQuery(name, body)).ConfigureAwait(false);
        }
    }

    private async Task<ulong> OpenAsync(StreamRequest request, RecordReader reader)
    {
        RpcResponse reply =
            AgentErrors.Check(await connection.Call(RpcCommands.Stream, request, reader).ConfigureAwait(false));

        // HashiCorp Serf starts the stream after its reply, but before the next command.
        await connection.Ping().ConfigureAwait(false);
        return reply.Sequence;
    }

    private bool OnEvent(byte[] body)
    {
        ReceivedEvent record = AgentConnection.Read<ReceivedEvent>(body);

        // HashiCorp Serf drops what a client reads too slowly. After such a step, it accepts no earlier event either.
        bool skips = InfersGaps && _latestTime > 0 && record.LamportTime > _latestTime + Limits.PeerEventTimeCount;
        _latestTime = Math.Max(_latestTime, record.LamportTime);
        if (record.Kind == RpcNames.Gap || skips)
        {
            feed.DeliverGap();
        }

        if (record.Position is not null)
        {
            (position.Value, _hasPositions) = (record.Position, true);
        }

        if (record.Kind is RpcNames.Gap or RpcNames.Position)
        {
            return true;
        }

        feed.Deliver(new ClusterEvent(record.Name.ToString(), record.Payload, Sender: null, IsGap: false));
        if (!record.IsLate)
        {
            _pace.Reset();
        }
        else if (_pace.MustPause)
        {
            // Records that are on their way are ignored, and sent again.
            _ = Task.Run(PauseAsync);
            return false;
        }

        return true;
    }

    private bool OnQuery(string name, byte[] body)
    {
        ReceivedEvent query = AgentConnection.Read<ReceivedEvent>(body);
        if (query.Name.ToString() == name)
        {
            feed.TryAsk(
                new ClusterQuery(name, query.Payload),
                query.Timeout > TimeSpan.Zero ? query.Timeout : _handlerTimeoutDefault,
                answer => _ = RespondAsync(query, answer));
        }

        return true;
    }

    private async Task RespondAsync(ReceivedEvent query, QueryAnswer answer)
    {
        try
        {
            string? reason = answer.Failure is not null ? RpcNames.Failed
                : answer.Payload.Length > AnswerSizeMax ? RpcNames.TooLong
                : null;
            if (reason is null)
            {
                RpcResponse reply =
                    await connection.Call(RpcCommands.Respond, new(query.Id, answer.Payload)).ConfigureAwait(false);
                reason = AgentErrors.IsTooLarge(reply) ? RpcNames.TooLong : null;
                if (reply.Error.Length > 0)
                {
                    Warn(query, reply.Error);
                }
            }
            else if (reason == RpcNames.TooLong)
            {
                Warn(query, $"the answer has {answer.Payload.Length} bytes");
            }

            // An agent that sends no timeout would take the report for an answer.
            if (reason is not null && query.Timeout > TimeSpan.Zero)
            {
                RespondRequest report = new(query.Id, Encoding.UTF8.GetBytes(answer.Failure ?? ""), reason);
                await connection.Call(RpcCommands.Respond, report).ConfigureAwait(false);
            }
        }
        catch (ClusterException exception)
        {
            Warn(query, exception.Message);
        }
    }

    private void Warn(ReceivedEvent query, string reason) =>
        feed.Log.Write(LogLevel.Warn, $"serf: Cannot answer the query '{query.Name}': {reason}");
}
