using System;
using System.Collections.Generic;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Handlers;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Jobs.WorkQueue;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Store;

/// <summary>Warns of the work in default stores that an agent has had under other settings.</summary>
internal static class LeftStores
{
    public static void Report(AgentConfig config, ILog log)
    {
        string parent = DefaultStore.ParentOf(Environment.GetEnvironmentVariable);
        string node = DefaultStore.NameOf(config.Get(Settings.NodeName));
        List<string> names = [];
        _ = parent.Length > 0 ? Libc.ListDirectory(parent, names) : 0;
        names.Sort(StringComparer.Ordinal);
        foreach (string name in names)
        {
            string path = Path.Join(parent, name);
            bool wasOwn = name.Split('@')[0] == node || StoreOwner.Read(path) == StoreOwner.Of(config);
            if (wasOwn && !name.StartsWith('.') && Libc.TryStat(Path.Join(path, StoreHeader.File), out _))
            {
                Report(path, log);
            }
        }
    }

    /// <summary>Changes nothing in the store.</summary>
    /// <returns>Null if it has no unfinished work.</returns>
    /// <exception cref="SerfException">The store cannot be read.</exception>
    public static string? WorkIn(StoreDirectory directory)
    {
        SilentLog log = new();
        EventStore store = StoreLoader.Open(
            new ReadOnlyDirectory(directory), new StoreOptions { Node = default, IsDefault = true }, log);
        JobJournalReader reader = new(store, new JobTable(Limits.JobRoomMax), unhandled: null, log);
        _ = reader.Read();
        if (reader.CountJobs() > 0)
        {
            return "unfinished jobs";
        }

        CheckpointDirectory checkpoints = new(directory.PathOf(""), store.End, log);
        return checkpoints.FirstUnfinished() < store.End ? "events that wait for a handler" : null;
    }

    private static void Report(string path, ILog log)
    {
        try
        {
            using StoreDirectory directory = new(path);
            if (WorkIn(directory) is { } work)
            {
                log.Write(
                    LogLevel.Warn,
                    $"agent: The default store {path} has {work}, and this agent does not use it. Leave it if it "
                    + "belongs to another agent of this host. Otherwise set event_store to that directory to go on "
                    + "with that work, or remove the directory to drop it");
            }
        }
        catch (SerfException)
        {
            // An agent uses it, perhaps this one, or it is another user's.
        }
    }

    private sealed class SilentLog : ILog
    {
        public void Write(LogLevel level, string text)
        {
        }
    }

    // A default store keeps in memory what this refuses.
    private sealed class ReadOnlyDirectory(IStoreDirectory disk) : IStoreDirectory
    {
        private const string Refusal = "the store is only being read";

        public IReadOnlyList<StoreFile> List() => disk.List();

        public string? Read(string file, long offset, int size, ByteBuffer output) =>
            disk.Read(file, offset, size, output);

        public string? Append(string file, ReadOnlySpan<byte> bytes) => Refusal;

        public string? Replace(string file, ReadOnlySpan<byte> content) => Refusal;

        public string? Truncate(string file, long size) => Refusal;

        public string? Move(string file, string newName) => Refusal;

        public string? Sync(string file) => Refusal;

        public void Remove(string file)
        {
        }
    }
}
