using System;
using System.Diagnostics;
using System.Threading;
using System.Threading.Tasks;
using Serf.Native.Front;
using Serf.Primitives.Diagnostics;

namespace Serf.Native.Client;

/// <summary>Keeps a session with the agent: connects and subscribes again, and reports any gap.</summary>
internal sealed class AgentLink
{
    private static readonly TimeSpan _timeoutMax = TimeSpan.FromHours(24);
    private static readonly TimeSpan _pauseMin = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _pauseMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _joinInterval = TimeSpan.FromMilliseconds(100);

    private readonly AgentSearch _address;
    private readonly EventPosition _position = new();
    private readonly string _token;
    private readonly TimeSpan _timeout;
    private readonly bool _connectsLater;
    private readonly TaskCompletionSource _connected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TimeSpan _joinTimeout;
    private readonly ClusterFeed? _handlerFeed;
    private AgentListeners? _listeners;
    private volatile bool _awaitsJoin;
    private long _firstConnectedAt;
    private volatile AgentSession? _session;
    private volatile string _failure = "";
    private long _lostAt;

    public AgentLink(SerfClientOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Timeout, _timeoutMax);
        (_connectsLater, _handlerFeed) = (options.ConnectsLater, options.HandlerFeed);
        (_awaitsJoin, _joinTimeout) = (options.JoinTimeout is not null, options.JoinTimeout ?? default);
        _address = options.Agent is { } agent ? new([agent]) : AgentSearch.Of(options.Target);
        (_token, _timeout, Time) = (options.Token ?? "", options.Timeout, options.Time);
    }

    /// <summary>How long the agent may stay silent.</summary>
    public TimeSpan Timeout => _timeout;

    /// <inheritdoc cref="SerfClientOptions.Time"/>
    public TimeProvider Time { get; }

    /// <summary>When the last session ended, as a timestamp of <see cref="Stopwatch"/>; 0 if none has.</summary>
    public long LostAt => Volatile.Read(ref _lostAt);

    /// <summary>Null while the client has no connection.</summary>
    public AgentSession? Current => _session;

    /// <exception cref="ClusterException">The client has no connection.</exception>
    public AgentSession Session => _session ?? throw AgentErrors.Unreachable(_failure);

    /// <summary>Ends after the feed has stopped, when the connection is closed. It never fails.</summary>
    public Task Completion { get; private set; } = Task.CompletedTask;

    /// <summary>Makes the first connection. Only a client that connects later tries again.</summary>
    public async Task StartAsync(ClusterFeed feed, CancellationToken cancel)
    {
        _listeners = new AgentListeners(this, _handlerFeed ?? feed);
        try
        {
            AgentSession session = await OpenSessionAsync(feed, isLate: false, cancel).ConfigureAwait(false);
            session.Activate();
            Completion = KeepAsync(session, feed);
        }
        catch (ClusterException exception) when (_connectsLater && exception.Error == ClusterError.AgentUnreachable)
        {
            _failure = exception.Message;
            Completion = KeepAsync(null, feed);
            await _connected.Task.WaitAsync(_timeout, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancel.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Tells the present session, if there is one, what the application listens for.</summary>
    public Task ListenAsync() => _session is { } session ? _listeners!.UpdateAsync(session) : Task.CompletedTask;

    public Task<AgentConnection> ConnectAsync(CancellationToken cancel) =>
        _address.ConnectAsync(_token, _timeout, cancel);

    /// <summary>Waits until the agent has been in its cluster once, if the client has a timeout for that.</summary>
    /// <exception cref="ClusterException">The timeout after the first connection has passed.</exception>
    public async ValueTask WaitForJoinAsync(CancellationToken cancel)
    {
        while (_awaitsJoin && Session is { JoinError: not null } session)
        {
            await session.Members.RefreshAsync().WaitOrAbandonAsync(cancel).ConfigureAwait(false);
            if (session.JoinError is { } error)
            {
                await (Stopwatch.GetElapsedTime(_firstConnectedAt) < _joinTimeout
                    ? Task.Delay(_joinInterval, cancel)
                    : throw new ClusterException(ClusterError.JoinFailed, "The agent has not joined: " + error))
                    .ConfigureAwait(false);
            }
        }
    }

    private async Task<AgentSession> OpenSessionAsync(ClusterFeed feed, bool isLate, CancellationToken cancel)
    {
        AgentSession session =
            new(await ConnectAsync(cancel).ConfigureAwait(false), feed, _position) { IsLate = isLate };
        try
        {
            session.Connection.WatchAgent(_timeout);
            await session.StartAsync().WaitOrAbandonAsync(cancel).ConfigureAwait(false);
            _firstConnectedAt = _firstConnectedAt == 0 ? Stopwatch.GetTimestamp() : _firstConnectedAt;

            // In this order, a subscription that is added meanwhile is seen either here or by its own call.
            _session = session;
            await _listeners!.UpdateAsync(session).WaitOrAbandonAsync(cancel).ConfigureAwait(false);
            return session;
        }
        catch (Exception)
        {
            _session = null;
            await session.CloseAsync().ConfigureAwait(false);
            await _listeners!.CloseAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task KeepAsync(AgentSession? session, ClusterFeed feed)
    {
        try
        {
            TimeSpan pause = _pauseMin;
            while (true)
            {
                long start = Stopwatch.GetTimestamp();
                await (session is null ? Task.CompletedTask : FollowAsync(session, feed)).ConfigureAwait(false);
                feed.SetState(ClusterState.Reconnecting);
                feed.Log.Write(LogLevel.Warn, "serf: " + _failure);

                // An agent that drops every connection at once is not asked faster than one that is down.
                pause = Stopwatch.GetElapsedTime(start) > _pauseMax ? _pauseMin : pause;
                AgentSession? next = null;
                while (next is null)
                {
                    await Task.Delay(pause * (0.5 + (Random.Shared.NextDouble() / 2)), feed.Stopping)
                        .ConfigureAwait(false);
                    pause = 2 * pause < _pauseMax ? 2 * pause : _pauseMax;
                    next = await TryOpenSessionAsync(feed).ConfigureAwait(false);
                }

                // Only now, so that whatever the application reloads at the gap is followed by all later events.
                session = next;
                if (_position.IsBroken)
                {
                    feed.DeliverGap();
                }

                session.Activate();
                _connected.TrySetResult();
                feed.Log.Write(LogLevel.Info, $"serf: Connected to the agent at {_address}");
            }
        }
        catch (OperationCanceledException) when (feed.Stopping.IsCancellationRequested)
        {
            // The client is disposed.
        }
        catch (Exception exception)
        {
            feed.Fail(new(ClusterError.NodeFailed, "The client has stopped: " + exception.Message, exception));
        }
    }

    private async Task FollowAsync(AgentSession session, ClusterFeed feed)
    {
        Task following = session.Members.FollowAsync(session.Ended);
        try
        {
            Task ended = await Task.WhenAny(following, session.Connection.Closed).WaitAsync(feed.Stopping)
                .ConfigureAwait(false);
            _failure = ended == following
                ? following.Exception!.GetBaseException().Message
                : session.Connection.Closed.Result.Message;
        }
        finally
        {
            Volatile.Write(ref _lostAt, Stopwatch.GetTimestamp());
            _awaitsJoin &= session.JoinError is not null;
            _session = null;
            await session.CloseAsync().ConfigureAwait(false);
            await _listeners!.CloseAsync().ConfigureAwait(false);
            await following.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _position.IsBroken = _position.Value is null;
        }
    }

    private async Task<AgentSession?> TryOpenSessionAsync(ClusterFeed feed)
    {
        try
        {
            return await OpenSessionAsync(feed, isLate: true, feed.Stopping).ConfigureAwait(false);
        }
        catch (ClusterException exception)
        {
            LogLevel level = exception.Message == _failure ? LogLevel.Debug : LogLevel.Warn;
            feed.Log.Write(level, "serf: " + exception.Message);
            _failure = exception.Message;
            return null;
        }
    }
}
