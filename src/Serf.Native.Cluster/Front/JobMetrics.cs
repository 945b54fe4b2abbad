using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Serf.Native.Front;

/// <summary>Counts the jobs that this process sends and runs. Any thread.</summary>
internal sealed class JobMetrics(Meter meter)
{
    private readonly Counter<long> _sent = meter.CreateCounter<long>("serf.jobs.sent", "{job}", "Accepted jobs");
    private readonly Counter<long> _runs = meter.CreateCounter<long>("serf.jobs.runs", "{run}", "Ended runs of jobs");
    private readonly Histogram<double> _durations = meter.CreateHistogram(
        "serf.jobs.duration",
        "s",
        "Duration of a run of a job",
        tags: null,
        new InstrumentAdvice<double> { HistogramBucketBoundaries = [0.01, 0.05, 0.25, 1, 5, 15, 60, 300, 900, 3600] });

    public void CountSent(string queue) => _sent.Add(1, new KeyValuePair<string, object?>("queue", queue));

    /// <param name="outcome"><c>succeeded</c>, <c>failed</c>, <c>canceled</c> or <c>released</c>.</param>
    public void CountRun(string queue, string outcome, TimeSpan duration)
    {
        TagList tags = new() { { "queue", queue }, { "outcome", outcome } };
        _runs.Add(1, tags);
        _durations.Record(duration.TotalSeconds, tags);
    }
}
