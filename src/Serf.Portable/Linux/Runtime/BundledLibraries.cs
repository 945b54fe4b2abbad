using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Linux.Runtime;

/// <summary>The native libraries that come with the client.</summary>
internal static class BundledLibraries
{
    /// <summary>An indented line for each.</summary>
    public static string Versions
    {
        get
        {
            try
            {
                return $"  libsodium {Sodium.Version()}\n";
            }
            catch (SerfException exception)
            {
                return $"  {exception.Message}\n";
            }
        }
    }
}
