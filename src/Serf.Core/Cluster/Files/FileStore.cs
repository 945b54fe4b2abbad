using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>
/// The files on this node's disk (<c>docs/protocol/files.md#disk</c>). It trusts nothing that it has not hashed since
/// its start, so a crash at any step does no harm. Hashing and disk access happen on the host's disk thread.
/// </summary>
/// <param name="jobFiles">Returns the IDs of the files that open jobs have.</param>
internal sealed class FileStore(NodeContext node, IFileHost host, Func<HashSet<ByteString>> jobFiles) : NodePart(node)
{
    /// <summary>No file of an event can have this name.</summary>
    public const string ManifestName = ".manifest";

    /// <summary>The error for a piece whose hash is wrong.</summary>
    public const string WrongPiece = "the piece does not match the manifest";

    // Other work waits for at most this many pieces of a check.
    private const int CheckCountMax = 16;

    // The directory, and the manifest's file.
    private const int SetOverhead = 8192;

    private static readonly TimeSpan _expiryInterval = TimeSpan.FromMinutes(10);

    // The only copy stays this long after its event, and after each request.
    private static readonly TimeSpan _offerTime = TimeSpan.FromSeconds(10);

    private readonly Dictionary<ByteString, FileSet> _sets = new(ByteString.Comparer);

    /// <inheritdoc cref="IFileHost.SizeMax"/>
    public long SizeMax => host.SizeMax;

    /// <param name="storeEnd">Any earlier event may need any of the files.</param>
    public void Start(ulong storeEnd, Instant now)
    {
        foreach (StoredFiles stored in host.List())
        {
            _sets[stored.Id] = new(stored.Id) { Size = stored.Size, UsedAt = stored.UsedAt, LikelyEnd = storeEnd };
            DueAt = now + _expiryInterval;
        }
    }

    public FileSet? Find(ByteString id) => _sets.GetValueOrDefault(id);

    public FileSet Use(ByteString id, Instant now)
    {
        FileSet set = _sets[id] = Find(id) ?? new FileSet(id) { IsChecked = true };
        set.UsedAt = Node.WallTime;
        DueAt = Instant.Min(DueAt, now + _expiryInterval);
        return set;
    }

    public List<GrantedFile> FilesOf(FileSet set) =>
        set.Manifest!.Files.ConvertAll(file => new GrantedFile(host.PathOf(set.Id, file.Name), file.Mode));

    /// <summary>Finds out which pieces the disk has, unless that is known.</summary>
    public void Check(FileSet set, Action<Instant> onChecked, Instant now)
    {
        if (set.Checking is { } waiting)
        {
            waiting.Add(onChecked);
        }
        else if (set.IsChecked)
        {
            onChecked(now);
        }
        else
        {
            (set.Checking, set.IsChecked, set.IsSealed) = ([onChecked], true, false);
            CheckFrom(set, set.Manifest, 0);
        }
    }

    /// <summary>Hashes and reads a manifest.</summary>
    /// <param name="onRead">Receives its ID, and null if it is not valid.</param>
    public void Identify(byte[] bytes, Action<ByteString, FileManifest?, Instant> onRead) => host.Run(() =>
    {
        (ByteString id, FileManifest? manifest) = (new(host.Hash(bytes)), FileManifest.Read(bytes));
        return now => onRead(id, manifest, now);
    });

    /// <summary>Makes room for the files, and writes their manifest.</summary>
    /// <param name="onCreated">Receives null or the error.</param>
    public void Create(FileSet set, FileManifest manifest, Action<string?, Instant> onCreated) => host.Run(() =>
    {
        long diskRoom = host.Room();
        return now =>
        {
            if ((Find(set.Id) != set ? "the files were dropped" : MakeRoom(set, manifest, diskRoom, now)) is { } error)
            {
                onCreated(error, now);
                return;
            }

            set.Adopt(manifest);
            Write(() => host.Write(set.Id, ManifestName, 0, manifest.Bytes), onCreated);
        };
    });

    /// <summary>Verifies and writes a piece.</summary>
    /// <param name="bytes">Must not change until the end.</param>
    /// <param name="onWritten">Receives null, <see cref="WrongPiece"/> or an error of the disk.</param>
    public void Put(FileSet set, int number, Func<ReadOnlySpan<byte>> bytes, Action<string?, Instant> onWritten)
    {
        FilePiece piece = set.Manifest!.PieceAt(number);
        bool isPresent = set.Has(number);
        Write(
            () => !Matches(piece, bytes()) ? WrongPiece
                : isPresent ? null
                : host.Write(set.Id, piece.Name, piece.Offset, bytes()),
            (error, now) =>
            {
                set.Mark(number, (error is null && !isPresent) || set.Has(number));
                onWritten(error, now);
            });
    }

    /// <summary>Appends a piece to a buffer. The receiver verifies it.</summary>
    /// <param name="onRead">Receives false if the disk no longer has it.</param>
    public void Read(FileSet set, int number, ByteBuffer output, Action<bool> onRead)
    {
        FilePiece piece = set.Manifest!.PieceAt(number);

        // The memory is rented on the thread that will return it.
        _ = output.GetSpan(piece.Size);
        host.Run(() =>
        {
            int size = host.Read(set.Id, piece.Name, piece.Offset, output.GetSpan(piece.Size)[..piece.Size]);
            output.Advance(size);
            return _ => onRead(size == piece.Size);
        });
    }

    /// <summary>Finishes complete files.</summary>
    /// <param name="onSealed">Receives null or the error.</param>
    public void Seal(FileSet set, Action<string?, Instant> onSealed, Instant now)
    {
        if (set.IsSealed)
        {
            onSealed(null, now);
            return;
        }

        FileManifest manifest = set.Manifest!;
        Write(
            () =>
            {
                string? error = host.Write(set.Id, ManifestName, 0, manifest.Bytes);
                manifest.Files.ForEach(
                    file => error ??= host.Seal(set.Id, file.Name, file.Size, FileModes.ForHandler(file.Mode)));
                return error ?? host.Seal(set.Id, ManifestName, manifest.Bytes.Length, FileModes.Private);
            },
            (error, end) =>
            {
                set.IsSealed = error is null && set is { IsComplete: true, Checking: null };
                if (error is not null)
                {
                    set.Forget();
                }

                onSealed(error, end);
            });
    }

    /// <summary>Drops the files at once unless they are needed. For those that have filled the disk.</summary>
    public void DropIfSpare(FileSet set, Instant now)
    {
        if (Find(set.Id) == set && set.Claims.Count == 0 && set.Checking is null && now >= set.UploadEnd)
        {
            Drop(set);
        }
    }

    public override void Advance(Instant now)
    {
        long oldest = Node.WallTime - (long)host.AgeMax.TotalMilliseconds;
        Spare(isForRun: false, now).FindAll(set => set.UsedAt < oldest).ForEach(Drop);
        DueAt = _sets.Count == 0 ? Instant.Never : now + _expiryInterval;
    }

    private static long RoomOf(FileSet set) => set.Size + SetOverhead;

    private static bool IsOnlyCopy(FileSet set, Instant now) => set.OfferedAt != Instant.LongAgo
        && set.SentSize < set.Size && now < Instant.Max(set.OfferedAt, set.ServedAt) + _offerTime;

    private bool Matches(FilePiece piece, ReadOnlySpan<byte> bytes) =>
        bytes.Length == piece.Size && piece.Hash.Span.SequenceEqual(host.Hash(bytes));

    private void Write(Func<string?> write, Action<string?, Instant> onWritten) => host.Run(() =>
    {
        string? error = write();
        return now => onWritten(error, now);
    });

    private void CheckFrom(FileSet set, FileManifest? manifest, int first) => host.Run(() =>
    {
        using ByteBuffer buffer = new();
        manifest ??= ReadManifest(set.Id, buffer);
        bool[] found = new bool[Math.Min((manifest?.PieceCount ?? 0) - first, CheckCountMax)];
        for (int index = 0; index < found.Length; index++)
        {
            FilePiece piece = manifest!.PieceAt(first + index);
            Span<byte> bytes = buffer.GetSpan(piece.Size)[..piece.Size];
            found[index] = Matches(piece, bytes[..host.Read(set.Id, piece.Name, piece.Offset, bytes)]);
        }

        return now => Checked(set, manifest, first, found, now);
    });

    private FileManifest? ReadManifest(ByteString id, ByteBuffer buffer)
    {
        Span<byte> bytes = buffer.GetSpan(FileManifest.EncodedSizeMax);
        bytes = bytes[..host.Read(id, ManifestName, 0, bytes)];
        return id.Equals(host.Hash(bytes)) ? FileManifest.Read(bytes.ToArray()) : null;
    }

    private void Checked(FileSet set, FileManifest? manifest, int first, bool[] found, Instant now)
    {
        if (manifest is not null)
        {
            set.Adopt(manifest);
        }

        for (int index = 0; index < found.Length; index++)
        {
            set.Mark(first + index, found[index]);
        }

        if (first + found.Length < manifest?.PieceCount)
        {
            CheckFrom(set, manifest, first + found.Length);
            return;
        }

        List<Action<Instant>> waiting = set.Checking!;
        set.Checking = null;
        waiting.ForEach(onChecked => onChecked(now));
    }

    /// <returns>Null, or why the files do not fit. Nothing is dropped then.</returns>
    private string? MakeRoom(FileSet set, FileManifest manifest, long diskRoom, Instant now)
    {
        long storeRoom = host.SizeMax;
        diskRoom += set.PresentSize;
        foreach (FileSet other in _sets.Values)
        {
            bool isGrowing = other.Manifest is not null && (other.Claims.Count > 0 || now < other.UploadEnd);
            storeRoom -= other == set ? 0 : RoomOf(other);
            diskRoom -= other != set && isGrowing ? other.Size - other.PresentSize : 0;
        }

        long room = set.IsComplete ? manifest.Size : Math.Min(storeRoom, diskRoom);
        List<FileSet> spare = room >= manifest.Size
            ? []
            : Spare(isForRun: set.Claims.Count > 0, now).FindAll(other => other != set);
        int count = 0;
        for (; room < manifest.Size && count < spare.Count; count++)
        {
            room += RoomOf(spare[count]);
        }

        if (room < manifest.Size)
        {
            return $"no room for {manifest}: needs {FileManifest.SizeText(manifest.Size)}, "
                + $"{FileManifest.SizeText(Math.Max(room, 0))} free"
                + (storeRoom <= diskRoom ? " within file_store_size" : " on the disk");
        }

        spare[..count].ForEach(Drop);
        return null;
    }

    /// <param name="isForRun">See <see cref="FileSet.LikelyEnd"/>. Such files come last.</param>
    /// <returns>The files that nothing on this node needs, the oldest first.</returns>
    private List<FileSet> Spare(bool isForRun, Instant now)
    {
        HashSet<ByteString> ofJobs = jobFiles();
        ulong firstNeeded = host.FirstNeeded;
        List<FileSet> spare = new List<FileSet>(_sets.Values).FindAll(set => set.Claims.Count == 0
            && set.Checking is null && set.EventEnd <= firstNeeded && !ofJobs.Contains(set.Id)
            && now >= set.UploadEnd && !IsOnlyCopy(set, now) && (isForRun || !IsLikely(set)));
        spare.Sort((left, right) => IsLikely(left) != IsLikely(right) ? (IsLikely(left) ? 1 : -1)
            : left.UsedAt != right.UsedAt ? left.UsedAt.CompareTo(right.UsedAt)
            : left.Id.CompareTo(right.Id));
        return spare;

        bool IsLikely(FileSet set) => set.LikelyEnd > firstNeeded;
    }

    private void Drop(FileSet set)
    {
        _sets.Remove(set.Id);
        host.Run(() =>
        {
            host.Remove(set.Id);
            return static _ => { };
        });
    }
}
