using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>
/// The files on this node's disk (<c>docs/protocol/files.md#disk</c>). It trusts nothing that it has not hashed since
/// its start, so a crash at any step does no harm. Hashing and disk access happen on the host's disk thread.
/// </summary>
internal sealed partial class FileStore(NodeContext node, IFileHost host, FileOwners owners) : NodePart(node)
{
    /// <summary>No file of an event can have this name.</summary>
    public const string ManifestName = ".manifest";

    /// <summary>The error for a piece whose hash is wrong.</summary>
    public const string WrongPiece = "the piece does not match the manifest";

    /// <summary>The error for files that have given way meanwhile.</summary>
    public const string Dropped = "the files were dropped";

    // Other work waits for at most this many pieces of a check.
    private const int CheckCountMax = 16;

    // Hashing is costly, and most files that fail a check are damaged for good.
    private static readonly Backoff _recheckBackoff = new(TimeSpan.FromSeconds(10), TimeSpan.FromMinutes(10));

    private readonly FileIndex _sets = new();

    /// <inheritdoc cref="IFileHost.SizeMax"/>
    public long SizeMax => host.SizeMax;

    public override Instant Deadline => Instant.Min(DueAt, Syncs.Deadline);

    private PayloadSyncs Syncs => field ??= new PayloadSyncs(Node, host, _sets);

    /// <param name="storeEnd">Any earlier event may need any of the files.</param>
    /// <param name="steps">See <see cref="RecordSteps"/>.</param>
    public void Start(ulong storeEnd, List<UserEvent> steps, Instant now)
    {
        foreach (StoredFiles stored in host.List())
        {
            _sets.Add(new FileSet(stored.Id)
            {
                JobUse = owners.UseOf(stored.Id),
                Size = stored.Size,
                UsedAt = stored.UsedAt,
                LikelyEnd = storeEnd,
                IsInherited = true,
                MayBeIntact = true,
                IsPayload = stored.IsPayload,
                Purpose = stored.IsForCommands || stored.IsPayload ? FilePurpose.Commands : FilePurpose.Events,
                Uses = stored.Uses is { } uses ? FileUses.Read(uses) : new(),

                // The restart may be a part of a rollout.
                AwaitedUntil = now + _batchPause,
            });
            ScheduleExpiry(now);
        }

        RestoreUses(steps, now);
    }

    public FileSet? Find(ByteString id) => _sets.Find(id);

    public FileSet Use(ByteString id, Instant now)
    {
        if (Find(id) is not { } set)
        {
            set = new FileSet(id) { IsChecked = true, Uses = UsesInTable(id), JobUse = owners.UseOf(id) };
            _sets.Add(set);
        }

        _sets.Change(set, () => set.UsedAt = Node.WallTime);
        set.TouchedAt = now;
        _growing.Add(set);
        ScheduleExpiry(now);
        return set;
    }

    public override void Verify()
    {
        _sets.Verify();
        foreach (FileSet set in _sets.All)
        {
            Invariant.Holds(set.JobUse == owners.UseOf(set.Id), "the store learns of each change of a job with files");
        }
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

    /// <summary>Checks wanted files that may be intact, also after a failure: the disk may have recovered.</summary>
    public void CheckIfDue(FileSet set, Instant now)
    {
        if (set.IsComplete || !set.MayBeIntact || now < set.RecheckAt)
        {
            return;
        }

        // A fetch or another check is looking for the pieces already.
        if (set.Claims.Count > 0 || set.Checking is not null)
        {
            return;
        }

        set.IsChecked = false;
        Check(set, static _ => { }, now);
    }

    /// <summary>Hashes and reads a manifest.</summary>
    /// <param name="onRead">Receives its ID, and null if it is not valid.</param>
    public void Identify(byte[] bytes, Action<ByteString, FileManifest?, Instant> onRead) => host.Run(() =>
    {
        (ByteString id, FileManifest? manifest) = (new(host.Hash(bytes)), FileManifest.Read(bytes));
        return now => onRead(id, manifest, now);
    });

    /// <summary>Makes room for the files and for the copies that commands need, and writes their manifest.</summary>
    /// <param name="onCreated">Receives null or the error.</param>
    public void Create(FileSet set, FileManifest manifest, Action<string?, Instant> onCreated) => host.Run(() =>
    {
        long diskRoom = host.Room();
        return now =>
        {
            // A power failure may have taken the manifest, and left pieces that no other node has any more.
            bool hasRemains = set is { Manifest: null, Size: > 0 };
            string? error = Reserve(set, manifest, diskRoom, now);
            if (error is null && !manifest.IsOfPayload)
            {
                Write(() => host.Write(set.Id, ManifestName, 0, manifest.Bytes), End);
            }
            else
            {
                End(error, now);
            }

            void End(string? failure, Instant at)
            {
                if (failure is null && hasRemains)
                {
                    set.IsChecked = false;
                    Check(set, end => onCreated(null, end), at);
                }
                else
                {
                    onCreated(failure, at);
                }
            }
        };
    });

    /// <summary>Verifies and writes a piece.</summary>
    /// <param name="bytes">Must not change until the end.</param>
    /// <param name="onWritten">Receives null, <see cref="WrongPiece"/> or an error of the disk.</param>
    public void Put(FileSet set, int number, Func<ReadOnlySpan<byte>> bytes, Action<string?, Instant> onWritten)
    {
        FilePiece piece = set.Manifest!.PieceAt(number);
        bool isPresent = set.Has(number);
        bool mayBeIntact = set.MayBeIntact;
        _growing.Add(set);
        set.HasNewPieces |= !isPresent;
        Write(
            () =>
            {
                if (!Matches(piece, bytes()))
                {
                    return WrongPiece;
                }

                // A file with new pieces is removed if its sync fails, and this one may be the only copy.
                if (isPresent || (mayBeIntact && IsOnDisk(set, piece)))
                {
                    return null;
                }

                return host.Write(set.Id, piece.Name, piece.Offset, bytes());
            },
            (error, now) =>
            {
                set.Mark(number, (error is null && !isPresent) || set.Has(number));
                onWritten(error, now);
            });
    }

    /// <summary>Appends a piece, or a part of one, to a buffer. The receiver verifies it.</summary>
    /// <param name="onRead">Receives false if the disk no longer has it.</param>
    public void Read(FileSet set, FilePiece piece, ByteBuffer output, Action<bool> onRead)
    {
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
        if (manifest.IsOfPayload)
        {
            Syncs.Sync(set, onSealed);
            return;
        }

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
                set.RecordSeal(error is null);
                onSealed(error, end);
            });
    }

    /// <returns>Null if the set has its room and its manifest now; otherwise the error.</returns>
    private string? Reserve(FileSet set, FileManifest manifest, long diskRoom, Instant now)
    {
        if (Find(set.Id) != set)
        {
            return Dropped;
        }

        string? error = MakeJobRoom(set, manifest, now) ?? MakeRoom(set, manifest, diskRoom, now);
        if (error is null)
        {
            _sets.Change(set, () => set.Adopt(manifest));
        }

        return error;
    }

    private bool Matches(FilePiece piece, ReadOnlySpan<byte> bytes) =>
        bytes.Length == piece.Size && piece.Hash.Span.SequenceEqual(host.Hash(bytes));

    private bool IsOnDisk(FileSet set, FilePiece piece)
    {
        using ByteBuffer buffer = new();
        Span<byte> bytes = buffer.GetSpan(piece.Size)[..piece.Size];
        return Matches(piece, bytes[..host.Read(set.Id, piece.Name, piece.Offset, bytes)]);
    }

    private void Write(Func<string?> write, Action<string?, Instant> onWritten) => host.Run(() =>
    {
        string? error = write();
        return now => onWritten(error, now);
    });

    private void CheckFrom(FileSet set, FileManifest? manifest, int first) => host.Run(() =>
    {
        using ByteBuffer buffer = new();
        manifest ??= set.IsPayload ? DeriveManifest(set, buffer) : ReadManifest(set.Id, buffer);
        bool[] found = new bool[Math.Min((manifest?.PieceCount ?? 0) - first, CheckCountMax)];
        for (int index = 0; index < found.Length; index++)
        {
            found[index] = IsOnDisk(set, manifest!.PieceAt(first + index));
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
            _sets.Change(set, () => set.Adopt(manifest));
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

        if (set.IsComplete)
        {
            set.FailedCheckCount = 0;
        }
        else
        {
            set.RecheckAt = now + _recheckBackoff.DelayAfter(set.FailedCheckCount++);
        }

        List<Action<Instant>> waiting = set.Checking!;
        set.Checking = null;
        waiting.ForEach(onChecked => onChecked(now));
    }
}
