using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Marks;
using Serf.Primitives;

namespace Serf.Deploys.Runs;

/// <summary>The kept names in the progress of one handler (<c>docs/protocol/kept.md#progress</c>).</summary>
internal sealed class KeptProgress : ProgressBlock
{
    // With a serial and a content, KeepMark.EventNameCountMax names fill the block.
    private const int NameSize = 3;

    // The file has these in place of a content.
    private const ulong StoredRunning = 0;
    private const ulong StoredFailure = 1;

    private readonly List<Entry> _entries = [];

    public KeptProgress(ProgressBlock block)
        : base(block.MayBeErased)
    {
        byte[] stored = new byte[Size];
        block.Write(stored);
        for (VarintReader parts = new(stored); !parts.Rest.IsEmpty;)
        {
            uint name = (uint)parts.Fixed(NameSize);
            ulong serial = parts.Fixed(KeepMark.SerialSize);
            NodeVersion version = parts.Fixed(ContentHash.VersionSize) switch
            {
                StoredRunning => new(VersionState.Running, serial),
                StoredFailure => new(VersionState.Failed, serial),
                ulong content => new(VersionState.Ok, serial, content),
            };
            if (serial != 0)
            {
                _entries.Add(new Entry(name) { Version = version });
            }
        }
    }

    public override bool IsEmpty => _entries.Count == 0;

    public Entry? Find(ByteString name) => IsEmpty ? null : Find(HashOf(name));

    /// <param name="kept">The names that must not make room for it.</param>
    public Entry Add(ByteString name, List<ByteString> kept)
    {
        Invariant.Holds(Find(name) is null, "a name has one entry");
        if (_entries.Count == KeepMark.EventNameCountMax)
        {
            int spare = _entries.FindIndex(one => !kept.Exists(other => HashOf(other) == one.Name));
            _entries.RemoveAt(Math.Max(spare, 0));
        }

        _entries.Add(new Entry(HashOf(name)) { IsNew = true });
        return _entries[^1];
    }

    public override void Write(Span<byte> destination)
    {
        if (IsEmpty)
        {
            return;
        }

        using ByteBuffer output = new();
        foreach (Entry entry in _entries)
        {
            ulong state = entry.Version.State == VersionState.Failed ? StoredFailure : StoredRunning;
            Varint.WriteFixed(entry.Name, NameSize, output);
            Varint.WriteFixed(entry.StoredSerial, KeepMark.SerialSize, output);
            Varint.WriteFixed(entry.Version.Content ?? state, ContentHash.VersionSize, output);
        }

        output.Written.CopyTo(destination);
    }

    private static uint HashOf(ByteString name) => EventOrigin.HashOf(name.Span) >> (32 - (8 * NameSize));

    private Entry? Find(uint hash) => _entries.Find(one => one.Name == hash);

    /// <param name="name">A hash of the name.</param>
    internal sealed class Entry(uint name)
    {
        public uint Name => name;

        public NodeVersion Version { get; set; } = NodeVersion.None;

        /// <summary>The handler has run nothing but catch-ups, and none has succeeded. False after a restart.</summary>
        public bool IsNew { get; set; }

        /// <summary>What stands if the run in progress is skipped after all; null without such a run.</summary>
        public NodeVersion? Before { get; set; }

        /// <summary>The event of that run.</summary>
        public UserEvent? Running { get; set; }

        /// <summary>The released format has no flag for a retry. Any reader finds an earlier serial behind.</summary>
        public ulong StoredSerial => Version.AwaitsRetry ? Version.Serial - 1 : Version.Serial;
    }
}

/// <summary>Reads the block of a handler's progress when it is first needed.</summary>
internal static class KeptBlocks
{
    extension(HandlerProgress progress)
    {
        public KeptProgress Kept =>
            progress.Block as KeptProgress ?? (KeptProgress)(progress.Block = new KeptProgress(progress.Block));
    }
}
