using Serf.Formats.Json;

namespace Serf.Jobs.Cli;

/// <summary>How many of the confirmed jobs have which outcome.</summary>
internal sealed class JobTally
{
    public long SucceededCount { get; set; }

    /// <summary>Includes the jobs that were cancelled or have expired.</summary>
    public long FailedCount { get; set; }

    public long UnknownCount { get; set; }

    public long UnfinishedCount { get; set; }

    /// <summary>Why the wait has ended early; null if it has not.</summary>
    public string? Error { get; set; }

    public bool IsSuccess => Error is null && SucceededCount == Total;

    private long Total => SucceededCount + FailedCount + UnknownCount + UnfinishedCount;

    public override string ToString() => $"{SucceededCount} of {Total} jobs succeeded"
        + Part(FailedCount, "failed") + Part(UnknownCount, "unknown") + Part(UnfinishedCount, "unfinished");

    public void Write(JsonWriter json)
    {
        json.Number("succeeded"u8, SucceededCount).Number("failed"u8, FailedCount);
        json.Number("unknown"u8, UnknownCount).Number("unfinished"u8, UnfinishedCount);
        if (Error is not null)
        {
            json.Text("wait_error"u8, Error);
        }
    }

    private static string Part(long count, string outcome) => count > 0 ? $", {count} {outcome}" : "";
}
