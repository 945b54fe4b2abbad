using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Cluster.Store;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Server;

namespace Serf.Hosts.History;

/// <summary>
/// The event store for RPC streams that can be resumed. It keeps their epoch in a file
/// (<c>docs/protocol/event-store.md</c>), from the first such stream on. Node thread only, after its creation.
/// </summary>
internal sealed class StreamedEvents(HostStore store, SerfNode node, SignatureGate gate, IPlatform platform, ILog log)
    : IStoredEvents
{
    private const string File = "streams";
    private const byte Version = 1;
    private const int FileSize = 1 + sizeof(ulong);

    // 0 while no client can have a valid position.
    private ulong _epoch = Load(store.Events.Directory);
    private bool _isSaving;

    public ulong End { get; private set; } = store.Events.End;

    public ulong LastHash { get; private set; }

    public ulong Epoch => _epoch != 0 ? _epoch : Renew();

    /// <summary>The node delivers the event, or holds it for coalescing.</summary>
    public void Add(UserEvent userEvent)
    {
        if (userEvent.IsStored && userEvent.Position >= End)
        {
            (End, LastHash) = (userEvent.Position + 1, userEvent.Id.Mixed);
        }
    }

    /// <summary>The node has lost events, so every earlier position leads to a gap.</summary>
    public void RecordLoss() => _ = _epoch != 0 ? Renew() : 0;

    public void Read(ulong position, Action<IReadOnlyList<UserEvent>, ulong, ulong> read) => store.Read(position, read);

    public void Review(UserEvent userEvent)
    {
        node.ReviewStored(userEvent);
        if (userEvent is { Command: null, Admission: not null })
        {
            userEvent.Admission = gate.Review(userEvent, platform.WallTime);
        }
    }

    private static ulong Load(IStoreDirectory directory)
    {
        using ByteBuffer content = new();
        return directory.Read(File, 0, FileSize + 1, content) is null
            && content.Length == FileSize && content.Written[0] == Version
            ? BinaryPrimitives.ReadUInt64LittleEndian(content.Written[1..])
            : 0;
    }

    private ulong Renew()
    {
        Span<byte> random = stackalloc byte[sizeof(ulong)];
        platform.Entropy.Fill(random);
        _epoch = BinaryPrimitives.ReadUInt64LittleEndian(random) | 1;
        Save();
        return _epoch;
    }

    // One write at a time, because a flood can cause a loss with each packet.
    private void Save()
    {
        if (_isSaving)
        {
            return;
        }

        _isSaving = true;
        ulong saved = _epoch;
        store.Run((events, _) =>
        {
            byte[] content = new byte[FileSize];
            content[0] = Version;
            BinaryPrimitives.WriteUInt64LittleEndian(content.AsSpan(1), saved);
            if (events.Directory.Replace(File, content) is { } error)
            {
                // Without the file, clients get a gap after a restart. With the old one, they might miss a loss.
                events.Directory.Remove(File);
                log.Write(LogLevel.Warn, "serf: Event store: " + error);
            }

            return _ =>
            {
                _isSaving = false;
                if (saved != _epoch)
                {
                    Save();
                }
            };
        });
    }
}
