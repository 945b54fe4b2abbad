using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>Replaces the file of failed members, on another thread.</summary>
/// <param name="ended">Runs on the node's thread afterwards.</param>
public delegate void FailedWrite(byte[] content, Action ended);

/// <summary>
/// The members that this node has seen fail, with the bytes of their file
/// (<c>docs/protocol/extensions.md#file-of-failed-members</c>). Without the file, a crashed member would stop
/// counting as soon as all nodes that knew it had restarted.
/// </summary>
internal sealed class FailedRoll(NodeContext node, FailedWrite write)
{
    private const byte Version = 1;

    // Oldest first.
    private readonly List<Entry> _entries = [];
    private bool _isWriting;
    private bool _isChanged;

    /// <summary>Members that failed before this node's start, and have not been heard of since.</summary>
    public List<Entry> Earlier => _entries.FindAll(entry => entry.IsEarlier && !IsExpired(entry));

    /// <summary>Reads up to the first damaged entry, and treats each member as if a peer listed it.</summary>
    public void Load(ReadOnlySpan<byte> content, RecentIntents early, Instant now)
    {
        VarintReader parts = new(content is [Version, ..] ? content[1..] : default);
        while (!parts.Rest.IsEmpty && _entries.Count < Limits.FailedRollCountMax)
        {
            // The system clock may have been set back.
            long at = (long)ulong.Min(parts.Number(), (ulong)node.Effects.WallTime);
            ByteString name = ByteString.Copy(parts.Text());
            if (GoneMember.ReadAfterName(ref parts) is not { } gone
                || name.Length is 0 or > Limits.NameSizeMax)
            {
                return;
            }

            Entry entry = new(name, gone, at, IsEarlier: true);
            if (!IsExpired(entry) && name != node.Name)
            {
                _entries.Add(entry);
                _ = early.Offer(name.Span, IntentKind.Join, 0, now + -AgeOf(entry));
                early.Describe(name.Span, gone);
            }
        }
    }

    /// <summary>A member has changed.</summary>
    public void Note(SerfEventKind kind, ClusterMember member)
    {
        if (kind == SerfEventKind.MemberFailed)
        {
            _entries.RemoveRange(0, _entries.Count == Limits.FailedRollCountMax ? 1 : 0);
            _entries.Add(new(member.Name, new(member.Tags, member.GoneAt), node.Effects.WallTime, false));
            Save();
        }
        else if (kind != SerfEventKind.MemberUpdate)
        {
            Forget(member.Name.Span);
        }
    }

    /// <summary>The member is back, has left, or was given up.</summary>
    public void Forget(ReadOnlySpan<byte> name)
    {
        for (int index = 0; index < _entries.Count; index++)
        {
            if (_entries[index].Name.Equals(name))
            {
                _entries.RemoveAt(index--);
                Save();
            }
        }
    }

    private TimeSpan AgeOf(Entry entry) => TimeSpan.FromMilliseconds(node.Effects.WallTime - entry.At);

    private bool IsExpired(Entry entry) => AgeOf(entry) > node.Options.ReconnectTimeout;

    // One write is in progress at a time. The next write includes everything that changed in the meantime.
    private void Save()
    {
        _isChanged = _isWriting;
        if (_isWriting)
        {
            return;
        }

        using ByteBuffer content = new();
        content.WriteByte(Version);
        foreach (Entry entry in _entries)
        {
            Varint.Write((ulong)entry.At, content);
            entry.Gone.Write(entry.Name, content);
        }

        _isWriting = true;
        write(content.Written.ToArray(), () =>
        {
            _isWriting = false;
            if (_isChanged)
            {
                Save();
            }
        });
    }

    /// <param name="At">When the member failed, in milliseconds since 1970.</param>
    /// <param name="IsEarlier">The entry was in the file at the start.</param>
    public sealed record Entry(ByteString Name, GoneMember Gone, long At, bool IsEarlier);
}
