using System;
using System.Globalization;
using System.IO;
using System.Linq;

namespace Serf.Compare.Agents;

/// <summary>The memory of a process in bytes, as the kernel reports it.</summary>
/// <param name="Resident">Shared pages count in full.</param>
/// <param name="Private">Anonymous pages. Those of the program are shared, and the kernel can drop them.</param>
/// <param name="Proportional">Each shared page counts in equal parts for those that share it.</param>
internal readonly record struct Memory(long Resident, long Private, long Proportional)
{
    public const double Mebibyte = 1 << 20;

    /// <summary>What the machine can give to new processes.</summary>
    public static long Available =>
        SizeIn(File.ReadLines("/proc/meminfo").First(line => line.StartsWith("MemAvailable:", StringComparison.Ordinal)));

    public static Memory Of(int process)
    {
        long resident = 0;
        long anonymous = 0;
        long proportional = 0;
        foreach (string line in File.ReadLines($"/proc/{process}/smaps_rollup"))
        {
            if (line.StartsWith("Rss:", StringComparison.Ordinal))
            {
                resident = SizeIn(line);
            }
            else if (line.StartsWith("Anonymous:", StringComparison.Ordinal))
            {
                anonymous = SizeIn(line);
            }
            else if (line.StartsWith("Pss:", StringComparison.Ordinal))
            {
                proportional = SizeIn(line);
            }
        }

        return new Memory(resident, anonymous, proportional);
    }

    /// <returns>The most resident memory since the start; 0 if the process has ended.</returns>
    public static long PeakOf(int process) => File.ReadLines($"/proc/{process}/status")
        .Where(line => line.StartsWith("VmHWM:", StringComparison.Ordinal)).Sum(SizeIn);

    /// <summary>The peak begins anew, with the present size.</summary>
    public static void ForgetPeakOf(int process) => File.WriteAllText($"/proc/{process}/clear_refs", "5");

    private static long SizeIn(string line)
    {
        string[] words = line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        return 1024 * long.Parse(words[1], CultureInfo.InvariantCulture);
    }
}
