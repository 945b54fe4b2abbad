using System;
using System.Globalization;
using System.Linq;
using System.Threading.Tasks;
using Serf.Swim;

namespace Serf.Simulation.Failures;

/// <summary><c>serf-sim -failures N</c>: clusters of N nodes in which members die or only seem to.</summary>
internal static class FailureCommand
{
    // Enough to look at; many more are no accident of a seed.
    private const int SeedCountMax = 20;

    /// <returns>The exit code, or null when the arguments make no sense.</returns>
    public static int? Run(string[] arguments)
    {
        int nodeCount = 0;
        int seedCount = 100;
        int logged = 0;
        SwimOptions swim = SwimOptions.Lan;
        int jobs = Environment.ProcessorCount;
        FailureKind[] kinds = Enum.GetValues<FailureKind>();
        for (int index = 0; index < arguments.Length; index += 2)
        {
            string value = index + 1 < arguments.Length ? arguments[index + 1] : "";
            bool isValid = arguments[index] switch
            {
                "-failures" => int.TryParse(value, out nodeCount) && nodeCount is >= 3 and <= 200,
                "-seeds" => int.TryParse(value, out seedCount) && seedCount > 0,
                "-jobs" => int.TryParse(value, out jobs) && jobs > 0,
                "-suspicion" => TrySet(value, ref swim),
                "-log" => int.TryParse(value, out logged) && logged > 0,
                "-only" => TryParse(value, out kinds),
                _ => false,
            };
            if (!isValid)
            {
                return null;
            }
        }

        if (logged > 0)
        {
            new FailureTrial(kinds[0], nodeCount, (ulong)logged, swim) { Log = Console.WriteLine }.Run();
            return 0;
        }

        foreach (FailureKind kind in kinds)
        {
            Console.WriteLine(Describe(kind, Run(kind, nodeCount, seedCount, jobs, swim)));
        }

        return 0;
    }

    private static bool TryParse(string list, out FailureKind[] kinds)
    {
        kinds = [.. Enum.GetValues<FailureKind>().Where(kind => list.Split(',').Contains(
            kind.ToString(), StringComparer.OrdinalIgnoreCase))];
        return kinds.Length > 0;
    }

    private static bool TrySet(string multiplier, ref SwimOptions swim)
    {
        bool isNumber = int.TryParse(multiplier, out int number) && number > 0;
        swim = swim with { SuspicionMultiplier = number };
        return isNumber;
    }

    private static FailureTrial[] Run(FailureKind kind, int nodeCount, int seedCount, int jobs, SwimOptions swim)
    {
        FailureTrial[] trials = new FailureTrial[seedCount];
        Parallel.For(0, seedCount, new ParallelOptions { MaxDegreeOfParallelism = jobs }, index =>
        {
            trials[index] = new FailureTrial(kind, nodeCount, (ulong)index + 1, swim);
            trials[index].Run();
        });
        return trials;
    }

    private static string Describe(FailureKind kind, FailureTrial[] trials)
    {
        int alarms = trials.Sum(trial => trial.AlarmCount);
        int[] alarmed = [.. Enumerable.Range(1, trials.Length).Where(seed => trials[seed - 1].AlarmCount > 0)];
        string text = $"{kind,-10} {trials.Length} seeds, {alarms} living nodes taken for dead in {alarmed.Length} of them";
        text += alarmed.Length > 0 ? $" (seeds {string.Join(", ", alarmed.Take(SeedCountMax))})" : "";
        if (kind > FailureKind.MostSilent)
        {
            return text;
        }

        double[] firsts = [.. trials.Select(trial => trial.First.TotalSeconds).Order()];
        double[] lasts = [.. trials.Select(trial => trial.Last.TotalSeconds).Order()];
        int longest = Enumerable.Range(0, trials.Length).MaxBy(index => trials[index].Last) + 1;
        return text + string.Create(
            CultureInfo.InvariantCulture,
            $"; first seen after {firsts[firsts.Length / 2]:0.00} s, all after {lasts[lasts.Length / 2]:0.00} s (median), {lasts[^1]:0.00} s (longest, seed {longest})");
    }
}
