using System;
using System.Collections.Generic;
using System.IO;
using Serf.Cluster.Handlers;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Handlers;

/// <summary>
/// The files with the progress of each handler in the event store. <c>handler-HASH</c> contains the progress
/// and then, as text, the filters and the command. A handler that is no longer configured has
/// <c>removed-HASH</c> instead. <c>copy-HASH</c> has the progress too, in case the first file is damaged.
/// An application that is no longer expected has <c>idle-HASH</c>.
/// </summary>
/// <param name="directory">The directory of the event store.</param>
/// <param name="end">The position after the last event at the start of the agent.</param>
internal sealed class CheckpointDirectory(string directory, ulong end, ILog log)
    : IHandlerCheckpoints, IApplicationCheckpoints
{
    /// <summary>Filters and command of a handler, as the event store remembers them.</summary>
    private const int HandlerKeySizeMax = 128 * 1024;

    // The names of an application's handler and of its events are short.
    private const int ApplicationKeySizeMax = 1024;

    private const string Prefix = "handler-";
    private const string RemovedPrefix = "removed-";
    private const string IdlePrefix = "idle-";
    private const string CopyPrefix = "copy-";
    private const uint FileMode = 0x180; // rw-------

    /// <summary>Events from this position on come live, not from the store.</summary>
    public ulong End { get; } = end;

    public HandlerCheckpoint Create(HandlerKey key) => new CheckpointFile(this, key);

    public byte[] Open(HandlerCheckpoint checkpoint, IReadOnlyCollection<HandlerKey> configured)
    {
        HandlerKey key = checkpoint.Key;
        string path = PathOf(key, isRemoved: false);
        string copy = CopyOf(key);
        bool isNew = !Libc.TryStat(path, out _) && !TakeOver(key, path, copy, configured);
        int descriptor = OpenFile(path);
        if (descriptor < 0)
        {
            log.Write(LogLevel.Err, $"agent: open {path}: {Errno.Text(-descriptor)}");
            return [];
        }

        byte[] stored = isNew ? [] : ReadNewest(key, path, copy);
        ((CheckpointFile)checkpoint).Attach(path, descriptor, copy);
        return stored;
    }

    /// <returns>The descriptor, or the negated error number.</returns>
    public static int OpenFile(string path) =>
        Libc.OpenFile(path, Libc.OpenReadWrite | Libc.OpenCreate, FileMode);

    public void SetAside(IReadOnlyCollection<HandlerKey> configured)
    {
        foreach ((string name, HandlerKey key) in Find(configured))
        {
            _ = Libc.MoveFile(Path.Join(directory, name), PathOf(key, isRemoved: true));
        }
    }

    /// <returns>The first position that a handler has not finished; the highest number if there is none.</returns>
    public ulong FirstUnfinished()
    {
        List<string> names = [];
        _ = Libc.ListDirectory(directory, names);
        ulong first = ulong.MaxValue;
        foreach (string name in names.FindAll(static one => one.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            HandlerProgress progress = new();
            if (progress.TryRead(ReadProgress(Path.Join(directory, name))))
            {
                first = Math.Min(first, progress.First);
            }
        }

        return first;
    }

    public List<SavedApplication> FindApplications()
    {
        List<string> names = [];
        _ = Libc.ListDirectory(directory, names);
        List<SavedApplication> found = [];
        foreach (string name in names)
        {
            string path = Path.Join(directory, name);
            string prefix = name[..(name.IndexOf('-', StringComparison.Ordinal) + 1)];
            if (prefix is not (Prefix or IdlePrefix or RemovedPrefix)
                || ReadKey(path, ApplicationKeySizeMax) is not { IsOfApplication: true } key
                || path != PathOf(prefix, key))
            {
                continue;
            }

            // An earlier release has set it aside, and may have passed the later events to the application.
            if (prefix == RemovedPrefix)
            {
                Libc.RemoveFile(path);
                Delete(key);
            }

            found.Add(SavedApplication.Of(key, ReadProgress(path), isExpected: prefix == Prefix));
        }

        return found;
    }

    public void Delete(HandlerKey key)
    {
        Libc.RemoveFile(CopyOf(key));
        Libc.RemoveFile(PathOf(key, isRemoved: false));
        Libc.RemoveFile(PathOf(key, isRemoved: true));
    }

    public string PathOf(HandlerKey key, bool isRemoved)
    {
        string removedPrefix = key.IsOfApplication ? IdlePrefix : RemovedPrefix;
        return PathOf(isRemoved ? removedPrefix : Prefix, key);
    }

    /// <summary>The path of a second file with the progress.</summary>
    public string CopyOf(HandlerKey key) => PathOf(CopyPrefix, key);

    private string PathOf(string prefix, HandlerKey key) => Path.Join(directory, $"{prefix}{key.Hash:x16}");

    // The disk may have lost or damaged one of the two, or may have restored an older version of it.
    private byte[] ReadNewest(HandlerKey key, string path, string copy)
    {
        byte[] stored = ReadProgress(path);
        byte[] second = ReadProgress(copy);
        HandlerProgress progress = new();
        HandlerProgress other = new();
        bool isWhole = progress.TryRead(stored);
        bool isCopied = other.TryRead(second);
        if (isWhole && (!isCopied || other.Next <= progress.Next))
        {
            return stored;
        }

        string start = isCopied
            ? $"resumes at event {other.Next} of the event store"
            : "starts with the next event";
        string error = isWhole ? "older than its copy" : "damaged or missing";
        log.Write(LogLevel.Err, $"agent: {path} is {error}: script '{key.Command}' {start}");
        return second;
    }

    // Finds the progress of a handler that has no file.
    private bool TakeOver(
        HandlerKey key, string path, string copy, IReadOnlyCollection<HandlerKey> configured)
    {
        // Earlier versions could leave the progress of another handler under this name.
        string removed = PathOf(key, isRemoved: true);
        if (Libc.TryStat(removed, out _) && !(ReadKey(removed) is { } found && found != key))
        {
            _ = Libc.MoveFile(removed, path);
            return true;
        }

        if (Libc.TryStat(copy, out _))
        {
            return true;
        }

        if (FindEdited(key, configured) is not { } edited)
        {
            return false;
        }

        _ = Libc.MoveFile(edited, path);
        _ = Libc.MoveFile(Path.Join(directory, CopyPrefix + Path.GetFileName(edited)[Prefix.Length..]), copy);
        return true;
    }

    private static byte[] ReadProgress(string path) => Read(path, 0, HandlerProgress.StoredSize);

    private static HandlerKey? ReadKey(string path, int sizeMax = HandlerKeySizeMax) => HandlerKey.Parse(
        ByteText.FromBytes(Read(path, HandlerProgress.StoredSize, sizeMax)));

    private static byte[] Read(string path, long offset, int sizeMax)
    {
        int descriptor = Libc.OpenFile(path, Libc.OpenReadOnly);
        byte[] bytes = new byte[sizeMax];
        int size = 0;
        _ = descriptor < 0 ? 0 : Libc.ReadAt(descriptor, offset, bytes, out size);
        Descriptors.Close(ref descriptor);
        return bytes[..size];
    }

    private string? FindEdited(HandlerKey key, IReadOnlyCollection<HandlerKey> configured)
    {
        List<(string Name, HandlerKey Key)> removed = Find(configured);
        int index = key.FindEarlier(
            removed.ConvertAll(static one => one.Key),
            [.. configured.Where(one => !Libc.TryStat(PathOf(one, isRemoved: false), out _))]);
        return index < 0 ? null : Path.Join(directory, removed[index].Name);
    }

    // The files of handlers that are not configured.
    private List<(string Name, HandlerKey Key)> Find(IReadOnlyCollection<HandlerKey> configured)
    {
        HashSet<HandlerKey> known = [.. configured];

        // The file of an edited handler has its new name immediately, and the text a moment later.
        HashSet<string> used = [];
        foreach (HandlerKey key in configured)
        {
            used.Add(Path.GetFileName(PathOf(key, isRemoved: false)));
        }

        List<string> names = [];
        _ = Libc.ListDirectory(directory, names);
        List<(string, HandlerKey)> found = [];
        foreach (string name in names)
        {
            if (name.StartsWith(Prefix, StringComparison.Ordinal) && !used.Contains(name)
                && ReadKey(Path.Join(directory, name)) is { } key && !known.Contains(key))
            {
                found.Add((name, key));
            }
        }

        return found;
    }
}
