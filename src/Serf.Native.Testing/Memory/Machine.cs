using System;
using System.Collections.Generic;
using Serf.Native.Front;
using Serf.Native.Node;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Native.Memory;

/// <summary>What outlives the restart of a node: its address, its files and its side of a partition.</summary>
internal sealed class Machine(int number, string nodeName) : INodeDirectory
{
    public const ushort Port = 7946;

    private readonly Dictionary<string, List<byte>> _files = [];
    private volatile int _side;

    public NodeAddress Address { get; } = NodeAddress.FromIPv4(0x0A00_0000 + (uint)number, Port);

    public NodeAddress AgentAddress => Address.WithPort(Port + 1);

    public string Name => nodeName;

    /// <summary>The event store of its agent.</summary>
    public MemoryDirectory Store { get; } = new();

    /// <summary>The files of its <see cref="MemoryFiles"/>, by their ID and their name.</summary>
    public Dictionary<ByteString, Dictionary<string, byte[]>> Payloads { get; } = new(ByteString.Comparer);

    public MemoryCheckpoints Checkpoints { get; } = new();

    /// <summary>Those of its last node. The agent has them too, because they select events.</summary>
    public Tags Tags { get; set; } = Tags.Empty;

    /// <summary>Machines reach those of the same side.</summary>
    public int Side { get => _side; set => _side = value; }

    public ClusterFront? Front { get; set; }

    public MemoryNode? LastNode { get; set; }

    public bool IsRunning => Front is { Completion.IsCompleted: false };

    public byte[]? Read(string name) => _files.GetValueOrDefault(name)?.ToArray();

    public long SizeOf(string name) => _files.GetValueOrDefault(name)?.Count ?? -1;

    public void Append(string name, ReadOnlySpan<byte> bytes, bool syncs) => _files[name].AddRange(bytes);

    public void Replace(string name, ReadOnlySpan<byte> content) => _files[name] = [.. content];
}
