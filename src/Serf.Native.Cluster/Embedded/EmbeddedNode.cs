using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Net;
using System.Net.Sockets;
using System.Runtime.ExceptionServices;
using System.Security.Cryptography;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster;
using Serf.Hosts;
using Serf.Native.Front;
using Serf.Native.Node;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim;
using Serf.Wire.Crypto;

namespace Serf.Native.Embedded;

/// <summary>
/// A node on a thread of its own. That thread waits only for its sockets, runs no user code, and does not need the
/// thread pool. Any exception on it stops the node, and nothing else.
/// </summary>
internal sealed class EmbeddedNode : NodeBackend, INodePlatform, IEntropy
{
    /// <summary>Items that run before the sockets and timers have their turn.</summary>
    private const int ItemCountMax = 256;

    // Minimum lateness that counts as lost time. Waits are rounded up by less.
    private static readonly TimeSpan _lagMin = TimeSpan.FromMilliseconds(3);
    private static readonly TimeSpan _diskTimeout = TimeSpan.FromSeconds(30);
    private static readonly byte[] _signal = [0];

    private readonly NodeSettings _settings;
    private readonly (string Host, ushort Port) _bind;
    private readonly (string Host, ushort Port)? _advertise;
    private readonly string? _directoryPath;
    private readonly bool _allowsUnencrypted;
    private readonly ConcurrentQueue<Action<Instant>> _items = new();
    private readonly BlockingWorker _disk;
    private readonly BlockingWorker _names;
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Thread? _thread;
    private DataDirectory? _directory;
    private GossipNetwork? _network;

    // Connected to itself, so it receives from nobody else.
    private Socket? _wakeup;
    private int _isAsleep;

    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public EmbeddedNode(SerfNodeOptions options)
        : base((options ?? throw new ArgumentNullException(nameof(options))).NewSigner(TimeProvider.System))
    {
        _settings = new NodeSettings(options);
        _bind = HostAddresses.Parse(options.Bind, HostAddresses.DefaultPort, nameof(options.Bind));
        _advertise = string.IsNullOrEmpty(options.Advertise)
            ? null
            : HostAddresses.Parse(options.Advertise, 0, nameof(options.Advertise));
        _directoryPath = string.IsNullOrEmpty(options.DataDirectory) ? null : Path.GetFullPath(options.DataDirectory);
        _allowsUnencrypted = options.AllowUnencrypted;
        _disk = new BlockingWorker("serf disk", Rethrow);
        _names = new BlockingWorker("serf names", Rethrow);
    }

    public Instant Now => new(Stopwatch.GetElapsedTime(0).Ticks * TimeSpan.NanosecondsPerTick);

    public long WallTime => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    public IEntropy Entropy => this;

    public override async ValueTask StartAsync(ClusterFeed feed, CancellationToken cancel)
    {
        Thread thread = new(() => Run(feed)) { Name = "serf node", IsBackground = true };
        thread.UnsafeStart();
        _thread = thread;
        await _started.Task.WaitAsync(cancel).ConfigureAwait(false);
    }

    public override async ValueTask DisposeAsync()
    {
        if (_thread is not null)
        {
            Post(now => Runner.Leave(now));
            await _ended.Task.ConfigureAwait(false);
        }
    }

    public override void Post(Action<Instant> work)
    {
        _items.Enqueue(work);
        if (Interlocked.Exchange(ref _isAsleep, 0) == 0)
        {
            return;
        }

        try
        {
            _wakeup!.Send(_signal, SocketFlags.None, out _);
        }
        catch (ObjectDisposedException)
        {
            // The node has stopped.
        }
    }

    public void RunOnDisk(Action work) => _disk.Run(work);

    public void Resolve(IReadOnlyList<string> addresses, Action<IReadOnlyList<JoinTarget>, Instant> found)
    {
        ushort port = _bind.Port == 0 ? HostAddresses.DefaultPort : _bind.Port;
        if (JoinAddress.CanAnswerAtOnce(addresses, port))
        {
            LookUp();
        }
        else
        {
            _names.Run(LookUp);
        }

        void LookUp()
        {
            List<JoinTarget> targets = JoinAddress.Resolve(addresses, port, HostAddresses.LookUp);
            Post(now => found(targets, now));
        }
    }

    public void Fill(Span<byte> destination) => RandomNumberGenerator.Fill(destination);

    private void Rethrow(Exception exception) => Post(_ => ExceptionDispatchInfo.Throw(exception));

    private void Run(ClusterFeed feed)
    {
        Exception? failure;
        try
        {
            Open(feed);
            _started.SetResult();
            Serve();
            failure = Runner.Failure;
        }
        catch (Exception exception)
        {
            failure = exception is ClusterException or ArgumentException && !_started.Task.IsCompleted
                ? exception
                : new ClusterException(ClusterError.NodeFailed, "The node has failed: " + exception.Message, exception);
        }

        try
        {
            Close(feed, failure);
        }
        catch (Exception exception)
        {
            feed.Log.Write(LogLevel.Err, "serf: Failed to close the node", exception);
        }
        finally
        {
            _ = failure is not null && _started.TrySetException(failure);
            _ended.SetResult();
        }
    }

    private void Open(ClusterFeed feed)
    {
        NodeAddress bind = HostAddresses.Find(_bind);
        NodeAddress advertise = _advertise is { } given ? HostAddresses.Find(given) : default;
        if (!advertise.IsNone && OwnAddress.Error(advertise, []) is { } error)
        {
            throw new ArgumentException($"Cannot advertise {advertise.IpText()}: {error}.");
        }

        NodeFiles? files = WithDirectory(() =>
            _directoryPath is null ? null : new NodeFiles(_directory = new(_directoryPath), this, feed.Log));
        Keyring? keyring = LoadKeys(files);
        if (keyring is null && !_allowsUnencrypted && !IPAddress.IsLoopback(CallArguments.ToEndPoint(bind).Address))
        {
            throw new ArgumentException(
                $"Any host could join a node on {bind}. Set EncryptionKey, or AllowUnencrypted, or bind to loopback.");
        }

        _network = new GossipNetwork(bind, this, feed.Log);
        ushort port = _network.Bound.Port;
        string place = bind.IsUnspecified ? "" : bind.IpText().Replace(':', '.') + "-";
        SwimOptions swim = _settings.Swim with
        {
            Name = _settings.Name.IsEmpty ? ByteString.FromText($"{Dns.GetHostName()}-{place}{port}") : _settings.Name,
            AdvertiseAddress = !advertise.IsNone ? advertise.WithPort(advertise.Port == 0 ? port : advertise.Port)
                : bind.IsUnspecified ? HostAddresses.ChooseOwn(port)
                : _network.Bound,
            BindPort = port,
        };
        _wakeup = new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        _wakeup.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _wakeup.Connect(_wakeup.LocalEndPoint!);
        _wakeup.Blocking = false;
        swim = swim with { Encryption = keyring is null ? null : new(keyring, this, swim.EncryptionVersion) };
        Runner = WithDirectory(() => new NodeRunner(_settings, swim, files, feed, this, _network));
        _network.Start(Runner.Node.Swim);
        Runner.Start(Now);
    }

    private Keyring? LoadKeys(NodeFiles? files)
    {
        Keyring keyring = files is null ? new() : WithDirectory(() => files.LoadKeys(_settings.Keys));
        if (files is null)
        {
            _settings.Keys.ForEach(key => keyring.Add(key));
        }

        return keyring.IsEmpty ? null : keyring;
    }

    private T WithDirectory<T>(Func<T> read)
    {
        try
        {
            return read();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or SerfException)
        {
            throw new ClusterException(
                ClusterError.StorageFailed, $"Cannot use {_directoryPath}: {exception.Message}", exception);
        }
    }

    private void Serve()
    {
        byte[] signal = new byte[1];
        while (!Runner.HasStopped)
        {
            Instant dueAt = Instant.Max(Runner.NextDeadline, Now);
            Interlocked.Exchange(ref _isAsleep, 1);
            if (_network!.Serve(_wakeup!, _items.IsEmpty ? dueAt : default))
            {
                _wakeup!.Receive(signal, SocketFlags.None, out _);
            }

            Volatile.Write(ref _isAsleep, 0);
            for (int count = 0; count < ItemCountMax && _items.TryDequeue(out Action<Instant>? work); count++)
            {
                work(Now);
            }

            // A node that was paused must not blame its peers for the silence.
            Instant now = Now;
            if (now > dueAt && now - dueAt > _lagMin)
            {
                Runner.Node.Swim.RecordLag(now - dueAt, now);
            }

            Runner.Advance(now);
        }
    }

    private void Close(ClusterFeed feed, Exception? failure)
    {
        try
        {
            _network?.Dispose();
            _wakeup?.Dispose();
        }
        finally
        {
            if (_started.Task.IsCompleted && failure is ClusterException reason)
            {
                feed.Fail(reason);
            }
        }

        if (_directory is { } directory)
        {
            // The lock stays until the last write has ended.
            ManualResetEventSlim closed = new();
            _disk.Run(directory.Dispose);
            _disk.Run(closed.Set);
            if (!closed.Wait(_diskTimeout))
            {
                feed.Log.Write(LogLevel.Err, $"serf: The last changes have not been written to {_directoryPath} yet");
            }
        }
    }
}
