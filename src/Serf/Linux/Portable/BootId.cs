using System;
using System.IO;

namespace Serf.Linux.Portable;

/// <summary>The random text that the kernel makes at each boot. Containers share that of their host.</summary>
internal static class BootId
{
    /// <returns>Empty if it cannot be read.</returns>
    public static string Read()
    {
        try
        {
            return File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
