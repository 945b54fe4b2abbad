using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster.Persistence;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Deploys.Kept;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Store;

/// <summary>
/// Removes the default stores that no agent has used for their <c>event_store_age</c>
/// (<c>docs/protocol/event-store.md#unused-default-stores</c>).
/// </summary>
/// <param name="parent">The directory of the user's default stores; empty for none.</param>
/// <param name="ownAge">The setting of this agent.</param>
internal sealed class UnusedStores(string parent, TimeSpan ownAge, ILog log)
{
    // An empty file. Its time says since when the store has seemed too old.
    private const string MarkFile = "unused";

    // No node's directory begins with a dot.
    private const string RemovedPrefix = ".removed-";

    private const int DigitCount = 19;

    /// <summary>Notes that an agent uses the store now, and how long it is to be kept afterwards.</summary>
    public static void RecordUse(StoreDirectory directory, StoreOptions options)
    {
        // A setting may name a directory among the default stores.
        long seconds = (long)(options.IsDefault ? options.AgeMax : TimeSpan.MaxValue).TotalSeconds;
        Span<byte> digits = stackalloc byte[DigitCount];
        _ = seconds.TryFormat(digits, out _, $"d{DigitCount}", CultureInfo.InvariantCulture);
        directory.WriteLockFile(digits);
    }

    /// <param name="wallTime">Milliseconds since 1970.</param>
    public void Sweep(long wallTime)
    {
        foreach (string name in NamesIn(parent))
        {
            string path = Path.Join(parent, name);
            if (name.StartsWith(RemovedPrefix, StringComparison.Ordinal))
            {
                // A crash has interrupted the removal.
                DirectoryTree.Remove(path);
            }
            else if (IsStoreOfThisUser(path))
            {
                try
                {
                    Examine(path, wallTime);
                }
                catch (SerfException exception)
                {
                    log.Write(LogLevel.Debug, $"agent: Keeping the default store {path}: {exception.Message}");
                }
            }
        }
    }

    private static List<string> NamesIn(string directory)
    {
        List<string> names = [];
        _ = directory.Length > 0 ? Libc.ListDirectory(directory, names) : 0;
        return names;
    }

    private static bool IsStoreOfThisUser(string path) =>
        Libc.TryStat(path, followsLinks: false, out FileStat stat) && stat.IsDirectory && !DefaultStore.IsForeign(path)
        && Libc.TryStat(Path.Join(path, StoreHeader.File), out _);

    private static long LastUseOf(string path)
    {
        long last = 0;
        foreach (string name in NamesIn(path))
        {
            if (name is not (MarkFile or "." or "..") && Libc.TryStat(Path.Join(path, name), out FileStat stat))
            {
                last = Math.Max(last, stat.ChangedAt);
            }
        }

        return last;
    }

    private static bool HasDeploys(StoreDirectory directory)
    {
        FileContent content = new StateFile(directory, KeptTable.FileName, KeptTable.Format).Read();
        KeptTable table = new();
        table.Load(content.Body);
        return content.IsDamaged || table.Steps().Count > 0;
    }

    private void Examine(string path, long wallTime)
    {
        string mark = Path.Join(path, MarkFile);
        long usedAt = LastUseOf(path);
        double age = MillisecondsToKeep(path);
        if (wallTime - usedAt <= age)
        {
            Libc.RemoveFile(mark);
            return;
        }

        // The clock may be wrong, so it must give the same verdict later. An earlier mark is from another absence.
        if (!Libc.TryStat(mark, out FileStat marked) || marked.ChangedAt < usedAt)
        {
            _ = AtomicFile.WriteOrErrno(mark, []);
            return;
        }

        if (wallTime - marked.ChangedAt >= Math.Min(age, AgeRetention.TimeoutMax.TotalMilliseconds))
        {
            RemoveIfFinished(path, usedAt);
        }
    }

    private double MillisecondsToKeep(string path)
    {
        ReadOnlySpan<byte> digits = RecordFile.Read(Path.Join(path, StoreDirectory.LockFile), DigitCount);
        if (long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out long seconds))
        {
            return seconds * 1000.0;
        }

        // Release 2.0 does not record its setting. A short one of this agent says nothing about another's.
        return Math.Max(ownAge.TotalMilliseconds, Settings.EventStoreAge.Default.TotalMilliseconds);
    }

    /// <exception cref="SerfException">An agent uses the store, or it cannot be read.</exception>
    private void RemoveIfFinished(string path, long usedAt)
    {
        string removed = Path.Join(parent, RemovedPrefix + Path.GetFileName(path));
        using StoreDirectory locked = new(path);
        if (LastUseOf(path) != usedAt || LeftStores.WorkIn(locked) is not null || HasDeploys(locked))
        {
            return;
        }

        // The node may return at any time, and must not find half of its files.
        if (Libc.MoveFile(path, removed) == 0)
        {
            DirectoryTree.Remove(removed);
            log.Write(LogLevel.Info, $"agent: Removed the default store {path}: it was unused for its event_store_age");
        }
    }
}
