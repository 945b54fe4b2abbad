using System;
using System.Runtime.InteropServices;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives.Text;

namespace Serf.Linux.Processes;

/// <summary>The variable <c>PWD</c>, which a shell sets for the programs that it starts.</summary>
internal static unsafe class DirectoryVariable
{
    private const string Prefix = "PWD=";

    /// <returns>The entry with its NUL byte; null if the directory has no path any more.</returns>
    public static byte[]? EntryFor(string directory, byte** environment)
    {
        byte* entry = environment[IndexIn(environment)];
        string inherited = entry is null ? "" : ByteText.FromBytes(TextOf(entry + Prefix.Length));

        // An inherited path may lead through links. It stays while it is true.
        bool isTrue = inherited.StartsWith('/') && AreSame(inherited, directory);
        string? path = isTrue ? inherited : Libc.RealPathOf(directory);
        return path is null ? null : ByteText.ToBytes(Prefix + path + "\0");
    }

    /// <returns>A copy of the environment that has the entry. Free it with <see cref="NativeMemory.Free"/>.</returns>
    public static byte** Export(byte* entry, byte** environment)
    {
        int count = 0;
        while (environment[count] is not null)
        {
            count++;
        }

        byte** copy = (byte**)NativeMemory.AllocZeroed((nuint)count + 2, (nuint)sizeof(byte*));
        NativeMemory.Copy(environment, copy, (nuint)(count * sizeof(byte*)));
        copy[IndexIn(environment)] = entry;
        return copy;
    }

    /// <returns>That of the null pointer at the end, if the variable is missing.</returns>
    private static int IndexIn(byte** environment)
    {
        int index = 0;
        while (environment[index] is not null && !TextOf(environment[index]).StartsWith("PWD="u8))
        {
            index++;
        }

        return index;
    }

    private static bool AreSame(string one, string other) =>
        Libc.TryStat(one, out FileStat first) && Libc.TryStat(other, out FileStat second)
        && (first.Device, first.Inode) == (second.Device, second.Inode);

    private static ReadOnlySpan<byte> TextOf(byte* text) => MemoryMarshal.CreateReadOnlySpanFromNullTerminated(text);
}
