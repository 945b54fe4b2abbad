using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Cli;
using Serf.Linux.Interop;
using Serf.Linux.Processes;

namespace Serf.Setup.Service;

/// <summary>Lets <c>sudo serf</c> find the program where sudo does not search /usr/local/bin, as on RHEL.</summary>
internal static class SudoLink
{
    // dist/debian/postinst knows this path. /usr/bin/serf would be in the way of a package.
    private const string LinkPath = "/usr/sbin/serf";

    private static string ProgramPath => ServiceUnit.OfMachine.ProgramPath;

    private static bool IsOurs => SystemTool.Run(["readlink", LinkPath], out string to) is null && to == ProgramPath;

    /// <summary>Replaces no file. The service works without the link, so a failure is only a warning.</summary>
    public static void Add(CliContext context)
    {
        if (!SudoersFiles().Exists(static path => HidesProgram(ServiceFiles.Read(path))) || IsOurs)
        {
            return;
        }

        if (SystemTool.Run(["ln", "-sT", ProgramPath, LinkPath], out _) is { } error)
        {
            context.Error.Write($"Warning: sudo does not find the program, so use 'sudo {ProgramPath}': {error}\n");
            return;
        }

        Libc.SyncDirectoryOf(LinkPath);
        context.Output.Write($"Linked {LinkPath} to the program, because sudo's secure_path lacks its directory.\n");
    }

    public static void Remove()
    {
        if (ServiceFiles.Exists(LinkPath) && IsOurs)
        {
            ServiceFiles.Remove(LinkPath);
        }
    }

    /// <summary>Whether a sudoers file sets a <c>secure_path</c> without the program's directory.</summary>
    internal static bool HidesProgram(string sudoers)
    {
        foreach (string line in sudoers.Replace("\\\n", "", StringComparison.Ordinal).Split('\n'))
        {
            if (line.Split('#')[0].Split("secure_path", 2) is [_, string rest] && rest.TrimStart() is ['=', ..]
                && !rest.Split(['=', ':', '"', ',', ' ', '\t'])
                    .Any(static entry => entry.TrimEnd('/') == Path.GetDirectoryName(ProgramPath)))
            {
                return true;
            }
        }

        return false;
    }

    // SUSE has the distribution's file below /usr.
    private static List<string> SudoersFiles()
    {
        List<string> names = [];
        _ = Libc.ListDirectory("/etc/sudoers.d", names);
        return ["/etc/sudoers", "/usr/etc/sudoers", .. names.Select(static name => "/etc/sudoers.d/" + name)];
    }
}
