using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Net.Sockets;
using System.Threading;
using Serf.Agent.Configuration;
using Serf.Host;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Net.Dns;
using Serf.Net.Mdns;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Discovery;

/// <summary>
/// Discovery by multicast DNS (docs/protocol/agent.md#mdns-discovery): answers questions about this node,
/// searches for other nodes once a minute, and joins them. Created on the main thread and used on the node
/// thread.
/// </summary>
internal sealed class MdnsDiscovery(
    MdnsSettings settings, MdnsService service, MdnsJoiner.IHost host, NodeMailbox mailbox, IEntropy entropy)
    : ILoopTimer, IDisposable
{
    /// <summary>
    /// Messages of multicast DNS that wait for the node's thread: enough for a large network's answers to one
    /// question, and few compared with the packets of gossip.
    /// </summary>
    private const int WaitingCountMax = 256;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan _pollTime = TimeSpan.FromSeconds(1);

    private readonly MdnsJoiner _joiner = new(host, service.Address);
    private readonly MdnsResponder _responder = new(service);
    private readonly MdnsReplyLimit _replies = new();
    private readonly MdnsCollector _collector = new(service);
    private readonly List<MdnsSocket> _listeners = [];
    private readonly List<MdnsSocket> _requesters = [];
    private readonly List<NodeAddress> _found = [];
    private Instant _pollAt;
    private Instant _pollEnd = Instant.Never;
    private string _lastError = "";
    private volatile bool _isPolling;
    private bool _isOver;

    public Instant NextDeadline =>
        _isOver ? Instant.Never : Instant.Min(_joiner.NextDeadline, Instant.Min(_pollAt, _pollEnd));

    /// <summary>Node thread: changes the address in answers.</summary>
    public void ChangeAddress(in NodeAddress address) => service.Address = address.Canonical();

    /// <summary>The records of this node.</summary>
    /// <exception cref="SerfException">See <see cref="StartStep.Discovery"/>.</exception>
    public static MdnsService CreateService(AgentOptions options, in NodeAddress address)
    {
        string cluster = options.Mdns.Cluster;

        // The original starts with such a name, but finds nobody and is not found.
        return MdnsService.CreateOrNull(
            cluster, options.Get(Settings.NodeName), Libc.HostName(out _), address)
            ?? throw new SerfException($"the cluster name '{cluster}' does not fit into a DNS name");
    }

    /// <summary>Main thread: opens the listeners. <see cref="Start"/> starts them.</summary>
    /// <exception cref="SerfException">See <see cref="StartStep.Discovery"/>.</exception>
    public static MdnsDiscovery Open(
        MdnsSettings settings, MdnsService service, MdnsJoiner.IHost host, NodeMailbox mailbox, IEntropy entropy)
    {
        MdnsDiscovery discovery = new(settings, service, host, mailbox, entropy);
        if (settings.TryFindInterface(out uint index))
        {
            discovery.OpenSockets(discovery._listeners, index, listens: true);
        }

        return discovery._listeners.Count > 0
            ? discovery
            : throw new SerfException("no multicast listeners could be started");
    }

    /// <summary>Node thread, once, after this was added to the loop.</summary>
    public void Start() => _listeners.ForEach(Receive);

    public void Advance(Instant now)
    {
        if (_isOver)
        {
            return;
        }

        if (now >= _pollEnd)
        {
            EndPoll();
        }

        if (now >= _pollAt)
        {
            _pollAt = now + _pollInterval;
            if (host.MayJoin)
            {
                Poll(now);
            }
        }

        _joiner.Advance(now);
    }

    /// <summary>Announces that the node leaves, and stops.</summary>
    public void Leave()
    {
        if (_isOver)
        {
            return;
        }

        _isOver = true;
        EndPoll();
        foreach (MdnsSocket listener in _listeners)
        {
            if (settings.Asks(listener.IsIPv4))
            {
                _ = listener.SendToGroup(_responder.Goodbye());
            }
        }
    }

    /// <summary>Closes all sockets, after the node thread has ended.</summary>
    public void Dispose()
    {
        _isOver = true;
        EndPoll();
        _listeners.ForEach(static listener => listener.Dispose());
    }

    private void OpenSockets(List<MdnsSocket> sockets, uint interfaceIndex, bool listens)
    {
        foreach (bool isIPv4 in (bool[])[true, false])
        {
            try
            {
                if (listens || settings.Asks(isIPv4))
                {
                    sockets.Add(MdnsSocket.Open(isIPv4, interfaceIndex, listens));
                }
            }
            catch (SocketException)
            {
                // One family is enough.
            }
        }
    }

    // The datagrams arrive on other threads. Most mDNS datagrams on a network do not concern this node, and
    // are not copied.
    private void Receive(MdnsSocket socket)
    {
        int waitingCount = 0;
        socket.Start((in NodeAddress source, uint scope, ReadOnlySpan<byte> packet) =>
        {
            if (Volatile.Read(ref waitingCount) < WaitingCountMax
                && (_isPolling || MdnsResponder.IsQuestion(packet)))
            {
                Interlocked.Increment(ref waitingCount);
                NodeAddress sender = source;
                byte[] message = packet.ToArray();
                mailbox.PostAtOnce(now =>
                {
                    Interlocked.Decrement(ref waitingCount);
                    Receive(socket, sender, scope, message, now);
                });
            }
        });
    }

    /// <param name="scope">The interface of a link-local source; otherwise 0.</param>
    private void Receive(
        MdnsSocket socket, in NodeAddress source, uint scope, ReadOnlySpan<byte> message, Instant now)
    {
        if (_isOver || !host.MayJoin)
        {
            return;
        }

        if (MdnsResponder.IsQuestion(message))
        {
            if (_listeners.Contains(socket))
            {
                Answer(socket, source, scope, message, now);
            }
        }
        else if (_isPolling)
        {
            Collect(message, now);
        }
    }

    private void Answer(
        MdnsSocket socket, in NodeAddress source, uint scope, ReadOnlySpan<byte> question, Instant now)
    {
        _responder.HandleQuery(question);
        if (!_responder.Plain.IsEmpty && _replies.Allows(source, now))
        {
            socket.Send(source, scope, _responder.Plain);
        }

        if (!_responder.Echoing.IsEmpty && _replies.Allows(source, now))
        {
            socket.Send(source, scope, _responder.Echoing);
        }
    }

    private void Collect(ReadOnlySpan<byte> message, Instant now)
    {
        _found.Clear();
        _collector.Accept(message, _found);
        foreach (NodeAddress address in _found)
        {
            _joiner.Found(address, now);
        }

        while (_collector.TryTakeQuestion(out ReadOnlySpan<byte> name))
        {
            // Any record will do. The original asks for a type that it does not answer itself.
            Ask(name, DnsMessage.TypeAny, out _);
        }
    }

    private void Poll(Instant now)
    {
        _collector.Clear();
        _joiner.BeginPoll();
        if (settings is { DisableIPv4: true, DisableIPv6: true })
        {
            LogFailure(LogLevel.Err, "Must enable at least one of IPv4 and IPv6 querying");
            return;
        }

        OpenRequesters();
        _isPolling = true;
        bool sent = Ask(service.Service, DnsMessage.TypePtr, out string? error);
        error = _requesters.Count == 0 ? "failed to bind to any unicast udp port" : error;
        if (!sent)
        {
            EndPoll();
            LogFailure(LogLevel.Err, error!);
            return;
        }

        _pollEnd = now + _pollTime;
        LogHalfFailure(error);
    }

    private void OpenRequesters()
    {
        if (!settings.TryFindInterface(out uint index))
        {
            return;
        }

        // An interface that was removed and recreated has a different index.
        foreach (MdnsSocket listener in _listeners)
        {
            listener.Join(index);
        }

        OpenSockets(_requesters, index, listens: false);
        _requesters.ForEach(Receive);
    }

    /// <param name="error">The first error, even if the other address family has sent the question.</param>
    /// <returns>Whether the question was sent at all.</returns>
    private bool Ask(ReadOnlySpan<byte> name, ushort type, out string? error)
    {
        Span<byte> query = stackalloc byte[DnsMessage.QuerySizeMax];
        Span<byte> id = stackalloc byte[2];
        entropy.Fill(id);
        int size = DnsMessage.WriteQuery(query, BinaryPrimitives.ReadUInt16BigEndian(id), 0, name, type);
        error = null;
        bool sent = false;
        foreach (MdnsSocket requester in _requesters)
        {
            string? one = requester.SendToGroup(query[..size]);
            sent |= one is null;
            error ??= one;
        }

        return sent;
    }

    private void EndPoll()
    {
        _isPolling = false;
        _pollEnd = Instant.Never;
        _requesters.ForEach(static requester => requester.Dispose());
        _requesters.Clear();
    }

    // In a network without IPv4 or without IPv6, that half of each poll fails. Repeats are not logged.
    private void LogHalfFailure(string? error)
    {
        string kind = error is null ? "" : error[..Math.Min(error.Length, "write udp4".Length)];
        if (kind.Length > 0 && kind != _lastError)
        {
            LogFailure(LogLevel.Debug, error!);
        }

        _lastError = kind;
    }

    private void LogFailure(LogLevel level, string reason) =>
        host.Log.Write(level, "agent.mdns: Failed to poll for new hosts: " + reason);
}

/// <summary>The settings of discovery by multicast DNS.</summary>
/// <param name="Cluster">Empty for no discovery.</param>
/// <param name="Interface">Empty for the interface that the system chooses.</param>
/// <param name="DisableIPv4">Whether to send no questions over IPv4. The agent still answers them.</param>
/// <param name="DisableIPv6">The same for IPv6.</param>
internal sealed record MdnsSettings(
    string Cluster = "", string Interface = "", bool DisableIPv4 = false, bool DisableIPv6 = false)
{
    public bool IsOn => Cluster.Length > 0;

    public bool Asks(bool isIPv4) => !(isIPv4 ? DisableIPv4 : DisableIPv6);

    /// <param name="index">
    /// The kernel's number of the interface; 0 for the one that the system chooses.
    /// </param>
    /// <returns>False if the interface does not exist now.</returns>
    public bool TryFindInterface(out uint index)
    {
        index = Interface.Length == 0 ? 0 : Libc.FindInterface(Interface);
        return index != 0 || Interface.Length == 0;
    }
}
