using System;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Setup.Service;

/// <summary>Changes the files of an installation. Each is whole after a crash, and ignores the umask.</summary>
internal static class ServiceFiles
{
    public const uint Readable = 0b110_100_100;
    public const uint Executable = 0b111_101_101;

    private const int SizeMax = 256 << 20;

    public static bool Exists(string path) => Libc.TryStat(path, followsLinks: false, out _);

    /// <returns>Empty if the file is missing, is closed to this user, or is no regular file.</returns>
    public static byte[] ReadBytes(string path) =>
        Libc.TryStat(path, out FileStat stat) && stat.IsRegular && Libc.CheckAccess(path, Libc.AccessRead) == 0
            ? TextFile.ReadBytes(path, "", SizeMax)
            : [];

    /// <inheritdoc cref="ReadBytes"/>
    public static string Read(string path) => ByteText.FromBytes(ReadBytes(path));

    public static bool Has(string path, ReadOnlySpan<byte> content) => content.SequenceEqual(ReadBytes(path));

    public static void Write(string path, string text) => Write(path, ByteText.ToBytes(text), Readable);

    /// <param name="old">The file whose owner is kept; null for this user.</param>
    public static void Write(string path, byte[] content, uint mode, FileStat? old = null)
    {
        if (Has(path, content) && Libc.TryStat(path, out FileStat stat) && stat.Permissions == mode)
        {
            return;
        }

        MakeDirectory(Path.GetDirectoryName(path)!);
        FileStat owner = old ?? new() { User = Libc.OwnUser(), Group = uint.MaxValue };
        int file = AtomicFile.Replace(path, ".new", owner with { Mode = (ushort)mode }, content, out _);
        ThrowIfFailed(path, Math.Max(-file, 0));
        Descriptors.Close(ref file);
    }

    public static void MakeDirectory(string path)
    {
        if (!ConfigFile.IsDirectory(path))
        {
            // Under another name first, so that no crash leaves it with the mode of a strict umask.
            string fresh = path + ".new";
            MakeDirectory(Path.GetDirectoryName(path)!);
            _ = Libc.RemoveDirectory(fresh);
            ThrowIfFailed(path, Libc.MakeDirectory(fresh, Executable));
            ThrowIfFailed(path, Libc.SetMode(fresh, Executable));
            ThrowIfFailed(path, Libc.MoveFile(fresh, path));
            Libc.SyncDirectoryOf(path);
        }
    }

    public static void Remove(string path)
    {
        Libc.RemoveFile(path + ".new");
        Libc.RemoveFile(path);
        Libc.SyncDirectoryOf(path);
        if (Exists(path))
        {
            int error = Libc.CheckAccess(Path.GetDirectoryName(path)!, Libc.AccessDirectory);
            throw new SerfException($"cannot remove {path}: {Errno.Text(error == 0 ? Libc.ErrorBusy : error)}");
        }
    }

    private static void ThrowIfFailed(string path, int error)
    {
        if (error != 0)
        {
            throw new SerfException($"cannot write {path}: {Errno.Text(error)}. Fix that and repeat this command, or "
                + "set the node up without a service, with -dir");
        }
    }
}
