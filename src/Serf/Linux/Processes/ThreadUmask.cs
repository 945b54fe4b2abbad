using System;
using System.Runtime.InteropServices;

namespace Serf.Linux.Processes;

/// <summary>
/// Gives the calling thread another umask until it is disposed, for a child to inherit: <c>posix_spawn</c> cannot set
/// one. The other threads keep theirs, because they may be creating private files.
/// </summary>
/// <remarks>Afterwards the thread does not follow a change of the working directory. An agent makes none.</remarks>
internal readonly ref partial struct ThreadUmask
{
    // CLONE_FS: the umask, the working directory and the root directory.
    private const int FileSystemState = 0x200;

    private readonly uint? _before;

    /// <param name="text">Null for no change.</param>
    public ThreadUmask(string? text)
    {
        // Each time, because a thread that this one has started meanwhile shares its umask.
        if (text is not null && IsOctal(text) && Unshare(FileSystemState) == 0)
        {
            _before = SetUmask(Convert.ToUInt32(text, 8));
        }

        IsInEffect = text is null || _before is not null;
    }

    /// <summary>False for a form such as <c>u=rwx</c>, and in a container that forbids <c>unshare</c>.</summary>
    public bool IsInEffect { get; }

    public void Dispose()
    {
        if (_before is { } before)
        {
            _ = SetUmask(before);
        }
    }

    private static bool IsOctal(string text) =>
        text.Length is >= 1 and <= 4 && !text.AsSpan().ContainsAnyExceptInRange('0', '7');

    [LibraryImport("libc", EntryPoint = "unshare")]
    private static partial int Unshare(int flags);

    [LibraryImport("libc", EntryPoint = "umask")]
    private static partial uint SetUmask(uint mask);
}
