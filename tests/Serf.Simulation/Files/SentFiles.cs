using System;
using System.Collections.Generic;
using System.IO.Hashing;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Nodes;
using Serf.Wire.Messages;

namespace Serf.Simulation.Files;

/// <summary>Files with random content, and their manifest.</summary>
internal sealed class SentFiles
{
    public SentFiles(SimRandom random, params int[] sizes)
    {
        ulong seed = random.Seed();
        foreach (int size in sizes)
        {
            byte[] bytes = new byte[size];
            for (int offset = 0; offset < size; offset += 64)
            {
                bytes[offset] = (byte)((((ulong)(offset + size) + seed) * 0x9E3779B97F4A7C15) >> 56);
                bytes[Math.Min(offset + 1, size - 1)] |= 1;
            }

            Contents.Add(($"f{seed:x}-{Contents.Count}", bytes));
        }

        Manifest = FileManifest.Read(FileManifest.Encode(Contents.ConvertAll(file =>
            (new ManifestEntry(file.Name, file.Bytes.Length, FileModes.Private),
                file.Bytes.Chunk(FileManifest.PieceSize).SelectMany(static piece => Hash(piece)).ToArray()))))!;
        Id = new(Hash(Manifest.Bytes));
    }

    public List<(string Name, byte[] Bytes)> Contents { get; } = [];

    public FileManifest Manifest { get; }

    public ByteString Id { get; }

    /// <summary>It is faster than the agent's hash, and no simulated node looks for collisions.</summary>
    public static byte[] Hash(ReadOnlySpan<byte> bytes)
    {
        byte[] half = XxHash128.Hash(bytes);
        return [.. half, .. half];
    }

    /// <summary>One or two files of up to three pieces.</summary>
    public static SentFiles Draw(SimRandom random) => new(
        random,
        [.. Enumerable.Range(0, 1 + random.Below(2)).Select(_ => random.Below(4) * random.Below(FileManifest.PieceSize))]);

    /// <summary>Gives the files to an agent, as <c>-file</c> does.</summary>
    /// <param name="ended">Gets null, or the error. It is not called if the agent ends first.</param>
    public void Upload(SimAgent agent, bool isForCommand, Action<string?> ended) =>
        Upload(agent, isForCommand ? new EventTarget([], Tags.Empty).With(new RemoteCommand(1)) : null, ended);

    /// <param name="target">That of the event. It decides how long the agent keeps the files.</param>
    public void Upload(SimAgent agent, EventTarget? target, Action<string?> ended)
    {
        agent.Machine.Files.Uploaded.Add(Id);
        agent.Enter(node => node.Files.Uploads.Begin(Manifest.Bytes, target, (error, missing) =>
        {
            if (error is null && missing.Length > 0)
            {
                Put(missing, 0);
            }
            else
            {
                ended(error);
            }
        }));

        void Put(byte[] missing, int number)
        {
            while (number < missing.Length * 8 && (missing[number / 8] & (1 << (number % 8))) == 0)
            {
                number++;
            }

            if (number == missing.Length * 8)
            {
                Upload(agent, target, ended);
                return;
            }

            agent.Host.Serf.Files.Uploads.Put(Id, number, Piece(number), Written, agent.Now);

            void Written(string? error)
            {
                if (error is null)
                {
                    Put(missing, number + 1);
                }
                else
                {
                    ended(error);
                }
            }
        }
    }

    private byte[] Piece(int number)
    {
        FilePiece piece = Manifest.PieceAt(number);
        return Contents[piece.File].Bytes.AsSpan((int)piece.Offset, piece.Size).ToArray();
    }
}

/// <summary>An event with files. Its payload is its number.</summary>
/// <param name="Nodes">The slots that it selects; empty for all.</param>
/// <param name="IsForged">Its signature is for other files.</param>
internal sealed record FileSend(
    int Number, SentFiles Files, string Name, int[] Nodes, bool Coalesces = false, bool IsFetchOnly = false, bool IsForged = false)
    : ISentEvent
{
    public const string Deploy = "deploy";
    public const string Job = "encode";

    public byte[] Payload => BitConverter.GetBytes(Number);

    public EventTarget Target =>
        new EventTarget(Array.ConvertAll(Nodes, SimHost.NameOf), Tags.Empty).With(new EventFiles(Files.Id, IsFetchOnly));

    public bool IsFor(Machine machine) => Nodes.Length == 0 || Nodes.Contains(machine.Slot);

    public bool IsRefusedBy(Machine machine) => IsForged;

    public bool MayRunOn(Machine machine) => !IsForged && IsFor(machine);

    public override string ToString() => $"{Name} {Number} ({Files.Manifest})";
}
