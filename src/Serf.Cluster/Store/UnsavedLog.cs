using System;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Primitives;

namespace Serf.Cluster.Store;

/// <summary>
/// The changes that a default store has only in memory, for the next agent
/// (<c>docs/protocol/event-store.md#the-default-store</c>). Its disk space is reserved before the disk is full. The
/// log has all changes since the failure, or none.
/// </summary>
internal sealed class UnsavedLog(IStoreDirectory disk)
{
    /// <summary>It exists while the other files lack changes, even if it is empty.</summary>
    public const string File = "unsaved";

    /// <summary>An empty file that owns the disk space. It becomes the log.</summary>
    public const string ReserveFile = "reserve";

    /// <summary>Several thousand small events with their results.</summary>
    public const int SizeMax = 2 * 1024 * 1024;

    // The kinds of records. A new format of the log takes new kinds.
    private const byte WriteKind = 1;
    private const byte RemoveKind = 2;

    private const int PieceSizeMax = StoreRecord.BodySizeMax / 2;

    // The bytes in the file; null if it takes no changes.
    private long? _size;

    /// <summary>The file was cut at the offset, and then got the bytes.</summary>
    public delegate void WriteReader(string file, int offset, ReadOnlySpan<byte> bytes);

    /// <summary>The next agent will find the changes so far.</summary>
    public bool IsWhole => _size is not null;

    /// <summary>Passes on the changes that the last agent has left.</summary>
    public void Replay(WriteReader write, Action<string> remove)
    {
        if (StoreSalvage.Find(disk, File) is not { Size: > 0 and <= SizeMax } found)
        {
            return;
        }

        using ByteBuffer content = new();
        _ = disk.Read(File, 0, (int)found.Size, content);
        ReadOnlySpan<byte> rest = content.Written;
        while (StoreRecord.TryRead(ref rest, out StoreRecord record))
        {
            VarintReader fields = new(record.Body);
            string file = ByteString.Copy(fields.Text()).ToString();
            int offset = (int)fields.Number(int.MaxValue);
            if (fields.IsDamaged || !IsPlainName(file))
            {
                continue;
            }

            if (record.Kind == WriteKind)
            {
                write(file, offset, fields.Rest);
            }
            else if (record.Kind == RemoveKind)
            {
                remove(file);
            }
        }

        // A power failure has torn the last record, which would hide later ones.
        if (content.Length - rest.Length < found.Size)
        {
            _ = disk.Truncate(File, content.Length - rest.Length);
        }
    }

    /// <summary>The disk works, and may fill later.</summary>
    public void Reserve() => disk.Allocate(ReserveFile, SizeMax);

    /// <summary>A write has failed.</summary>
    public void Begin()
    {
        _size = StoreSalvage.Find(disk, File)?.Size;
        if (_size is null && (disk.Move(ReserveFile, File) is null || disk.Append(File, []) is null))
        {
            _size = 0;
        }
    }

    /// <inheritdoc cref="WriteReader"/>
    public void Write(string file, int offset, ReadOnlySpan<byte> bytes) => Add(WriteKind, file, offset, bytes);

    public void Remove(string file) => Add(RemoveKind, file, 0, []);

    public void Sync() => _ = IsWhole ? disk.Sync(File) : null;

    /// <summary>The other files have all changes.</summary>
    public void End()
    {
        _size = null;
        disk.Remove(File);
        Reserve();
    }

    private static bool IsPlainName(string file) => file.Length > 0 && file[0] != '.' && !file.Contains('/');

    private void Add(byte kind, string file, int offset, ReadOnlySpan<byte> bytes)
    {
        if (_size is not { } size)
        {
            return;
        }

        using ByteBuffer records = new();
        do
        {
            ReadOnlySpan<byte> piece = bytes[..Math.Min(bytes.Length, PieceSizeMax)];
            int start = StoreRecord.Begin(kind, records);
            Varint.WriteText(ByteString.FromText(file).Span, records);
            Varint.Write((ulong)offset, records);
            records.Write(piece);
            StoreRecord.End(start, records);
            offset += piece.Length;
            bytes = bytes[piece.Length..];
        }
        while (!bytes.IsEmpty);

        if (size + records.Length <= SizeMax && disk.Append(File, records.Written) is null)
        {
            _size = size + records.Length;
            return;
        }

        // An incomplete log could undo what a later, partial save has written.
        _size = null;
        _ = disk.Truncate(File, 0);
    }
}
