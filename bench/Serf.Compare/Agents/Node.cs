using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Net;
using System.Net.Sockets;
using Serf.Compare.Posix;
using Serf.Compare.Rpc;

namespace Serf.Compare.Agents;

/// <summary>A running agent with a loopback address of its own.</summary>
internal sealed class Node : IDisposable
{
    // An agent of this machine may already listen on the well-known ports, at every address.
    public const int GossipPort = 17946;
    public const int RpcPort = 17373;

    private static readonly DirectoryInfo _outputFolder = Directory.CreateTempSubdirectory("serf-compare-");

    private readonly byte[] _ip;
    private readonly NodeHome? _home;
    private readonly string _stateFolder;

    /// <param name="binary">The program.</param>
    /// <param name="number">The number from 0 on, which gives the name and the address.</param>
    /// <param name="flags">More flags, after name, addresses and log level.</param>
    public Node(Binary binary, int number, params IEnumerable<string> flags)
        : this(binary, number, home: null, flags)
    {
    }

    /// <param name="home">Replaces name, addresses and log level; null for none.</param>
    public Node(Binary binary, int number, NodeHome? home, IEnumerable<string> flags)
        : this(binary, number, home, flags, Path.Combine(_outputFolder.FullName, $"state-{Guid.NewGuid():n}"))
    {
    }

    // Measures use the same names, and must not find each other's default stores.
    private Node(Binary binary, int number, NodeHome? home, IEnumerable<string> flags, string stateFolder)
    {
        _stateFolder = stateFolder;
        Binary = binary;
        Number = number;
        _home = home;
        _ip = IpOf(number).GetAddressBytes();
        Address = (home?.Address ?? IpOf(number)).ToString();
        OutputPath = Path.Combine(_outputFolder.FullName, $"{Name}.log");
        string[] settings = home is null
            ? [$"-node={Name}", $"-bind={Gossip}", $"-rpc-addr={Rpc}", "-log-level=err"]
            : [$"-config-dir={home.Directory}"];
        string[] launcher = home is { Variables: [_, ..] } ? ["env", .. home.Variables] : [];
        string[] words = [.. launcher, binary.Path, "agent", .. settings, .. flags];
        StartedAt = Stopwatch.GetTimestamp();
        Process = ChildProcess.Start(words, OutputPath, "STATE_DIRECTORY=" + stateFolder);
    }

    /// <summary>A directory that is deleted at the end of the program.</summary>
    public static string OutputFolder => _outputFolder.FullName;

    public Binary Binary { get; }

    public int Number { get; }

    public string Name => $"n{Number}";

    public string Address { get; }

    public string Gossip => $"{Address}:{GossipPort}";

    public string Rpc => _home is null ? $"{Address}:{RpcPort}" : $"unix://{_home.SocketPath}";

    /// <summary>The file with the output of the agent.</summary>
    public string OutputPath { get; }

    public long StartedAt { get; }

    public ChildProcess Process { get; }

    public static IPAddress IpOf(int number) => new([127, 20, (byte)(number / 250), (byte)((number % 250) + 1)]);

    /// <summary>Connects to the RPC port as soon as the agent listens.</summary>
    /// <param name="pauseMicroseconds">The pause between two attempts.</param>
    /// <param name="limitSeconds">How long the agent may take for its start.</param>
    public Socket Connect(uint pauseMicroseconds, int limitSeconds = 20)
    {
        while (true)
        {
            if ((_home is null ? LoopbackSocket.TryConnect(_ip, RpcPort) : _home.TryConnect()) is { } socket)
            {
                return socket;
            }

            if (Process.Look() || Stopwatch.GetElapsedTime(StartedAt).TotalSeconds > limitSeconds)
            {
                throw new InvalidOperationException(
                    $"{Binary.Label} {Name} does not answer on {Rpc}: {File.ReadAllText(OutputPath).Trim()}");
            }

            _ = Libc.SleepMicroseconds(pauseMicroseconds);
        }
    }

    public RpcClient Open(int limitSeconds = 30) => new(Connect(2000, limitSeconds), limitSeconds);

    /// <summary>Returns a new agent with the same name, address and directory.</summary>
    public Node KillAndRestart(params string[] flags)
    {
        Process.Dispose();
        return new Node(Binary, Number, _home, flags, _stateFolder);
    }

    /// <summary>Deletes the output of all agents.</summary>
    public static void ForgetOutput() => _outputFolder.Delete(recursive: true);

    public void Dispose() => Process.Dispose();
}
