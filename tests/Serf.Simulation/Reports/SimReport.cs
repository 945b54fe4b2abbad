using System;
using System.Globalization;
using System.Text;
using Serf.Simulation.Jobs;

namespace Serf.Simulation.Reports;

/// <summary>Counts of faults and states, in one world or in all worlds of a campaign.</summary>
internal sealed class SimReport
{
    private readonly long[] _counts = new long[Enum.GetValues<CoveragePoint>().Length];
    private readonly long[] _jobCounts = new long[Enum.GetValues<JobCoveragePoint>().Length];

    public int WorldCount { get; set; }

    public long NodeCount { get; set; }

    public TimeSpan VirtualTime { get; set; }

    /// <summary>The longest time of calm until all agreed, as a part of the bound.</summary>
    public double AgreementShareMax { get; set; }

    /// <summary>
    /// The longest time from the end of a long partition to wholeness, as a part of the bound.
    /// </summary>
    public double HealingShareMax { get; set; }

    /// <summary>The longest examination, as a part of its bound.</summary>
    public double ExamShareMax { get; set; }

    /// <summary>The same of the time until all nodes have the same digest.</summary>
    public double RestShareMax { get; set; }

    public ExcuseTally Excuses { get; } = new();

    public long this[CoveragePoint sight] => _counts[(int)sight];

    public void See(CoveragePoint sight) => _counts[(int)sight]++;

    public long this[JobCoveragePoint sight] => _jobCounts[(int)sight];

    public void See(JobCoveragePoint sight) => _jobCounts[(int)sight]++;

    public void Add(SimReport other)
    {
        WorldCount += other.WorldCount;
        NodeCount += other.NodeCount;
        VirtualTime += other.VirtualTime;
        AgreementShareMax = Math.Max(AgreementShareMax, other.AgreementShareMax);
        HealingShareMax = Math.Max(HealingShareMax, other.HealingShareMax);
        ExamShareMax = Math.Max(ExamShareMax, other.ExamShareMax);
        RestShareMax = Math.Max(RestShareMax, other.RestShareMax);
        Excuses.Add(other.Excuses);
        for (int index = 0; index < _counts.Length; index++)
        {
            _counts[index] += other._counts[index];
        }

        for (int index = 0; index < _jobCounts.Length; index++)
        {
            _jobCounts[index] += other._jobCounts[index];
        }
    }

    public override string ToString()
    {
        StringBuilder text = new();
        text.AppendLine(
            CultureInfo.InvariantCulture,
            $"{WorldCount} worlds, {NodeCount} nodes, {VirtualTime.TotalHours:F2} virtual hours, "
            + $"agreement after {AgreementShareMax:P0} of the bound at the latest");
        text.AppendLine(
            CultureInfo.InvariantCulture,
            $"long partitions healed after {HealingShareMax:P0}, examination passed after {ExamShareMax:P0} of its bound at the latest, "
            + $"rest after {RestShareMax:P0}");
        foreach (CoveragePoint sight in Enum.GetValues<CoveragePoint>())
        {
            text.AppendLine(CultureInfo.InvariantCulture, $"  {sight,-28} {this[sight],12}");
        }

        foreach (JobCoveragePoint sight in this[JobCoveragePoint.JobSent] > 0 ? Enum.GetValues<JobCoveragePoint>() : [])
        {
            text.AppendLine(CultureInfo.InvariantCulture, $"  {sight,-28} {this[sight],12}");
        }

        return text.Append(Excuses).ToString();
    }
}
