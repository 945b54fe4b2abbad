using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>
/// Records who forced which member to leave, and remembers it for a day
/// (<c>docs/protocol/absence.md#forced-leaves</c>). A running member refutes the leave, and its record
/// then shows nothing of it.
/// </summary>
internal sealed class ForcedLeaves(NodeContext node)
{
    /// <summary>Forced leaves that a node remembers. The oldest makes room for a new one.</summary>
    private const int ForcedLeaveCountMax = 1024;

    // A member that was forced out may still run. For this long, a key rotation does not give it the new key.
    private static readonly TimeSpan _lifetime = TimeSpan.FromHours(24);

    private readonly Queue<Entry> _entries = new();

    /// <summary>The sender's name as a leave carries it. Both names must fit into one packet.</summary>
    public static ReadOnlySpan<byte> Shortened(ReadOnlySpan<byte> sender) =>
        sender[..Math.Min(sender.Length, Limits.RecordedQueryTextSizeMax)];

    /// <summary>Originals name no sender. But no node prunes itself unless it was told.</summary>
    public static bool IsForced(in LeaveIntent intent) => !intent.Sender.IsEmpty || intent.Prune;

    /// <param name="intent">Any leave, also an outdated one: its refutation may have arrived first.</param>
    public void HandleLeave(in LeaveIntent intent, Instant now)
    {
        if (!IsForced(intent) || intent.Node.Length is 0 or > Limits.NameSizeMax)
        {
            return;
        }

        ReadOnlySpan<byte> sender = Shortened(intent.Sender);
        foreach (Entry known in _entries)
        {
            if (known.Time == intent.LamportTime && known.Name.Equals(intent.Node)
                && known.Sender.Equals(sender))
            {
                return;
            }
        }

        if (_entries.Count == ForcedLeaveCountMax)
        {
            _entries.Dequeue();
        }

        Entry entry =
            new(ByteString.Copy(intent.Node), ByteString.Copy(sender), intent.LamportTime, now, intent.Retires);
        _entries.Enqueue(entry);
        string origin = sender.IsEmpty ? "an unknown node" : entry.Sender.ToString();
        node.Effects.Audit(new HistoryEntry(
            node.Effects.WallTime,
            HistoryEntry.ForceLeave,
            entry.Name.ToString(),
            Detail: $"requested by {origin}{(intent.Prune ? ", with prune" : "")}"));
    }

    /// <returns>Members that were forced to leave and still get gossip; null for none.</returns>
    public List<ByteString>? Returned(IMemberView members, Instant now)
    {
        SortedSet<ByteString> names = [];
        foreach (Entry entry in _entries)
        {
            if (!entry.IsRename && now - entry.At <= _lifetime && members.Find(entry.Name.Span) is { } member
                && node.IsHeard(member))
            {
                names.Add(entry.Name);
            }
        }

        return names.Count == 0 ? null : [.. names];
    }

    /// <returns>The nodes that were forced to leave and are no members any more, the latest first.</returns>
    public List<ByteString> Pruned(IMemberView members) =>
        [.. _entries.Select(static entry => entry.Name).Where(name => members.Find(name.Span) is null).Reverse()];

    /// <param name="IsRename">The sender has removed its own former name, which anybody may take again.</param>
    private sealed record Entry(ByteString Name, ByteString Sender, ulong Time, Instant At, bool IsRename);
}
