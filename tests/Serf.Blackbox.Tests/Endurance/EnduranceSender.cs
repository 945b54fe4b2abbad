using System;
using System.Collections.Generic;
using System.IO;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Endurance;

/// <summary>An event that was given to an agent.</summary>
/// <param name="Payload">The sender and its number: "n1:20".</param>
/// <param name="Start">When the request was sent.</param>
/// <param name="At">When the agent answered, or did not.</param>
/// <param name="IsConfirmed">The agent has answered with success. Any other event may have been accepted or not.</param>
public sealed record SentEvent(string Payload, int Number, double Start, double At, bool IsConfirmed);

/// <summary>Sends numbered events through one node, the next one after the answer to the last.</summary>
public sealed class EnduranceSender
{
    private const int PaddingMax = 400;

    private readonly string _name;
    private readonly Func<RpcConnection> _connect;
    private readonly double _pause;
    private readonly Random _chance;
    private readonly List<SentEvent> _sent = [];
    private readonly Thread _thread;
    private volatile bool _isOver;

    public EnduranceSender(string name, Func<RpcConnection> connect, double rate, int seed)
    {
        _name = name;
        _connect = connect;
        _pause = 1 / rate;
        _chance = new Random(seed);
        _thread = new Thread(Send) { IsBackground = true };
        _thread.Start();
    }

    public string Name => _name;

    /// <summary>All events so far, in their order.</summary>
    public SentEvent[] Sent
    {
        get
        {
            lock (_sent)
            {
                return [.. _sent];
            }
        }
    }

    public void End()
    {
        _isOver = true;
        _thread.Join();
    }

    private void Send()
    {
        RpcConnection? connection = null;
        while (!_isOver)
        {
            // Events come at random times, at the rate that was asked for.
            Thread.Sleep(TimeSpan.FromSeconds(_pause * 2 * _chance.NextDouble()));
            connection ??= Connect();
            if (connection is not null && !TrySend(connection))
            {
                connection.Dispose();
                connection = null;
            }
        }

        connection?.Dispose();
    }

    private RpcConnection? Connect()
    {
        try
        {
            return _connect();
        }
        catch (Exception fault) when (IsExpected(fault))
        {
            return null;
        }
    }

    /// <returns>Whether the connection can be used again.</returns>
    private bool TrySend(RpcConnection connection)
    {
        int number = _sent.Count + 1;
        string payload = $"{_name}:{number}";
        string padding = new('x', _chance.Next(PaddingMax));
        double start = EnduranceClock.Now;
        bool isAnswered = false;
        bool isConfirmed = false;
        try
        {
            isConfirmed = connection.Call("event", new()
            {
                ["Name"] = number % EnduranceHandlers.JobInterval == 0 ? EnduranceHandlers.Job : "note",
                ["Payload"] = Encoding.ASCII.GetBytes($"{payload} {padding}"),
                ["Coalesce"] = false,
            }).Error.Length == 0;
            isAnswered = true;
        }
        catch (Exception fault) when (IsExpected(fault))
        {
            // The agent may have accepted the event nevertheless.
        }

        lock (_sent)
        {
            _sent.Add(new SentEvent(payload, number, start, EnduranceClock.Now, isConfirmed));
        }

        return isAnswered;
    }

    private static bool IsExpected(Exception fault) =>
        fault is IOException or SocketException or InvalidOperationException or InvalidDataException;
}
