using System;
using System.Collections.Generic;
using System.Text.RegularExpressions;

namespace Serf.Blackbox.Harness;

/// <summary>The output and the exit code of one command.</summary>
public sealed partial record CliResult(string Output, string Error, int ExitCode)
{
    /// <summary>The error of an agent that failed to start, without log lines and without the copy of stdout's error.</summary>
    public string ErrorWithoutLog => LogLine().Replace(ErrorWithoutCopy, string.Empty);

    /// <summary>Stderr without the fatal error that ends stdout, which HashiCorp Serf prints only there.</summary>
    public string ErrorWithoutCopy
    {
        get
        {
            const string GivenUp = "maximum retry join attempts made, exiting\n";
            string[] lines = Output.Split('\n');
            for (int first = Math.Max(lines.Length - 1000, 0); ExitCode != 0 && first < lines.Length - 1; first++)
            {
                string end = string.Join('\n', lines[first..]);
                if (end.Trim().Length > 0 && ("\n" + Error).IndexOf("\n" + end, StringComparison.Ordinal) is >= 0 and int at)
                {
                    return Error.Remove(at, end.Length);
                }
            }

            return Output.Contains(GivenUp, StringComparison.Ordinal)
                ? Error.Replace("==> Error: " + GivenUp, string.Empty, StringComparison.Ordinal)
                : Error;
        }
    }

    public static CliResult Of(string binary, params string[] arguments) => Of(binary, null, arguments);

    public static CliResult Of(
        string binary,
        IReadOnlyDictionary<string, string>? environment,
        IEnumerable<string> arguments,
        TimeSpan? limit = null)
    {
        using SerfProcess process = new(binary, arguments, environment);
        int exitCode = process.WaitForExit(limit);
        return new CliResult(process.Output, ThroughSsh.Comparable(process.Error), exitCode);
    }

    // The reasons of a failed join follow their log line on lines of their own, and an empty line ends them.
    [GeneratedRegex(@"^    \d{4}/\d\d/\d\d [\d:]{8} \[.*\n((\t\* .*\n)+\n+)?", RegexOptions.Multiline)]
    private static partial Regex LogLine();
}
