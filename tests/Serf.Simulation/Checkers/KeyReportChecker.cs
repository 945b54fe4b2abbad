using Serf.Cluster.Keys;

namespace Serf.Simulation.Checkers;

/// <summary>A report on keys adds up, and its verdict is that of its numbers.</summary>
internal static class KeyReportChecker
{
    /// <returns>The reason the report is illegal, or null.</returns>
    public static string? Observe(KeyOperation operation, KeyReport report, string? error)
    {
        if (report.ErrorCount > report.ResponseCount || report.Messages.Count > report.ResponseCount)
        {
            return $"{operation}: {report.ErrorCount} errors and {report.Messages.Count} messages "
                + $"in {report.ResponseCount} answers";
        }

        foreach ((string key, int count) in report.Keys)
        {
            if (operation != KeyOperation.List || count > report.ResponseCount)
            {
                return $"{operation}: {count} of {report.ResponseCount} nodes list {key}";
            }
        }

        // One that was held for failed may answer all the same.
        bool succeeded = report.ErrorCount == 0 && report.ResponseCount >= report.NodeCount;
        return succeeded == error is null
            ? null
            : $"{operation}: {report.ResponseCount} answers of {report.NodeCount} "
                + $"with {report.ErrorCount} errors end with '{error}'";
    }
}
