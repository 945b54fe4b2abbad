using System.Collections.Generic;
using Serf.Cluster.Handlers;

namespace Serf.Native.Memory;

/// <summary>The progress of the hosted handlers on a <see cref="Machine"/>. World thread only.</summary>
internal sealed class MemoryCheckpoints : IHandlerCheckpoints, IApplicationCheckpoints
{
    private readonly OrderedDictionary<HandlerKey, (byte[] Progress, bool IsRemoved)> _saved = [];

    public HandlerCheckpoint Create(HandlerKey key) => new Checkpoint(this, key);

    public byte[] Open(HandlerCheckpoint checkpoint, IReadOnlyCollection<HandlerKey> configured)
    {
        ((Checkpoint)checkpoint).IsOpen = true;
        return _saved.GetValueOrDefault(checkpoint.Key).Progress ?? [];
    }

    // Only a script can be removed while its agent is down.
    public void SetAside(IReadOnlyCollection<HandlerKey> configured)
    {
    }

    public List<SavedApplication> FindApplications() =>
        [.. _saved.Select(static one => SavedApplication.Of(one.Key, one.Value.Progress, !one.Value.IsRemoved))];

    public void Delete(HandlerKey key) => _saved.Remove(key);

    private sealed class Checkpoint(MemoryCheckpoints all, HandlerKey key) : HandlerCheckpoint(key)
    {
        public bool IsOpen { get; set; }

        public override string? Save()
        {
            if (IsOpen)
            {
                byte[] progress = new byte[HandlerProgress.StoredSize];
                Progress.Write(progress);
                all._saved[Key] = (progress, IsRemoved);
            }

            return null;
        }

        public override string? Sync() => null;

        public override void Restore()
        {
        }

        public override void Dispose() => IsOpen = false;
    }
}
