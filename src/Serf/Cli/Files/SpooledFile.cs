using System;
using System.IO;
using Serf.Cluster.Files;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives.Text;

namespace Serf.Cli.Files;

/// <summary>A copy of an input in a file without a name, which can be hashed first and uploaded then.</summary>
internal sealed class SpooledFile : IDisposable
{
    private int _descriptor;

    private SpooledFile(string name, int descriptor) => (Name, _descriptor) = (name, descriptor);

    /// <summary>The name that the file gets on the nodes.</summary>
    public string Name { get; }

    public int Descriptor => _descriptor;

    public long Size { get; private set; }

    /// <param name="isFile">The source is read from its offset, which does not move.</param>
    /// <returns>Null if the input is empty.</returns>
    /// <exception cref="CommandException">The input cannot be read, or is too large.</exception>
    public static SpooledFile? Of(string name, int source, bool isFile, CliContext context)
    {
        long start = isFile ? Libc.OffsetOf(source) : 0;
        if (isFile && Libc.TryStat(source, out FileStat stat) && stat.Size - start > FileManifest.SizeMax)
        {
            throw TooLarge();
        }

        string directory = context.Environment("TMPDIR") is { Length: > 0 } given ? given : "/tmp";
        SpooledFile file = new(name, Create(directory));
        try
        {
            file.Fill(source, isFile, start, directory);
        }
        catch (CommandException)
        {
            file.Dispose();
            throw;
        }

        if (file.Size > 0)
        {
            return file;
        }

        file.Dispose();
        return null;
    }

    public void Dispose() => Descriptors.Close(ref _descriptor);

    // A container may have no directory to write to.
    private static int Create(string directory)
    {
        const uint OwnerOnly = 0b110_000_000;
        const uint ReadByAll = 0b110_100_100;
        string path = Path.Combine(directory, $"serf-{Guid.NewGuid():N}");
        int descriptor = Libc.OpenFile(path, Libc.OpenReadWrite | Libc.OpenCreate | Libc.OpenExclusive, OwnerOnly);
        if (descriptor >= 0)
        {
            // Without a name it stays private here. On a node, the command may run as another user.
            Libc.RemoveFile(path);
            Libc.SetMode(descriptor, ReadByAll);
            return descriptor;
        }

        int inMemory = Libc.MakeMemoryFile();
        return inMemory >= 0 ? inMemory : throw NotKept(directory, -descriptor);
    }

    private static CommandException TooLarge() => new("Error: cannot send stdin: it has more than 4 GiB");

    private static CommandException NotKept(string directory, int error) => new(VisibleText.Of(
        $"Error: cannot keep a copy of stdin in {directory}: {Errno.Text(error)}. Set TMPDIR to another directory"));

    private void Fill(int source, bool isFile, long start, string directory)
    {
        byte[] buffer = new byte[FileManifest.PieceSize];
        while (true)
        {
            int error = isFile
                ? Libc.ReadAt(source, start + Size, buffer, out int count)
                : Libc.Read(source, buffer, out count);
            if (error == Libc.ErrorTryAgain)
            {
                AwaitBytes(source);
                continue;
            }

            if (error != 0)
            {
                throw new CommandException($"Error reading stdin: {Errno.Text(error)}");
            }

            if (count == 0)
            {
                return;
            }

            Size += count;
            if (Size > FileManifest.SizeMax)
            {
                throw TooLarge();
            }

            if (Libc.WriteAll(_descriptor, buffer.AsSpan(0, count), out _) is int failure and not 0)
            {
                throw NotKept(directory, failure);
            }
        }
    }

    // Some callers, such as Node.js, leave their pipes non-blocking.
    private static unsafe void AwaitBytes(int source)
    {
        PollEntry entry = new() { Descriptor = source, Events = Libc.PollIn };
        _ = Libc.Poll(&entry, 1, -1);
    }
}
