using System;
using System.Collections.Generic;
using System.Globalization;
using System.Net;
using System.Text;
using Serf.Cluster.Members;
using Serf.Cluster.Snapshot;

namespace Serf.Simulation.Checkers;

/// <summary>
/// A snapshot replays to what was recorded: the nodes and times of its whole lines, said a second time here in the
/// simplest way; and no time is earlier than what was known to be on the disk.
/// </summary>
internal sealed class SnapshotChecker
{
    private (ulong Member, ulong Event, ulong Query) _synced;

    /// <summary>This content survives anything.</summary>
    public void Synced(IReadOnlyCollection<byte> content)
    {
        Content read = new([.. content], rejoinAfterLeave: true);
        _synced = (read.Member, read.Event, read.Query);
    }

    /// <param name="content">The rest of the file.</param>
    /// <param name="rejoinAfterLeave">A recorded leave forgets nothing.</param>
    /// <param name="state">The state that the reader has read.</param>
    /// <returns>The reason it is wrong, or null.</returns>
    public string? Replayed(byte[] content, bool rejoinAfterLeave, SnapshotState state)
    {
        Content expected = new(content, rejoinAfterLeave);
        (ulong, ulong, ulong) times = (state.MemberTime, state.EventTime, state.QueryTime);
        if (times != (expected.Member, expected.Event, expected.Query))
        {
            return $"a snapshot replays to {times} "
                + $"instead of {(expected.Member, expected.Event, expected.Query)}";
        }

        if (rejoinAfterLeave && (expected.Member < _synced.Member || expected.Event < _synced.Event
            || expected.Query < _synced.Query))
        {
            return $"a snapshot is behind at {times}, and {_synced} was on the disk";
        }

        SortedSet<string> replayed = new(StringComparer.Ordinal);
        foreach (KnownPeer peer in state.KnownPeers())
        {
            // Names are bytes.
            _ = replayed.Add(Encoding.Latin1.GetString(peer.Name.Span) + " " + peer.Address);
        }

        return replayed.SetEquals(expected.Peers.Values)
            ? null
            : $"a snapshot replays to {string.Join(", ", replayed)} "
                + $"instead of {string.Join(", ", expected.Peers.Values)}";
    }

    private sealed class Content
    {
        public Content(byte[] bytes, bool rejoinAfterLeave)
        {
            string text = Encoding.Latin1.GetString(bytes);
            int end = text.LastIndexOf('\n');
            foreach (string line in end < 0 ? [] : text[..end].Split('\n'))
            {
                Read(line, rejoinAfterLeave);
            }
        }

        public SortedDictionary<string, string> Peers { get; } = new(StringComparer.Ordinal);

        public ulong Member { get; private set; }

        public ulong Event { get; private set; }

        public ulong Query { get; private set; }

        private void Read(string line, bool rejoinAfterLeave)
        {
            int colon = line.IndexOf(": ", StringComparison.Ordinal);
            string key = colon < 0 ? line : line[..colon];
            string value = colon < 0 ? "" : line[(colon + 2)..];
            switch (key)
            {
                // A line that a crash cut off, and that was ended when the node came back, may lack its
                // address or have a part of it.
                case "alive" or "# failed" when HasAddress(value):
                    Peers[value[..value.LastIndexOf(' ')]] = value;
                    break;
                case "not-alive":
                    _ = Peers.Remove(value);
                    break;
                case "clock":
                    Member = Time(value, Member);
                    break;
                // Without a node, it is what the node heard while it left.
                case "event-clock":
                case "# event-clock" when Peers.Count > 0:
                    Event = Time(value, Event);
                    break;
                case "query-clock":
                    Query = Time(value, Query);
                    break;
                case "leave" when !rejoinAfterLeave:
                    Peers.Clear();
                    (Member, Event, Query) = (0, 0, 0);
                    break;
                default:
                    break;
            }
        }

        private static bool HasAddress(string value)
        {
            string address = value[(value.LastIndexOf(' ') + 1)..];

            // The parser would accept a port followed by zero bytes, which a crash can leave.
            return address.Length < value.Length && address.Contains(':') && !address.Contains('\0')
                && IPEndPoint.TryParse(address, out _);
        }

        // Times only grow. A line that was cut off may show the first digits of one. Here, too, the parser would accept
        // zero bytes after them.
        private static ulong Time(string value, ulong before) =>
            !value.Contains('\0') && ulong.TryParse(value, CultureInfo.InvariantCulture, out ulong time)
                ? Math.Max(time, before) : before;
    }
}
