using System;
using System.Collections.Generic;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Host;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Agent.Store;

/// <summary>The directory <c>files</c> in the event store (<c>docs/protocol/files.md#disk</c>).</summary>
/// <param name="firstNeeded">See <see cref="IFileHost.FirstNeeded"/>.</param>
internal sealed class FileDirectory(AgentOptions options, NodeMailbox mailbox, Func<ulong> firstNeeded) : IFileHost
{
    private const uint DirectoryMode = 0b111_000_000;
    private const uint WritableMode = 0b110_000_000;
    private const uint SealedMode = 0b100_000_000;

    // A twentieth of the disk stays free, but no more than this.
    private const long ReserveMax = 2L << 30;

    // Handlers may change their working directory.
    private readonly string _path = Path.GetFullPath(options.Get(Settings.EventStore)) + "/files";
    private DiskWorker? _disk;

    public long SizeMax { get; } = options.Get(Settings.FileStoreSize);

    public TimeSpan AgeMax { get; } = options.Get(Settings.EventStoreAge);

    public ulong FirstNeeded => firstNeeded();

    public List<StoredFiles> List()
    {
        List<StoredFiles> found = [];
        foreach (string name in NamesIn(_path))
        {
            if (name.Length != 2 * EventFiles.IdSize || !Array.TrueForAll(name.ToCharArray(), char.IsAsciiHexDigitLower))
            {
                continue;
            }

            long size = 0;
            string directory = $"{_path}/{name}/";
            NamesIn(directory).ForEach(file => size += Libc.TryStat(directory + file, out FileStat stat) ? stat.Size : 0);
            _ = Libc.TryStat(directory + FileStore.ManifestName, out FileStat manifest);
            found.Add(new StoredFiles(new(Convert.FromHexString(name)), size, manifest.ChangedAt));
        }

        return found;
    }

    public string PathOf(ByteString id, string name) => $"{DirectoryOf(id)}/{name}";

    public void Run(Func<Action<Instant>> work) => (_disk ??= new DiskWorker("files")).Run(() => mailbox.Post(work()));

    public byte[] Hash(ReadOnlySpan<byte> bytes) => Sodium.Hash(bytes);

    public long Room() => Libc.DiskSpace(Path.GetDirectoryName(_path)!) is { } space
        ? space.Free - Math.Min(space.Total / 20, ReserveMax)
        : long.MaxValue / 2;

    public int Read(ByteString id, string name, long offset, Span<byte> destination)
    {
        int file = IsRegular(PathOf(id, name)) ? Libc.OpenFile(PathOf(id, name), Libc.OpenReadOnly) : -1;
        int count = 0;
        _ = file < 0 ? 0 : Libc.ReadAt(file, offset, destination, out count);
        Descriptors.Close(ref file);
        return count;
    }

    public string? Write(ByteString id, string name, long offset, ReadOnlySpan<byte> bytes)
    {
        int file = Open(id, name);
        int error = file < 0 ? -file : Libc.WriteAt(file, offset, bytes);
        Descriptors.Close(ref file);
        return ErrorOf(name, error);
    }

    public string? Seal(ByteString id, string name, long size)
    {
        int file = Open(id, name);
        int error = file < 0 ? -file : Libc.CutFile(file, size);
        if (error == 0)
        {
            Libc.SetMode(file, SealedMode);
            error = Libc.SyncFile(file);
        }

        Descriptors.Close(ref file);

        // The manifest is sealed last.
        if (error == 0 && name == FileStore.ManifestName)
        {
            Libc.SyncDirectoryOf(PathOf(id, name));
            Libc.SyncDirectoryOf(DirectoryOf(id));
        }

        return ErrorOf(name, error);
    }

    public void Remove(ByteString id) => DirectoryTree.Remove(DirectoryOf(id));

    private static bool IsRegular(string path) =>
        Libc.TryStat(path, followsLinks: false, out FileStat stat) && stat.IsRegular;

    private static string? ErrorOf(string name, int error) =>
        error == 0 ? null : $"cannot write {name}: {Errno.Text(error)}";

    private static List<string> NamesIn(string directory)
    {
        List<string> names = [];
        _ = Libc.ListDirectory(directory, names);
        return names;
    }

    private string DirectoryOf(ByteString id) => $"{_path}/{Convert.ToHexStringLower(id.Span)}";

    /// <returns>The descriptor, or the negated error number.</returns>
    private int Open(ByteString id, string name)
    {
        string path = PathOf(id, name);
        if (IsRegular(path))
        {
            _ = Libc.CheckAccess(path, Libc.AccessWrite) == 0 ? 0 : Libc.SetMode(path, WritableMode);
        }
        else
        {
            // A handler may have put a link or a directory in its place.
            DirectoryTree.Remove(path);
            _ = Libc.MakeDirectory(_path, DirectoryMode);
            if (Libc.MakeDirectory(DirectoryOf(id), DirectoryMode) is not (0 or Libc.ErrorExists) and int error)
            {
                return -error;
            }
        }

        return Libc.OpenFile(path, Libc.OpenWriteOnly | Libc.OpenCreate, WritableMode);
    }
}
