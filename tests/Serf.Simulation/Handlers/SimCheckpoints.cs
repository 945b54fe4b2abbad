using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;

namespace Serf.Simulation.Handlers;

/// <summary>The files with the progress of handlers on one machine, through all lives of its agent.</summary>
internal sealed class SimCheckpoints(Func<string?> fault, Func<bool> syncFault) : IHandlerCheckpoints
{
    private readonly List<File> _files = [];

    /// <summary>Is told when the progress of a handler has reached the disk.</summary>
    public Action<HandlerKey>? Synced { get; init; }

    /// <summary>The syncs of all files.</summary>
    public int SyncCount { get; private set; }

    /// <summary>Some progress of the handler with this command has reached the disk.</summary>
    public bool HasSynced(string command) =>
        _files.Exists(file => file.Key.Command == command && file.Synced.Length > 0);

    /// <summary>The position at which the handler with this command would resume after a power failure.</summary>
    public ulong SyncedPlaceOf(string command)
    {
        HandlerProgress progress = new();
        _ = progress.TryRead(_files.Single(file => file.Key.Command == command).Synced);
        return progress.First;
    }

    public HandlerCheckpoint Create(HandlerKey key) => new Checkpoint(this, key);

    public byte[] Open(HandlerCheckpoint checkpoint, IReadOnlyCollection<HandlerKey> configured)
    {
        HandlerKey key = checkpoint.Key;
        List<File> removed = _files.FindAll(one => !one.IsRemoved && !configured.Contains(one.Key));
        int edited = key.FindEarlier(
            removed.ConvertAll(one => one.Key), [.. configured.Where(one => !_files.Exists(file => file.Key == one))]);
        File? file = _files.Find(one => one.Key == key) ?? (edited < 0 ? null : removed[edited]);
        if (file is null)
        {
            file = new File { Key = key };
            _files.Add(file);
        }

        file.Key = key;
        ((Checkpoint)checkpoint).File = file;
        return file.Content;
    }

    public void SetAside(IReadOnlyCollection<HandlerKey> configured) =>
        _files.ForEach(file => file.IsRemoved = !configured.Contains(file.Key));

    /// <summary>Everything that was not synced is gone.</summary>
    /// <param name="isWrittenBack">Whether the kernel has written a file by itself, perhaps before the events.</param>
    public void LosePower(Func<bool>? isWrittenBack = null)
    {
        foreach (File file in _files)
        {
            file.Synced = isWrittenBack?.Invoke() == true ? file.Content : file.Synced;
            file.Content = file.Synced;
        }
    }

    private sealed class File
    {
        public required HandlerKey Key { get; set; }

        public bool IsRemoved { get; set; }

        public byte[] Content { get; set; } = [];

        public byte[] Synced { get; set; } = [];
    }

    private sealed class Checkpoint(SimCheckpoints all, HandlerKey key) : HandlerCheckpoint(key)
    {
        public File? File { get; set; }

        public override string? Save()
        {
            if (File is null)
            {
                return null;
            }

            // A file that is there is overwritten in place, for which a full disk has room.
            if (File.Content.Length == 0 && all.Fault() is { } fault)
            {
                return fault;
            }

            byte[] content = new byte[HandlerProgress.StoredSize];
            Progress.Write(content);
            (File.Key, File.IsRemoved, File.Content) = (Key, IsRemoved, content);
            return null;
        }

        public override string? Sync()
        {
            if (File is null)
            {
                return null;
            }

            if (all.FailsToSync())
            {
                return "sync: input/output error";
            }

            all.SyncCount++;
            File.Synced = File.Content;
            if (File.Content.Length > 0)
            {
                all.Synced?.Invoke(Key);
            }

            return null;
        }

        public override void Restore()
        {
        }

        public override void Dispose() => File = null;
    }

    private string? Fault() => fault();

    private bool FailsToSync() => syncFault();
}
