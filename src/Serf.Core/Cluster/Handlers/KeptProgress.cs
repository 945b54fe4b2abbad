using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Handlers;

/// <summary>What a handler has last done for a kept name.</summary>
internal sealed class KeptVersion(uint name)
{
    public const int ContentSize = 6;

    /// <summary>In place of a content: a run has begun.</summary>
    public const ulong Running = 0;

    /// <summary>In place of a content: the last run has failed.</summary>
    public const ulong Failed = 1;

    /// <summary>A hash of the name.</summary>
    public uint Name => name;

    /// <summary>The latest rollout that has reached the handler.</summary>
    public ulong Serial { get; set; }

    /// <summary>From <see cref="ContentOf"/>, if the last run has succeeded.</summary>
    public ulong Content { get; set; }

    /// <summary>What stands if the run in progress is skipped after all; null without such a run.</summary>
    public (ulong Serial, ulong Content)? Before { get; set; }

    /// <summary>A hash of the payload, the files, and the label of a deploy.</summary>
    public static ulong ContentOf(UserEvent userEvent)
    {
        ByteString files = userEvent.Files?.Id ?? default;
        if (userEvent.IsDeploy)
        {
            files = new([.. files.Span, .. ByteString.FromText(userEvent.Details!.Label).Span]);
        }

        return Math.Max(EventId.Of(0, files.Span, userEvent.Payload).Hash >> (64 - (8 * ContentSize)), Failed + 1);
    }
}

/// <summary>The kept names in the progress of one handler (<c>docs/protocol/kept.md#progress</c>).</summary>
internal sealed class KeptProgress
{
    public const int StoredSize = KeepMark.NameCountMax * EntrySize;

    private const int NameSize = 3;
    private const int EntrySize = NameSize + KeepMark.SerialSize + KeptVersion.ContentSize;

    private readonly List<KeptVersion> _versions = [];

    public bool IsEmpty => _versions.Count == 0;

    /// <summary>An earlier release has written the progress, and may have erased these entries.</summary>
    public bool MayBeErased { get; set; }

    public KeptVersion? Find(ByteString name) => IsEmpty ? null : Find(HashOf(name));

    /// <param name="kept">The names that must not make room for it.</param>
    public KeptVersion Add(ByteString name, List<ByteString> kept)
    {
        if (_versions.Count == KeepMark.NameCountMax)
        {
            int spare = _versions.FindIndex(one => !kept.Exists(other => HashOf(other) == one.Name));
            _versions.RemoveAt(Math.Max(spare, 0));
        }

        _versions.Add(new KeptVersion(HashOf(name)));
        return _versions[^1];
    }

    /// <param name="destination">Filled with zeros.</param>
    public void Write(Span<byte> destination)
    {
        if (IsEmpty)
        {
            return;
        }

        using ByteBuffer output = new();
        foreach (KeptVersion version in _versions)
        {
            Varint.WriteFixed(version.Name, NameSize, output);
            Varint.WriteFixed(version.Serial, KeepMark.SerialSize, output);
            Varint.WriteFixed(version.Content, KeptVersion.ContentSize, output);
        }

        output.Written.CopyTo(destination);
    }

    public void Read(ReadOnlySpan<byte> source)
    {
        _versions.Clear();
        for (VarintReader parts = new(source); !parts.Rest.IsEmpty;)
        {
            KeptVersion version = new((uint)parts.Fixed(NameSize))
            {
                Serial = parts.Fixed(KeepMark.SerialSize),
                Content = parts.Fixed(KeptVersion.ContentSize),
            };
            _versions.AddRange(version.Serial == 0 ? [] : [version]);
        }
    }

    private static uint HashOf(ByteString name) => EventOrigin.HashOf(name.Span) >> (32 - (8 * NameSize));

    private KeptVersion? Find(uint hash) => _versions.Find(one => one.Name == hash);
}
