using System;
using System.Text;

namespace Serf.Native;

/// <summary>One run of a job, as its handler gets it.</summary>
/// <param name="id">The ID of the job.</param>
/// <param name="queue">The name of its queue.</param>
/// <param name="payload">What the sender has passed.</param>
public sealed class ClusterJob(string id, string queue, ReadOnlyMemory<byte> payload)
{
    /// <summary>The same in each run of the job, and as returned by <c>SendJobAsync</c>.</summary>
    public string Id { get; } = id;

    /// <summary>The name of the queue.</summary>
    public string Queue { get; } = queue;

    /// <summary>The handler may keep it.</summary>
    public ReadOnlyMemory<byte> Payload { get; } = payload;

    /// <summary>The payload, decoded as UTF-8.</summary>
    public string Text => Encoding.UTF8.GetString(Payload.Span);

    /// <summary>The number of this run: 1 for the first.</summary>
    public int Attempt { get; init; } = 1;

    /// <summary>Whose signature the agent has checked; null if the queue needs none.</summary>
    public string? Signer { get; init; }

    /// <summary>The path of the job's first file in the agent's store; null if it has none.</summary>
    public string? FilePath { get; init; }

    /// <summary>
    /// The handler may set this for <see cref="JobResult.Output"/>. With more than 4,096 bytes of UTF-8, the run fails.
    /// </summary>
    public string? Output { get; set; }

    /// <summary>Whether the handler has called <see cref="GiveBack"/>.</summary>
    public bool IsGivenBack { get; private set; }

    /// <summary>
    /// When the handler has returned, the job waits for any worker again, and this run does not count as an attempt.
    /// The wait doubles from one second to a minute. Other jobs run meanwhile.
    /// </summary>
    public void GiveBack() => IsGivenBack = true;
}

/// <summary>Options of <see cref="ISerfCluster.HandleJobsAsync"/>.</summary>
public sealed class JobOptions
{
    /// <summary>How many jobs this handler runs at once: 1 to 64.</summary>
    public int Concurrency { get; set; } = 1;

    /// <summary>How often a failed job runs again: 0 to 10,000. Null for the agent's <c>handler_retries</c>.</summary>
    public int? Retries { get; set; }

    /// <summary>
    /// The pauses between the retries of a job, which double from the first to the longest: one second to 100 days.
    /// With them, failures never pause the handler itself. Null for pauses from a second to a minute.
    /// A handler without retries is refused with them.
    /// </summary>
    public (TimeSpan First, TimeSpan Max)? Backoff { get; set; }

    /// <summary>After this time a run is canceled, and fails. Null for the agent's <c>handler_timeout</c>.</summary>
    public TimeSpan? Timeout { get; set; }
}

/// <summary>Options of a job that is sent.</summary>
public sealed class SendJobOptions
{
    /// <summary>
    /// Makes a repeat safe: a job with the queue, key and payload of an open job, or of one of the last 100,000, is not
    /// sent again. The repeat of a failed job is rejected, and a canceled or expired job frees its key. Null for none.
    /// A job with a key carries no trace.
    /// </summary>
    public string? Key { get; set; }

    /// <summary>
    /// The job starts no earlier than this long after the call: at most 100 days. Zero for no delay.
    /// </summary>
    public TimeSpan Delay { get; set; }
}

/// <summary>The answer to a job that the agent has accepted.</summary>
/// <param name="id">The ID of the job.</param>
public sealed class JobReceipt(string id)
{
    /// <summary>The ID of the job. For a repeat, that of the first job.</summary>
    public string Id { get; } = id;

    /// <summary>The agent already had a job with this <see cref="SendJobOptions.Key"/>, and has sent nothing.</summary>
    public bool IsRepeat { get; init; }

    /// <summary>
    /// When the job may start, by its sender's clock. Null without a <see cref="SendJobOptions.Delay"/>, and for a
    /// repeat of a job that has ended.
    /// </summary>
    public DateTimeOffset? DueAt { get; init; }
}

/// <summary>How a job has ended.</summary>
public sealed class JobResult
{
    /// <summary>Whether the job has succeeded.</summary>
    public JobStatus Status { get; init; }

    /// <summary>The node that has run the job last, or has ended it; null if that is not known.</summary>
    public string? Node { get; init; }

    /// <summary>Why the last run has failed; null unless the status is <see cref="JobStatus.Failed"/>.</summary>
    public string? Failure { get; init; }

    /// <summary>
    /// The successful run's output. Only its node has that, so it is null if the node does not answer.
    /// </summary>
    public string? Output { get; init; }
}

/// <summary>The end of a job.</summary>
public enum JobStatus
{
    /// <summary>The job has ended so long ago that the agent no longer knows how.</summary>
    Unknown,

    /// <summary>A run has succeeded.</summary>
    Succeeded,

    /// <summary>All attempts have failed, or one was fatal. The queue keeps the job for a retry.</summary>
    Failed,

    /// <summary>Somebody has canceled the job, or deleted its queue.</summary>
    Canceled,

    /// <summary>The job's time limit has passed before it could run.</summary>
    Expired,
}
