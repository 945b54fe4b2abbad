using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Wire.Crypto;

namespace Serf.Linux.Runtime;

/// <summary>The native libraries that come with the program.</summary>
internal static class BundledLibraries
{
    /// <summary>An indented line for each.</summary>
    public static string Versions =>
        $"  OpenSSL {Encryption.LibraryVersion}\n  libsodium {Sodium.Version()}\n  glibc {Libc.Version()}\n";
}
