using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>
/// Descriptors and children belong to a whole process, where earlier tests may have left threads that still open pipes.
/// So the test starts a process of its own, which runs nothing else.
/// </summary>
public sealed class HandlerSoakTests(ITestOutputHelper output)
{
    private const int RunCount = 10_000;
    private const int HandlerCount = 4;
    private const string AloneVariable = "SERF_SOAK_ALONE";

    [Fact]
    [Trait("Category", "Long")]
    public void Ten_thousand_runs_leave_no_descriptor_no_zombie_and_little_garbage()
    {
        if (Environment.GetEnvironmentVariable(AloneVariable) is null)
        {
            RunAlone(nameof(Ten_thousand_runs_leave_no_descriptor_no_zombie_and_little_garbage));
        }
        else
        {
            Soak();
        }
    }

    private void RunAlone(string method)
    {
        ProcessStartInfo start = new(
            Path.Combine(AppContext.BaseDirectory, "Serf.Tests"),
            ["-noLogo", "-noColor", "-noAutoReporters", "-showLiveOutput", "-method", $"{GetType().FullName}.{method}"])
        {
            Environment = { [AloneVariable] = "1" },
            RedirectStandardOutput = true,
        };
        using Process process = Process.Start(start)!;
        string report = process.StandardOutput.ReadToEnd();
        process.WaitForExit();

        output.WriteLine(report);
        Assert.Equal(0, process.ExitCode);

        // The runner also succeeds if it has found no test.
        Assert.Contains("bytes allocated per run", report, StringComparison.Ordinal);
    }

    private void Soak()
    {
        List<string> descriptorsBefore = Descriptors();
        using (HandlerFixture bed = new())
        {
            bed.Configure([.. Enumerable.Range(0, HandlerCount).Select(index => $"*=: {index}")]);
            bed.Runner.Invoke(HandlerFixture.User("warm", "payload"));
            bed.Observer.WaitForEnds(HandlerCount);
            long allocatedBefore = bed.Observer.AllocatedBytes;
            long started = Stopwatch.GetTimestamp();

            for (int index = 1; index < RunCount / HandlerCount; index++)
            {
                bed.Runner.Invoke(HandlerFixture.User("e", "payload"));
            }

            bed.Observer.WaitForEnds(RunCount);
            double perSecond = RunCount / Stopwatch.GetElapsedTime(started).TotalSeconds;
            double allocated = (bed.Observer.AllocatedBytes - allocatedBefore) / (double)RunCount;
            output.WriteLine($"{perSecond:F0} runs/s, {allocated:F0} bytes allocated per run");
            Assert.Equal(RunCount, bed.Observer.Lines.Count(line => !line.Contains(" has waited over ")));

            // Most of it is the log line, and the test's own copy of it.
            Assert.InRange(allocated, 0, 1000);
        }

        List<string> descriptors = Descriptors();
        descriptorsBefore.ForEach(target => descriptors.Remove(target));
        Assert.Empty(descriptors);
        Assert.DoesNotContain(Children(), child => child.State == "Z");
    }

    // The kinds that handlers use; the runtime opens and closes files of its own.
    private static List<string> Descriptors() => [.. Directory.GetFiles("/proc/self/fd")
        .Select(path => new FileInfo(path).LinkTarget ?? "")
        .Where(target => target.StartsWith("pipe:", StringComparison.Ordinal)
            || target is "anon_inode:[pidfd]" or "anon_inode:[eventfd]")];

    private static List<(string Id, string State, string Name)> Children()
    {
        string parent = Environment.ProcessId.ToString();
        List<(string Id, string State, string Name)> children = [];
        foreach (string folder in Directory.GetDirectories("/proc").Where(path => char.IsDigit(path[^1])))
        {
            try
            {
                // pid (name) state parent ...
                string status = File.ReadAllText(Path.Combine(folder, "stat"));
                int end = status.LastIndexOf(')');
                string[] fields = status[(end + 2)..].Split(' ');
                if (fields[1] == parent)
                {
                    children.Add((Path.GetFileName(folder), fields[0], status[..(end + 1)]));
                }
            }
            catch (IOException)
            {
                // A process that has just gone.
            }
        }

        return children;
    }
}
