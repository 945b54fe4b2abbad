using System;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Primitives;

namespace Serf.Deploys.Kept;

/// <summary>How far a node's try to catch up with a name has come.</summary>
internal enum CatchUpStage : byte
{
    /// <summary>No try is in progress.</summary>
    Idle,
    Fetching,

    /// <summary>It fetches after a failed fetch. The files may be lost, so this holds back no other name.</summary>
    FetchingAgain,

    /// <summary>The node has the files, and may have to wait for its turn.</summary>
    Ready,

    /// <summary>The node has sent itself the record.</summary>
    Sent,

    /// <summary>The first run is over. Its check, or the handler's own retries, hold back no other name.</summary>
    Finishing,
}

/// <summary>The tries of this node to catch up with one record.</summary>
internal sealed class CatchUpRequest(KeptEntry entry, KeptFetch fetch)
{
    private static readonly Backoff _backoff = new(TimeSpan.FromSeconds(10), TimeSpan.FromMinutes(10));

    private int _count;
    private EventId _failedBatch;

    public KeptEntry Entry => entry;

    public ulong Serial { get; } = entry.Serial;

    public KeptFetch Fetch => fetch;

    public CatchUpStage Stage { get; set; }

    public Instant RepeatAt { get; set; } = Instant.LongAgo;

    /// <summary>This try only repeats the check.</summary>
    public bool IsRecheck { get; set; }

    public bool HasFailed { get; private set; }

    /// <summary>The last fetch has failed.</summary>
    public bool LacksFiles { get; set; }

    /// <summary>Other names wait for it.</summary>
    public bool HoldsNode => Stage is CatchUpStage.Fetching or CatchUpStage.Ready or CatchUpStage.Sent;

    public void End(bool hasFailed, Instant now)
    {
        fetch.Cancel();
        RepeatAt = now + _backoff.DelayAfter(_count++);
        HasFailed = hasFailed;
        Stage = CatchUpStage.Idle;
    }

    /// <summary>A further run of the last try has ended. The pause begins again, and does not grow.</summary>
    public void EndAgain(bool hasFailed, Instant now)
    {
        _count = Math.Max(_count - 1, 0);
        End(hasFailed, now);
    }

    /// <summary>The next try needs no pause.</summary>
    public void Abandon()
    {
        fetch.Cancel();
        RepeatAt = Instant.LongAgo;
        Stage = CatchUpStage.Idle;
    }

    public void ForgetTries()
    {
        Abandon();
        _count = 0;
    }

    /// <summary>
    /// Goes on with the tries of earlier agents. A person who restarts the agent wants another try at once. But if that
    /// is followed by a restart too, the run itself may cause them, and the node must not restart without a pause.
    /// </summary>
    /// <param name="restartCount">See <see cref="Records.RunRecord.RestartCount"/>.</param>
    public void TakeRestarts(int restartCount, Instant now)
    {
        if (restartCount > 1)
        {
            _count = restartCount - 2;
            End(hasFailed: true, now);
        }
    }

    /// <summary>A failed batch counts as the first try.</summary>
    public void TakeFailedBatch(EventId batch, Instant now)
    {
        if (batch != _failedBatch)
        {
            (_failedBatch, _count) = (batch, 0);
            End(hasFailed: true, now);
        }
    }
}
