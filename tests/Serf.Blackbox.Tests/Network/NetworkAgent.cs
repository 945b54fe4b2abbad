using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using Serf.Blackbox.Endurance;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Network;

/// <summary>An agent on a host, with its log and the events that it has delivered.</summary>
public sealed class NetworkAgent : IDisposable
{
    private readonly NetworkHost _host;
    private readonly int _rpcPort;
    private readonly string[] _command;
    private readonly FileStream _output;
    private readonly StreamWriter _file;
    private readonly List<byte> _line = [];
    private readonly ConcurrentQueue<LogLine> _log = [];
    private SerfProcess _process;
    private RpcConnection? _control;
    private double _lastOutput;

    /// <param name="path">The path of its files, without an extension.</param>
    /// <param name="command">The program and its arguments, without the RPC address.</param>
    public NetworkAgent(int node, NetworkHost host, int rpcPort, string path, string[] command)
    {
        Node = node;
        _host = host;
        _rpcPort = rpcPort;

        // An hour of output is too much to keep in memory.
        _output = new FileStream($"{path}.out", FileMode.Create, FileAccess.ReadWrite, FileShare.ReadWrite);
        _file = new StreamWriter($"{path}.log") { AutoFlush = true };
        _command = ["-c", "exec \"$@\" >>\"$0\" 2>&1", _output.Name, .. host.Inside, .. command, $"-rpc-addr=127.0.0.1:{rpcPort}"];
        _process = new SerfProcess("sh", _command);
    }

    public int Node { get; }

    public string Name => NetworkTopology.Name(Node);

    /// <summary>The log without the line for each event.</summary>
    public IEnumerable<LogLine> Log => _log;

    /// <summary>When each event was first delivered.</summary>
    public ConcurrentDictionary<string, double> Arrivals { get; } = [];

    /// <summary>The time of an exit is that of the last line of output.</summary>
    public List<(double At, int Code, double Restart)> Exits { get; } = [];

    public RpcConnection Connect() => _host.Connect(_rpcPort);

    /// <summary>Waits until the agent has started, and records its events from then on.</summary>
    public void Follow()
    {
        Eventually.True(
            $"{_output.Name} answers", TimeSpan.FromMinutes(1), () => Alive() > 0, () => string.Join('\n', _log.TakeLast(20)));
        RpcConnection stream = Connect();
        stream.Call("stream", new() { ["Type"] = "user" });
        new Thread(() => Record(stream)) { IsBackground = true }.Start();
    }

    /// <returns>Whether the agent had exited, and has been started again.</returns>
    public bool Restart()
    {
        if (!_process.HasExited)
        {
            return false;
        }

        Exits.Add((_lastOutput, _process.ExitCode, EnduranceClock.Now));
        _process.Dispose();
        _process = new SerfProcess("sh", _command);
        Follow();
        return true;
    }

    /// <returns>The number of members that the agent lists as alive; 0 if it does not answer.</returns>
    public int Alive()
    {
        try
        {
            _control ??= Connect();
            return ((IEnumerable<object?>)_control.Call("members", hasReplyBody: true).Body!["Members"]!)
                .Count(member => ((Dictionary<string, object?>)member!)["Status"] is "alive");
        }
        catch (Exception fault) when (fault is IOException or SocketException)
        {
            _control?.Dispose();
            _control = null;
            return 0;
        }
    }

    /// <summary>Gives each new line of the output the current time.</summary>
    public void ReadLog()
    {
        for (int next = _output.ReadByte(); next >= 0; next = _output.ReadByte())
        {
            if (next != '\n')
            {
                _line.Add((byte)next);
                continue;
            }

            LogLine line = new(EnduranceClock.Now, Encoding.UTF8.GetString([.. _line]).Trim());
            _line.Clear();
            _lastOutput = line.At;
            if (!line.Text.Contains("Received event: user", StringComparison.Ordinal))
            {
                _log.Enqueue(line);
                _file.WriteLine($"{EnduranceClock.Text(line.At)} {line.Text}");
            }
        }
    }

    public void Dispose()
    {
        _process.Dispose();
        _control?.Dispose();
        _output.Dispose();
        _file.Dispose();
        File.Delete(_output.Name);
    }

    private void Record(RpcConnection stream)
    {
        using (stream)
        {
            try
            {
                // An agent can be without events for longer than the usual timeout.
                stream.WaitWithoutTimeout();
                while (true)
                {
                    object? payload = stream.Receive(hasBody: true).Body!["Payload"];
                    string text = payload as string ?? Encoding.ASCII.GetString((byte[])payload!);
                    Arrivals.TryAdd(text.Split(' ')[0], EnduranceClock.Now);
                }
            }
            catch (IOException)
            {
                // The agent has ended.
            }
        }
    }
}
