using System;
using System.Collections.Generic;
using System.Net.Sockets;
using Serf.Hosts;
using Serf.Net.Connections;
using Serf.Net.Dns;
using Serf.Primitives;

namespace Serf.Agent.Telemetry;

/// <summary>
/// A connection to a metrics server. statsite uses a stream, and statsd uses datagrams. Each call of
/// <see cref="Open"/> looks up the name.
/// </summary>
internal sealed class MetricConnection(string host, ushort port, bool isStream) : IMetricTransport
{
    private const int SendMillisecondsMax = 2000;

    private Socket? _socket;

    /// <param name="address"><c>HOST:PORT</c>. An empty host means this one.</param>
    /// <returns>Null, or the error.</returns>
    public static string? Create(string address, bool isStream, out MetricConnection? connection)
    {
        string? error = HostPort.Read(address, out string host, out ushort port);
        error ??= port == 0 ? $"address {address}: {HostPort.MissingPort}" : null;
        connection = error is null
            ? new MetricConnection(host.Length == 0 ? "localhost" : host, port, isStream)
            : null;
        return error;
    }

    public string? Open()
    {
        string? error = Resolver.LookUp(host, port, out List<NodeAddress> addresses);
        for (int index = 0; index < addresses.Count && _socket is null; index++)
        {
            error = Connect(addresses[index]);
        }

        return error;
    }

    public string? Send(ReadOnlySpan<byte> lines)
    {
        try
        {
            _ = _socket!.Send(lines);
            return null;
        }
        catch (SocketException exception)
        {
            return "write: " + SocketText.Reason(exception.SocketErrorCode);
        }
    }

    public void Close()
    {
        _socket?.Dispose();
        _socket = null;
    }

    private string? Connect(in NodeAddress address)
    {
        Socket? socket = null;
        try
        {
            AddressFamily family = address.IsIPv4 ? AddressFamily.InterNetwork : AddressFamily.InterNetworkV6;
            socket = isStream
                ? new Socket(family, SocketType.Stream, ProtocolType.Tcp)
                : new Socket(family, SocketType.Dgram, ProtocolType.Udp);
            socket.SendTimeout = SendMillisecondsMax;
            socket.Connect(SocketText.EndPoint(address));
            _socket = socket;
            return null;
        }
        catch (SocketException exception)
        {
            socket?.Dispose();
            return $"connect: {SocketText.Reason(exception.SocketErrorCode)}";
        }
    }
}

/// <summary>A connection to a metrics server. One thread at a time; calls may block.</summary>
internal interface IMetricTransport
{
    /// <returns>Null, or the error.</returns>
    string? Open();

    /// <param name="lines">Whole lines.</param>
    /// <returns>Null, or the error.</returns>
    string? Send(ReadOnlySpan<byte> lines);

    /// <summary>Does nothing if there is no connection.</summary>
    void Close();
}
