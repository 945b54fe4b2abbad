using System;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>Takes the files that a client is about to send with an event.</summary>
/// <param name="store">Null if the node keeps no files.</param>
internal sealed class FileUploads(FileStore? store)
{
    private const string InvalidManifest = "invalid manifest";

    // An upload keeps its room this long after its last piece. A client may be asked for a passphrase meanwhile.
    private static readonly TimeSpan _idleTime = TimeSpan.FromMinutes(1);

    /// <inheritdoc cref="IFileHost.SizeMax"/>
    public long StoreSize => store?.SizeMax ?? 0;

    /// <inheritdoc cref="FileStore.JobSize"/>
    public long JobSize => store?.JobSize ?? 0;

    public long JobRoom => store?.JobRoom ?? 0;

    /// <summary>Makes room for files, or finishes them if all pieces are there.</summary>
    /// <param name="manifestBytes">Empty to find out only whether the node takes files.</param>
    /// <param name="onCompleted">
    /// Receives null or the error, and a bit for each missing piece. There are no bits once the files are synced.
    /// </param>
    public void Begin(byte[] manifestBytes, EventTarget? target, Action<string?, byte[]> onCompleted)
    {
        if (store is null)
        {
            onCompleted("sending files needs an agent with an event store", []);
            return;
        }

        if (manifestBytes.Length == 0)
        {
            onCompleted(null, []);
            return;
        }

        store.Identify(manifestBytes, (id, manifest, now) =>
        {
            if (manifest is null or { IsOfPayload: true })
            {
                onCompleted(InvalidManifest, []);
                return;
            }

            FileSet set = store.Use(id, now);
            (set.UploadEnd, set.IsOrigin, set.ServedAt) = (now + _idleTime, true, Instant.LongAgo);
            store.RecordUpload(set, target, now);
            store.Check(
                set, _ => store.Create(set, manifest, (error, at) => Created(set, error, onCompleted, at)), now);
        });
    }

    /// <param name="onCompleted">Receives null or the error.</param>
    public void Put(ByteString id, int number, byte[] bytes, Action<string?> onCompleted, Instant now)
    {
        if (store?.Find(id) is not { Manifest: { } manifest } set || (uint)number >= manifest.PieceCount)
        {
            onCompleted("no upload has this piece");
            return;
        }

        set.UploadEnd = now + _idleTime;
        store.Put(set, number, () => bytes, (error, at) =>
        {
            Abandon(set, error, at);
            onCompleted(error);
        });
    }

    /// <summary>Unfinished files may make room for others at once. Until then, a new upload resumes them.</summary>
    public void OnClientGone(ByteString id)
    {
        if (store?.Find(id) is { IsComplete: false } set)
        {
            set.UploadEnd = Instant.LongAgo;
        }
    }

    /// <summary>A client keeps the files that it has named last, because it may send another batch.</summary>
    /// <param name="earlier">Those that it has kept until now; empty for none.</param>
    /// <param name="id">Empty at the end of its connection.</param>
    public void Hold(ByteString earlier, ByteString id)
    {
        store?.Unhold(earlier);
        if (!id.IsEmpty)
        {
            store?.Hold(id);
        }
    }

    /// <returns>Null, or why an event with these files must not be sent.</returns>
    public string? Check(ByteString id) =>
        store?.Find(id) is { IsComplete: true } ? null : "the agent does not have the files of this event";

    private static byte[] MissingIn(FileSet set)
    {
        byte[] missing = new byte[(set.Manifest!.PieceCount + 7) / 8];
        for (int piece = 0; piece < set.Manifest.PieceCount; piece++)
        {
            missing[piece / 8] |= (byte)(set.Has(piece) ? 0 : 1 << (piece % 8));
        }

        return missing;
    }

    private void Created(FileSet set, string? error, Action<string?, byte[]> onCompleted, Instant now)
    {
        Abandon(set, error, now);
        if (error is null && set.IsComplete)
        {
            store!.Seal(set, Sealed, now);
        }
        else
        {
            onCompleted(error, error is null ? MissingIn(set) : []);
        }

        void Sealed(string? failure, Instant at)
        {
            Abandon(set, failure, at);
            onCompleted(failure, []);
        }
    }

    private void Abandon(FileSet set, string? error, Instant now)
    {
        if (error is not null && !set.IsComplete)
        {
            set.UploadEnd = now;
            store!.DropIfSpare(set, now);
        }
    }
}
