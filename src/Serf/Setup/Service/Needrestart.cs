using System.IO;
using Serf.Linux.Interop;

namespace Serf.Setup.Service;

/// <summary>
/// After an upgrade of a library, needrestart takes the shell of the command that runs apt for an outdated part of the
/// agent's service. Ubuntu would then restart the agent in the middle of that command.
/// </summary>
internal static class Needrestart
{
    // dist/debian/postrm knows this path.
    private const string Directory = "/etc/needrestart/conf.d";
    private const string FilePath = Directory + "/serf.conf";

    private const string Text = """
        # Written by 'serf install -root'. The agent uses no shared library, and may be running apt itself.
        $nrconf{override_rc}{qr(^serf\.service$)} = 0;

        """;

    /// <summary>Also without needrestart, which a command may install later.</summary>
    public static void ExemptAgent() => ServiceFiles.Write(FilePath, Text);

    public static void RemoveExemption()
    {
        if (!ServiceFiles.Exists(FilePath))
        {
            return;
        }

        ServiceFiles.Remove(FilePath);
        _ = Libc.RemoveDirectory(Directory);
        _ = Libc.RemoveDirectory(Path.GetDirectoryName(Directory)!);
    }
}
