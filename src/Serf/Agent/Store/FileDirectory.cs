using System;
using System.Collections.Generic;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Host;
using Serf.Jobs.Agent;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Store;

/// <summary>The directory <c>files</c> in the event store (<c>docs/protocol/files.md#disk</c>).</summary>
/// <param name="firstNeeded">See <see cref="IFileHost.FirstNeeded"/>.</param>
internal sealed class FileDirectory(AgentOptions options, NodeMailbox mailbox, Func<ulong> firstNeeded) : IFileHost
{
    public const uint DirectoryMode = 0b111_000_000;

    private const string CommandSuffix = ".command";
    private const string UsesSuffix = ".uses";

    // A twentieth of the disk stays free, but no more than this.
    private const long ReserveMax = 2L << 30;

    private const int HeldCountMax = FileManifest.FileCountMax + 1;

    // Handlers may change their working directory.
    private readonly string _path = Path.GetFullPath(options.Config.StorePath) + "/files";

    // The files that were sealed last stay open, because a handler may move or delete the cluster's only copy.
    private readonly List<(ByteString Id, string Name, int File)> _held = [];

    // The files that have got pieces since their last sync.
    private readonly HashSet<string> _unsynced = [];
    private DiskWorker? _disk;

    // Payloads are synced by a thread of their own, so that members can fetch others meanwhile.
    private DiskWorker? _payloadDisk;

    public long SizeMax { get; } = options.Get(Settings.FileStoreSize);

    public TimeSpan AgeMax { get; } = options.Get(Settings.EventStoreAge);

    public ulong FirstNeeded => firstNeeded();

    private PayloadDirectory Payloads { get; } = new(Path.GetFullPath(options.Config.StorePath) + "/files");

    public List<StoredFiles> List()
    {
        List<StoredFiles> found = [];
        HashSet<string> names = [.. NamesIn(_path)];
        foreach (string name in names)
        {
            // A crash or an earlier release has left these without their directory.
            if (name.Split('.', 2) is [{ } owner, { } suffix]
                && $".{suffix}" is CommandSuffix or UsesSuffix or UsesSuffix + ".new" && !names.Contains(owner))
            {
                Libc.RemoveFile($"{_path}/{name}");
            }

            if (name.EndsWith(PayloadDirectory.Suffix, StringComparison.Ordinal)
                && name[..^PayloadDirectory.Suffix.Length] is { } stem && IsId(stem)
                && !names.Contains(stem) && Libc.TryStat($"{_path}/{name}", out FileStat payload))
            {
                ByteString ofPayload = new(Convert.FromHexString(stem));
                found.Add(new StoredFiles(ofPayload, payload.Size, payload.ChangedAt, IsForCommands: true, Uses: null)
                {
                    IsPayload = true,
                });
            }

            if (!IsId(name))
            {
                continue;
            }

            long size = 0;
            string directory = $"{_path}/{name}/";
            NamesIn(directory).ForEach(
                file => size += Libc.TryStat(directory + file, out FileStat stat) ? stat.Size : 0);
            _ = Libc.TryStat(directory + FileStore.ManifestName, out FileStat manifest);
            bool isForCommands = IsRegular($"{_path}/{name}{CommandSuffix}");
            ByteString id = new(Convert.FromHexString(name));
            found.Add(new StoredFiles(id, size, manifest.ChangedAt, isForCommands, ReadUses(id)));
        }

        return found;
    }

    public string PathOf(ByteString id, string name) =>
        name == PayloadFile.DiskName ? Payloads.PathOf(id) : $"{DirectoryOf(id)}/{name}";

    public void Run(Func<Action<Instant>> work) => (_disk ??= new DiskWorker("files")).Run(() => mailbox.Post(work()));

    public byte[] Hash(ReadOnlySpan<byte> bytes) => Sodium.Hash(bytes);

    public long Room() => Libc.DiskSpace(Path.GetDirectoryName(_path)!) is { } space
        ? space.Free - Math.Min(space.Total / 20, ReserveMax)
        : long.MaxValue / 2;

    public int Read(ByteString id, string name, long offset, Span<byte> destination)
    {
        bool isThere = IsRegular(PathOf(id, name)) || TryRestore(id, name);
        int file = isThere ? Libc.OpenFile(PathOf(id, name), Libc.OpenReadOnly) : -1;
        int count = 0;
        _ = file < 0 ? 0 : Libc.ReadAt(file, offset, destination, out count);
        Descriptors.Close(ref file);
        return count;
    }

    public string? Write(ByteString id, string name, long offset, ReadOnlySpan<byte> bytes)
    {
        if (name == PayloadFile.DiskName)
        {
            return Payloads.Write(id, offset, bytes);
        }

        int file = Open(id, name);

        // The whole manifest is written again before each sync.
        if (file >= 0 && name != FileStore.ManifestName)
        {
            _unsynced.Add(PathOf(id, name));
        }

        int error = file < 0 ? -file : Libc.WriteAt(file, offset, bytes);
        Descriptors.Close(ref file);
        return ErrorOf(name, error);
    }

    public string? Seal(ByteString id, string name, long size, uint mode)
    {
        int file = Open(id, name);
        int error = file < 0 ? -file : Libc.CutFile(file, size);
        if (error == 0)
        {
            Libc.SetMode(file, mode);
            error = Libc.SyncFile(file);
        }

        Descriptors.Close(ref file);

        bool hasNewPieces = _unsynced.Remove(PathOf(id, name));
        if (error == 0)
        {
            Hold(id, name);
        }
        else if (hasNewPieces)
        {
            // After a failed sync, Linux may count the pages as written, and the next sync would succeed without them.
            // Any other file stays, because it may be the only copy.
            ReleaseHeld(id, name);
            Libc.RemoveFile(PathOf(id, name));
        }

        // The manifest is sealed last.
        if (error == 0 && name == FileStore.ManifestName)
        {
            Libc.SyncDirectoryOf(PathOf(id, name));
            Libc.SyncDirectoryOf(DirectoryOf(id));
        }

        return ErrorOf(name, error);
    }

    public void SealPayloads(List<FileSet> sets, Action<List<string?>, Instant> onSealed) =>
        (_payloadDisk ??= new DiskWorker("payloads")).Run(() =>
        {
            List<string?> errors = Payloads.Seal(sets);
            mailbox.Post(now => onSealed(errors, now));
        });

    public void Mark(ByteString id, bool isForCommands)
    {
        string path = DirectoryOf(id) + CommandSuffix;
        if (isForCommands)
        {
            _ = Libc.MakeDirectory(_path, DirectoryMode);
            int file = Libc.OpenFile(path, Libc.OpenWriteOnly | Libc.OpenCreate, FileModes.Private);
            Descriptors.Close(ref file);
        }
        else
        {
            Libc.RemoveFile(path);
        }
    }

    public string? SaveUses(ByteString id, byte[] uses)
    {
        _ = Libc.MakeDirectory(_path, DirectoryMode);
        return StateDirectory.Working.Replace(DirectoryOf(id) + UsesSuffix, uses);
    }

    public void Remove(ByteString id)
    {
        Libc.RemoveFile(Payloads.PathOf(id));
        _held.FindAll(held => held.Id == id).ForEach(Release);
        string directory = DirectoryOf(id);
        _unsynced.RemoveWhere(path => path.StartsWith(directory, StringComparison.Ordinal));
        DirectoryTree.Remove(directory);
        Mark(id, isForCommands: false);
        Libc.RemoveFile(directory + UsesSuffix);
    }

    private static bool IsId(string name) =>
        name.Length == 2 * EventFiles.IdSize && Array.TrueForAll(name.ToCharArray(), char.IsAsciiHexDigitLower);

    private static bool IsRegular(string path) =>
        Libc.TryStat(path, followsLinks: false, out FileStat stat) && stat.IsRegular;

    private static string? ErrorOf(string name, int error) =>
        error == 0 ? null : $"cannot write {VisibleText.Of(name)}: {Errno.Text(error)}";

    private static List<string> NamesIn(string directory)
    {
        List<string> names = [];
        _ = Libc.ListDirectory(directory, names);
        return names;
    }

    private string DirectoryOf(ByteString id) => $"{_path}/{Convert.ToHexStringLower(id.Span)}";

    private byte[]? ReadUses(ByteString id)
    {
        try
        {
            return StateDirectory.Working.ReadAll(DirectoryOf(id) + UsesSuffix, FileUses.SizeMax);
        }
        catch (SerfException)
        {
            return [];
        }
    }

    private void Hold(ByteString id, string name)
    {
        ReleaseHeld(id, name);
        if (_held.Count == HeldCountMax)
        {
            Release(_held[0]);
        }

        if (Libc.OpenFile(PathOf(id, name), Libc.OpenReadOnly) is >= 0 and int file)
        {
            _held.Add((id, name, file));
        }
    }

    private void ReleaseHeld(ByteString id, string name) =>
        _held.FindAll(held => held.Id == id && held.Name == name).ForEach(Release);

    private void Release((ByteString Id, string Name, int File) held)
    {
        _held.RemoveAll(other => other.File == held.File);
        _ = Libc.CloseDescriptor(held.File);
    }

    /// <summary>Copies a file that is still open back to its place. Whoever reads the copy verifies it.</summary>
    private bool TryRestore(ByteString id, string name)
    {
        if (_held.FindAll(held => held.Id == id && held.Name == name) is not [{ } source]
            || !Libc.TryStat(source.File, out FileStat stat) || stat.Size > Math.Min(Room(), SizeMax))
        {
            return false;
        }

        byte[] piece = new byte[FileManifest.PieceSize];
        string? error = null;
        for (long offset = 0; offset < stat.Size && error is null; offset += piece.Length)
        {
            _ = Libc.ReadAt(source.File, offset, piece, out int count);
            error = Write(id, name, offset, piece.AsSpan(0, count));
        }

        Release(source);
        return error is null && Seal(id, name, stat.Size, stat.Permissions) is null;
    }

    /// <returns>The descriptor, or the negated error number.</returns>
    private int Open(ByteString id, string name)
    {
        string path = PathOf(id, name);
        if (IsRegular(path))
        {
            _ = Libc.CheckAccess(path, Libc.AccessWrite) == 0 ? 0 : Libc.SetMode(path, FileModes.Private);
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

        return Libc.OpenFile(path, Libc.OpenWriteOnly | Libc.OpenCreate, FileModes.Private);
    }
}
