using System;
using System.Globalization;

namespace Serf.Blackbox.Harness;

/// <summary>The environment variables of the tests that call <see cref="Require.Target"/>.</summary>
internal static class ReportSettings
{
    /// <summary>The file of the report.</summary>
    public static string Report => Environment.GetEnvironmentVariable("SERF_REPORT")!;

    public static double Number(string variable, double otherwise)
    {
        string? text = Environment.GetEnvironmentVariable(variable);
        return string.IsNullOrEmpty(text) ? otherwise : double.Parse(text, CultureInfo.InvariantCulture);
    }
}
