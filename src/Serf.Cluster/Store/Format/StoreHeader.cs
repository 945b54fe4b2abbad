using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO.Hashing;
using System.Text;
using Serf.Cluster.Store.Pipeline;
using Serf.Cluster.Store.Repair;
using Serf.Cluster.Store.Replication;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Store.Format;

/// <summary>
/// The file <c>head</c> of an event store (<c>docs/protocol/event-store.md#head</c>): the version of the
/// format, the node, the earliest Lamport time that is accepted, and the lineages that the store belongs to.
/// </summary>
internal sealed class StoreHeader
{
    /// <summary>Bytes of the head of an event store: its few lines with the longest name of a node.</summary>
    private const int SizeMax = 64 * 1024;

    public const string File = "head";

    /// <summary>The same content, in case the first file is damaged.</summary>
    public const string CopyFile = "head-copy";

    private const string FirstLine = "serf event store 1";
    private const string AnyFirstLine = "serf event store ";

    private static ReadOnlySpan<byte> CheckWord => "check "u8;

    public ByteString Node { get; set; }

    /// <summary>The node that the file named at this start, if that was another one. It is not written.</summary>
    public ByteString FormerNode { get; set; }

    public ulong Floor { get; set; }

    /// <summary>The position of the oldest event. Earlier segments were dropped.</summary>
    public ulong Start { get; set; }

    /// <summary>
    /// The first Lamport time after all events in finished files. It serves as the floor if the last of these
    /// files are damaged.
    /// </summary>
    public ulong FinishedEnd { get; set; }

    /// <summary>
    /// The node joined its cluster at this Lamport time, and does not accept earlier events from other nodes.
    /// 0 if it has not met a peer, or if an older version wrote the file.
    /// </summary>
    public ulong Since { get; set; }

    /// <summary>The events that have not been sent to any node yet. Null for none.</summary>
    public UnsentRange? Unsent { get; set; }

    /// <summary>Oldest first.</summary>
    public List<RetimedRange> Retimed { get; } = [];

    public List<StoreLineage> Lineages { get; } = [];

    /// <summary>
    /// By identifier: when a provisional lineage has begun, in seconds since 1970 by this node's clock. Only for those
    /// whose identifier has the time of another clock.
    /// </summary>
    public Dictionary<ulong, long> BegunAt { get; set; } = [];

    /// <summary>Random, and tells the store from others of the node. 0 after release 2.0 has used it.</summary>
    public ulong Id { get; set; }

    /// <summary>The last agent has synced all events at its end.</summary>
    public bool IsClosed { get; set; }

    /// <summary>The node may have handled later events than those in the store, and nothing tells how many.</summary>
    public bool IsStale { get; set; }

    /// <summary>
    /// A hash of the join addresses with which the store last met its cluster. Before that, of those of each agent that
    /// has put events into it. 0 if they differed, or there were none.
    /// </summary>
    public ulong Joining { get; set; }

    /// <summary>Null unless the node has joined through a peer that may have been behind.</summary>
    public FirstStart? FirstStart { get; set; }

    /// <summary>The file is out of date because the last write failed.</summary>
    public bool IsUnwritten { get; private set; }

    /// <summary>Reads the file, or its copy if it is damaged or missing.</summary>
    /// <returns>Null if neither can be read.</returns>
    /// <exception cref="SerfException">A later version has written the file.</exception>
    public static StoreHeader? Read(IStoreDirectory directory, ILog log)
    {
        (StoreHeader? first, byte[]? content) = Read(directory, File, log);
        (StoreHeader? copy, byte[]? copied) = Read(directory, CopyFile, log);

        // Each release that writes the copy also writes the checksum.
        if (copy is not null && !HasCheck(copied))
        {
            ReportDamage(CopyFile, log);
            copy = null;
        }

        // A file that has lost its last lines looks like one of an early release, which has no checksum either.
        if (first is not null && copied is not null && !HasCheck(content))
        {
            // If the copy is whole and differs, an early release has written the head since.
            if (copy is null || copied.StartsWith(content.AsSpan().TrimEnd((byte)0)))
            {
                ReportDamage(File, log);
                first = null;
            }
        }

        StoreHeader? head = first ?? copy;
        bool isWhole = first is not null && copy is not null;
        if (!isWhole && head is not null)
        {
            _ = head.Write(directory);
        }

        return head;
    }

    /// <returns>Null, or the reason why the file was not written.</returns>
    public string? Write(IStoreDirectory directory)
    {
        byte[] content = ToBytes();
        string? error = directory.Replace(File, content);
        if (error is null)
        {
            _ = directory.Replace(CopyFile, content);
        }

        IsUnwritten = error is not null;
        return error;
    }

    /// <returns>Null if the content is damaged.</returns>
    /// <exception cref="SerfException">A later version has written it.</exception>
    public static StoreHeader? Parse(ReadOnlySpan<byte> content)
    {
        // A file that has only NUL bytes after its version would otherwise look like one of a later version.
        content = content.TrimEnd((byte)0);
        string[] lines = Encoding.UTF8.GetString(content).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        int end = content.LastIndexOf(CheckWord);
        if (lines.Length == 0)
        {
            return null;
        }

        if (end >= 0 && lines[^1] != CheckOf(content[..end]))
        {
            return null;
        }

        if (lines[0] != FirstLine)
        {
            // A damaged version is not a number.
            bool isLater = lines[0].StartsWith(AnyFirstLine, StringComparison.Ordinal)
                && uint.TryParse(lines[0].AsSpan(AnyFirstLine.Length), out _);
            if (isLater)
            {
                throw new SerfException($"{File}: written by a later version of serf: {lines[0]}");
            }

            return null;
        }

        // The file of an earlier version has no checksum. If it was truncated, it lacks its last lines.
        StoreHeader head = new();
        bool isWhole = end >= 0
            || Array.Exists(lines, line => line.StartsWith("start ", StringComparison.Ordinal));
        try
        {
            Array.ForEach(lines[1..], line => head.Take(line.Split(' ')));
        }
        catch (Exception exception) when (exception is FormatException or OverflowException)
        {
            return null;
        }

        return isWhole ? head : null;
    }

    /// <returns>No head if the file is missing or damaged, and no content if it is missing.</returns>
    private static (StoreHeader? Head, byte[]? Content) Read(IStoreDirectory directory, string name, ILog log)
    {
        if (StoreSalvage.Find(directory, name) is not { } file)
        {
            return (null, null);
        }

        using ByteBuffer content = new();
        string? error = directory.Read(name, 0, (int)Math.Min(file.Size, SizeMax), content);
        StoreHeader? head = error is null ? Parse(content.Written) : null;
        if (head is null)
        {
            ReportDamage(name, log);
        }

        return (head, content.Written.ToArray());
    }

    private static bool HasCheck(ReadOnlySpan<byte> content) => content.IndexOf(CheckWord) >= 0;

    private static void ReportDamage(string name, ILog log) =>
        log.Write(LogLevel.Err, $"serf: Event store: {name} is damaged, rewriting it");

    private byte[] ToBytes()
    {
        List<string> lines =
        [
            FirstLine,
            $"node {Convert.ToHexStringLower(Node.Span)}",
            $"floor {Floor}",
            $"start {Start}",
            $"finished {FinishedEnd}",
        ];
        if (Since > 0)
        {
            lines.Add($"since {Since}");
        }

        if (Unsent is { } unsent)
        {
            lines.Add($"unsent {unsent.From} {unsent.Until} {unsent.Shift} {unsent.Former}");
        }

        lines.AddRange(Retimed.ConvertAll(
            static range => $"retimed {range.Sender} {range.From} {range.End} {range.Shift}"));
        lines.AddRange(Lineages.ConvertAll(static lineage => $"history {lineage.Id:x16} {lineage.Since}"));
        foreach ((ulong id, long time) in BegunAt)
        {
            lines.Add($"begun {id:x16} {time}");
        }

        AddReturnLines(lines);
        string text = string.Join('\n', lines) + "\n";
        return Encoding.UTF8.GetBytes(text + CheckOf(Encoding.UTF8.GetBytes(text)) + "\n");
    }

    private void AddReturnLines(List<string> lines)
    {
        if (Id != 0)
        {
            lines.Add($"id {Id:x16}");
        }

        if (IsClosed)
        {
            lines.Add("closed");
        }

        if (IsStale)
        {
            lines.Add("stale");
        }

        if (Joining != 0)
        {
            lines.Add($"joining {Joining}");
        }

        if (FirstStart is { Own: >= 0, ByPeer: >= 0 } start)
        {
            lines.Add($"first-start {start.Own} {start.ByPeer}");
        }
    }

    private static string CheckOf(ReadOnlySpan<byte> content) => $"check {Crc32.HashToUInt32(content):x8}";

    private static ulong Number(string text) =>
        ulong.Parse(text, NumberStyles.None, CultureInfo.InvariantCulture);

    private static ulong Identifier(string text) =>
        ulong.Parse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

    // A Lamport time that no clock can reach came from an event that a peer forged. Treat it as absent.
    private static ulong Time(string text) =>
        Number(text) is < Limits.LamportTimeMax and ulong time ? time : 0;

    /// <exception cref="FormatException">The line is damaged.</exception>
    /// <exception cref="OverflowException">The line is damaged.</exception>
    private void Take(string[] words)
    {
        switch (words)
        {
            case ["node", string name]:
                Node = new ByteString(Convert.FromHexString(name));
                break;
            case ["floor", string time]:
                Floor = Time(time);
                break;
            case ["start", string position]:
                // The name of a file has no higher position.
                Start = (ulong)long.Parse(position, NumberStyles.None, CultureInfo.InvariantCulture);
                break;
            case ["finished", string time]:
                FinishedEnd = Time(time);
                break;
            case ["since", string time]:
                Since = Time(time);
                break;
            case ["unsent", string from, string until, string shift, string former]:
                Unsent = new UnsentRange(Number(from), Time(until), Time(shift), (uint)Number(former));
                break;
            case ["retimed", string sender, string from, string end, string shift]
                when Time(shift) <= Time(from):
                Retimed.Add(new RetimedRange((uint)Number(sender), Time(from), Time(end), Time(shift)));
                break;
            case ["history", string id, string since]:
                Lineages.Add(new StoreLineage(Identifier(id), Time(since)));
                break;
            case ["begun", string id, string time]:
                BegunAt[Identifier(id)] = checked((long)Number(time));
                break;
            case ["id", string id]:
                Id = Identifier(id);
                break;
            case ["closed"]:
                IsClosed = true;
                break;
            case ["stale"]:
                IsStale = true;
                break;
            case ["joining", string hash]:
                Joining = Number(hash);
                break;
            case ["first-start", string own, string byPeer]:
                FirstStart = new FirstStart(checked((long)Number(own)), checked((long)Number(byPeer)));
                break;
            default:
                // A later version may add lines that this one need not know.
                break;
        }
    }
}
