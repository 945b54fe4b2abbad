using System;
using System.IO;

namespace Serf.Blackbox.Harness;

/// <summary>The paths of the program under test, of the original and of a browser.</summary>
public static class Binaries
{
    private static readonly string _ours = Present(
        Environment.GetEnvironmentVariable("SERF_BINARY") ?? Path.Combine(RepositoryRoot(), "out", "serf"),
        "The program under test is missing: run `make`, or name it in SERF_BINARY.");

    /// <summary>SERF_BINARY, or out/serf of this repository.</summary>
    public static string Ours => TestUser.Reachable(_ours);

    /// <summary>SERF_PEER, or the path of Debian's package.</summary>
    public static string Peer => Present(
        PeerPath,
        "The original serf is required (SERF_PEER_REQUIRED=1) but missing: install it, or name it in SERF_PEER.");

    public static bool PeerIsThere => File.Exists(PeerPath);

    public static bool PeerIsRequired => Environment.GetEnvironmentVariable("SERF_PEER_REQUIRED") == "1";

    /// <summary>SERF_BROWSER, or the path of Debian's package.</summary>
    public static string Browser => Present(
        BrowserPath,
        "Chromium is required (SERF_BROWSER_REQUIRED=1) but missing: install it, or name it in SERF_BROWSER.");

    public static bool BrowserIsThere => File.Exists(BrowserPath);

    public static bool BrowserIsRequired => Environment.GetEnvironmentVariable("SERF_BROWSER_REQUIRED") == "1";

    private static string BrowserPath =>
        Environment.GetEnvironmentVariable("SERF_BROWSER") ?? "/usr/bin/chromium";

    private static string PeerPath => Environment.GetEnvironmentVariable("SERF_PEER") ?? "/usr/bin/serf";

    private static string Present(string path, string complaint)
    {
        return File.Exists(path) ? path : throw new InvalidOperationException($"{complaint} Looked at {path}");
    }

    public static string RepositoryRoot()
    {
        for (DirectoryInfo? folder = new(AppContext.BaseDirectory); folder != null; folder = folder.Parent)
        {
            if (File.Exists(Path.Combine(folder.FullName, "Serf.Native.sln")))
            {
                return folder.FullName;
            }
        }

        throw new InvalidOperationException("These tests run from within the repository.");
    }
}
