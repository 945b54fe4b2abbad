using Serf.Primitives;

namespace Serf.Cluster.Files;

// The copies that a holder has for jobs (docs/protocol/queue.md#files-of-jobs). They are marked like
// the files of a command, so they go with their last job also after a restart, unless an event has had them too.
internal sealed partial class FileStore
{
    /// <summary>A job with these files has entered or left the table, or has changed its state.</summary>
    public void OnJobsChanged(ByteString id)
    {
        if (Find(id) is { } set)
        {
            _sets.Change(set, () => set.JobUse = owners.UseOf(id));
        }
    }

    /// <summary>A claim begins or ends.</summary>
    public void RecordClaim(FileSet set, FileClaim claim, Instant now)
    {
        if (!claim.IsForJobCopy || claim.Event.HasLargePayload)
        {
            RecordEvent(set, claim.Event, now);
        }
        else if (set.Purpose == FilePurpose.None)
        {
            SetPurpose(set, FilePurpose.Commands);
        }
    }

    /// <summary>The last job with these files has ended. They go soon if they are only a copy.</summary>
    public void DiscardJobCopy(ByteString id, Instant now)
    {
        if (Find(id) is { Purpose: FilePurpose.Commands } set)
        {
            // A payload is of no further use, so it is the first to give way meanwhile.
            if (set.IsPayload)
            {
                _sets.Change(set, () => set.UsedAt = 0);
            }

            Discard(set.Id, now);
        }
    }

    private static bool IsOnlyForHolder(FileSet set, Instant now) =>
        !set.IsUploading(now) && set.Claims.Count > 0 && set.Claims.TrueForAll(static claim => claim.IsForJobCopy);

    // Copies whose sender is gone do not give way, so they must leave room for the node's own work.
    private bool HasRoomForJobCopy(FileSet set) => _sets.JobCopyRoom - (set.IsJobCopy ? set.Room : 0) < JobRoom;
}
