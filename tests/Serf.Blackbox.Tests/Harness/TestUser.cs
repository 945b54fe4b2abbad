using System;
using System.Collections.Generic;
using System.IO;
using System.Threading;

namespace Serf.Blackbox.Harness;

/// <summary>
/// Root ignores the modes of files, and so hides faults. If these tests run as root, one that calls <see cref="Begin"/>
/// starts agents and clients as nobody, who is given the test's directory before each start.
/// </summary>
public static class TestUser
{
    private const string Nobody = "65534";

    // The directory of the running test; null if its programs run as this process does.
    private static readonly AsyncLocal<string?> _folder = new();

    private static readonly string[] _asNobody = ["setpriv", $"--reuid={Nobody}", $"--regid={Nobody}", "--clear-groups"];

    // A user namespace may have no user but root. Without capabilities, modes apply to it too.
    private static readonly Lazy<bool> _hasNobody = new(() => Missing.Runs(_asNobody[0], [.. _asNobody[1..], "true"]));

    private static readonly Dictionary<string, string> _reachable = [];

    public static bool IsActive => _folder.Value is not null;

    /// <summary>A command prefix that runs a program as the user. Empty if this process is that user.</summary>
    public static string[] Prefix
    {
        get
        {
            if (_folder.Value is not { } folder)
            {
                return [];
            }

            return _hasNobody.Value
                ? ["sh", "-c", $"chown -hRf --from=0 {Nobody}:{Nobody} \"$0\"; exec \"$@\"", folder, .. _asNobody]
                : ["setpriv", "--bounding-set=-all", "--inh-caps=-all"];
        }
    }

    /// <summary>The user's home, unless a test sets another.</summary>
    public static string? Home => _folder.Value;

    public static void Begin(string folder) => _folder.Value = Environment.IsPrivilegedProcess ? folder : null;

    /// <summary>Later programs of this test run as this process does.</summary>
    public static void End() => _folder.Value = null;

    /// <summary>
    /// Inserts the prefix before serf, so that a command such as unshare before it keeps its rights. A shell whose
    /// command names serf runs as the user altogether.
    /// </summary>
    public static string[] Apply(string[] words)
    {
        if (!IsActive)
        {
            return words;
        }

        int program = Array.FindIndex(words, static word => word == Binaries.Ours || (Binaries.PeerIsThere && word == Binaries.Peer));
        if (program >= 0)
        {
            return [.. words[..program], .. Prefix, .. words[program..]];
        }

        return Array.Exists(words, static word => word.Contains(Binaries.Ours, StringComparison.Ordinal)) ? [.. Prefix, .. words] : words;
    }

    /// <returns>The program, or a copy if it lies where the user cannot reach it, such as in /root.</returns>
    public static string Reachable(string program)
    {
        if (_folder.Value is not { } folder)
        {
            return program;
        }

        // The commands below need root.
        End();
        try
        {
            lock (_reachable)
            {
                if (!_reachable.TryGetValue(program, out string? found))
                {
                    bool isOpen = !_hasNobody.Value || Missing.Runs(_asNobody[0], [.. _asNobody[1..], "test", "-x", program]);
                    _reachable[program] = found = isOpen ? program : Copy(program);
                }

                return found;
            }
        }
        finally
        {
            Begin(folder);
        }
    }

    private static string Copy(string program)
    {
        string directory = Directory.CreateTempSubdirectory("serf-program-").FullName;
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Directory.Delete(directory, recursive: true);
        NetworkHost.RunOutside("sh", "-c", "install -m 755 \"$0\" \"$1/serf\" && chmod 755 \"$1\"", program, directory);
        return Path.Combine(directory, "serf");
    }
}
