using System;
using System.Collections.Generic;
using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Threading;
using Serf.Cluster;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Net.Dns;

/// <summary>
/// Resolves join addresses. A name is looked up in the thread pool, which nothing else uses, so that a slow
/// name server does not delay the node.
/// </summary>
/// <remarks>
/// A name is looked up in the hosts file and then by <see cref="NameServers"/>. If neither has an answer, the
/// C library is asked (docs/protocol/agent.md#hostnames).
/// </remarks>
/// <param name="report">Receives, on a worker thread, why no name server knew an address.</param>
/// <param name="stepLimit">The timeout for each of dialing, asking and reading.</param>
internal sealed class Resolver(Action<string> report, ResolverFiles files, TimeSpan stepLimit) : IDisposable
{
    /// <summary>Joins that wait for addresses of names, some of them after their client has gone.</summary>
    public const int RequestCountMax = 256;

    /// <summary>
    /// Time limit for each step of a lookup of one name over TCP: to connect to the name server, to send the
    /// questions, and to read the answers.
    /// </summary>
    private const int NameServerStepMillisecondsMax = 2000;

    private readonly CancellationTokenSource _stop = new();
    private readonly HashSet<string> _silent = new(StringComparer.OrdinalIgnoreCase);
    private int _requestCount;

    public Resolver(Action<string> report)
        : this(report, new ResolverFiles(), TimeSpan.FromMilliseconds(NameServerStepMillisecondsMax))
    {
    }

    /// <summary>
    /// Drops waiting requests and aborts questions to name servers. No callback begins after this. A lookup
    /// of the C library cannot be aborted; its thread does not keep the process alive.
    /// </summary>
    public void Dispose() => _stop.Cancel();

    /// <summary>Resolves addresses on a worker thread.</summary>
    /// <param name="defaultPort">The port of an address that names none.</param>
    /// <param name="completed">Called once, on the worker thread, with the targets in the order of
    /// <paramref name="texts"/>. It may block for a while.</param>
    /// <returns>False if too many requests wait. Nothing is called then.</returns>
    public bool TryBegin(
        IReadOnlyList<string> texts, ushort defaultPort, Action<IReadOnlyList<JoinTarget>> completed)
    {
        if (_stop.IsCancellationRequested
            || Interlocked.Increment(ref _requestCount) > RequestCountMax)
        {
            Interlocked.Decrement(ref _requestCount);
            return false;
        }

        ThreadPool.UnsafeQueueUserWorkItem(
            _ =>
            {
                IReadOnlyList<JoinTarget> targets =
                    _stop.IsCancellationRequested ? [] : Resolve(texts, defaultPort);
                if (!_stop.IsCancellationRequested)
                {
                    completed(targets);
                }

                Interlocked.Decrement(ref _requestCount);
            },
            null);
        return true;
    }

    /// <summary>Resolves addresses on the calling thread.</summary>
    public IReadOnlyList<JoinTarget> Resolve(IReadOnlyList<string> texts, ushort defaultPort)
    {
        NameServers servers = new(files, stepLimit, _silent, _stop.Token);
        return JoinAddress.Resolve(
            texts,
            defaultPort,
            (string host, ushort port, out List<NodeAddress> addresses, out bool isUnknown) =>
                Resolve(servers, host, port, out addresses, out isUnknown));
    }

    /// <summary>Looks up an IP address, <c>localhost</c> or a name that the C library knows.</summary>
    /// <param name="addresses">At least one, unless there is a fault.</param>
    /// <returns>Null, or <c>lookup NAME: no such host</c>.</returns>
    public static string? LookUp(string host, ushort port, out List<NodeAddress> addresses) =>
        LookUp(host, port, out addresses, out _);

    /// <param name="isUnknown">The host does not exist, or has no address.</param>
    private static string? LookUp(
        string host, ushort port, out List<NodeAddress> addresses, out bool isUnknown)
    {
        addresses = [];
        isUnknown = false;
        if (JoinAddress.TryReadAddress(host, port, out NodeAddress literal))
        {
            addresses.Add(literal);
            return null;
        }

        try
        {
            foreach (IPAddress ip in JoinAddress.IsName(host) ? HostNames.Find(host) : [])
            {
                NodeAddress address = NodeAddress.FromIp(ip, port).Canonical();
                if (!addresses.Contains(address))
                {
                    addresses.Add(address);
                }
            }

            isUnknown = addresses.Count == 0;
            return isUnknown ? NoSuchHost(host) : null;
        }
        catch (SocketException exception)
        {
            isUnknown = exception.SocketErrorCode is SocketError.HostNotFound or SocketError.NoData;
            return isUnknown ? NoSuchHost(host)
                : exception.SocketErrorCode == SocketError.TryAgain
                ? $"lookup {host}: Temporary failure in name resolution"
                : $"lookup {host}: server misbehaving";
        }
    }

    private static string NoSuchHost(string host) => $"lookup {host}: no such host";

    private string? Resolve(
        NameServers servers, string host, ushort port, out List<NodeAddress> addresses, out bool isUnknown)
    {
        addresses = [];
        isUnknown = false;
        if (!JoinAddress.IsName(host) || JoinAddress.TryReadAddress(host, port, out _))
        {
            return LookUp(host, port, out addresses, out isUnknown);
        }

        addresses = HostsFile.Find(files.Hosts, host, port);
        string? error = addresses.Count > 0 ? null : servers.LookUp(host, port, out addresses);
        if (error is null)
        {
            return null;
        }

        if (_stop.IsCancellationRequested)
        {
            return $"lookup {host}: operation was canceled";
        }

        // The C library would wait for a domain that is silent, and then report a temporary failure.
        if (servers.IsDenied)
        {
            isUnknown = true;
            return NoSuchHost(host);
        }

        report($"memberlist: no address of {host} over TCP, asking the C library: {error}");
        return LookUp(host, port, out addresses, out isUnknown);
    }
}

/// <summary>Looks up names with the C library, without the name service plug-ins of the host: a static
/// program crashes when it loads them.</summary>
internal static class HostNames
{
    // Under the JIT the program is not static.
    static HostNames() => _ = RuntimeFeature.IsDynamicCodeSupported || Libc.SetNameService();

    /// <summary>Blocks until the lookup ends; there is no timeout.</summary>
    /// <exception cref="SocketException">The name does not exist, or no server answered.</exception>
    /// <exception cref="ArgumentException">The text cannot be a name.</exception>
    public static IPAddress[] Find(string host) => System.Net.Dns.GetHostAddresses(host);
}
