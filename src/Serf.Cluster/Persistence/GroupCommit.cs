using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Persistence;

/// <summary>
/// Passes records from the node's thread to a <see cref="Journal"/>. One write is in progress at a time, and the next
/// one has all records that came meanwhile.
/// </summary>
/// <param name="writeAll">Writes the whole body, for a rewrite.</param>
/// <param name="onNewError">Receives the error of a write, unless the previous write had the same.</param>
internal sealed class GroupCommit(
    Journal journal, DiskRunner disk, Action<ByteBuffer> writeAll, Action<string> onNewError)
{
    // The file is rewritten when its body has doubled in size and has grown by at least this many bytes.
    private const int GrowthMin = 64 * 1024;

    private List<Action> _waiting = [];
    private bool _isWriting;
    private bool _hasWritten;

    // Bytes that may still be appended before the next rewrite.
    private long _room;

    /// <summary>The records for the next write.</summary>
    public ByteBuffer Unwritten { get; } = new();

    /// <summary>Why the last write has failed; null if it has not.</summary>
    public string? Error { get; private set; }

    /// <summary>The first write is in progress, and will show whether the disk has room.</summary>
    public bool IsUntested => _isWriting && !_hasWritten;

    /// <summary>Callers that wait for the next write.</summary>
    public int WaitingCount => _waiting.Count;

    /// <summary>Writes the records.</summary>
    /// <param name="stored">Runs when everything so far is on disk. Does not run if the write fails.</param>
    public void Flush(Action? stored = null)
    {
        if (stored is not null)
        {
            _waiting.Add(stored);
        }

        if (_isWriting)
        {
            return;
        }

        List<Action> waiting = _waiting;
        _waiting = [];

        // After a failed write, the disk lacks earlier records too.
        bool mustRepeat = Error is not null && waiting.Count > 0;
        if (Unwritten.Length == 0 && !mustRepeat)
        {
            waiting.ForEach(static response => response());
            return;
        }

        _isWriting = true;
        disk(NextWrite(), (error, _) => EndWrite(error, waiting));
    }

    /// <summary>The next write replaces the file, because no record says what is gone.</summary>
    public void Invalidate() => _room = 0;

    private Func<string?> NextWrite()
    {
        _room -= Unwritten.Length;
        if (journal.CanAppend && _room > 0)
        {
            byte[] records = TakeUnwritten();
            return () => journal.Append(records);
        }

        Unwritten.Clear();
        writeAll(Unwritten);
        byte[] body = TakeUnwritten();
        _room = Math.Max(body.Length, GrowthMin);
        return () => journal.Rewrite(body);
    }

    private byte[] TakeUnwritten()
    {
        byte[] bytes = Unwritten.Written.ToArray();
        Unwritten.Clear();
        return bytes;
    }

    private void EndWrite(string? error, List<Action> waiting)
    {
        if (error is not null && error != Error)
        {
            onNewError(error);
        }

        _isWriting = false;
        _hasWritten = true;
        Error = error;
        if (error is null)
        {
            waiting.ForEach(static response => response());
        }

        Flush();
    }
}
