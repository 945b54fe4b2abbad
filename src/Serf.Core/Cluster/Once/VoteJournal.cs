using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Once;

/// <summary>Writes to the file of votes and syncs it, on another thread.</summary>
/// <param name="replaces">If true, the bytes replace the whole file; otherwise they are appended.</param>
/// <param name="onCompleted">Runs on the node's thread afterwards, with null or the error.</param>
internal delegate void VoteWrite(byte[] bytes, bool replaces, Action<string?> onCompleted);

/// <summary>
/// Appends records to the file of votes with group commit, and rewrites the file as it grows.
/// </summary>
/// <param name="writeAll">Writes the whole content.</param>
internal sealed class VoteJournal(VoteWrite write, Action<ByteBuffer> writeAll)
{
    // The file is rewritten when it has doubled in size and has grown by at least this many bytes.
    private const int GrowthMin = 64 * 1024;

    private List<Action> _waiting = [];
    private bool _isWriting;
    private bool _hasWritten;

    // Bytes that may still be appended. There are none after a start or a failed write: the end may be torn.
    private long _room;

    /// <summary>The records for the next write.</summary>
    public ByteBuffer Unwritten { get; } = new();

    /// <summary>Why the last write has failed; null if it has not.</summary>
    public string? Error { get; private set; }

    /// <summary>The first write is in progress, and will show whether the disk has room.</summary>
    public bool IsUntested => _isWriting && !_hasWritten;

    public bool IsOverloaded => _waiting.Count >= OnceRunTracker.ResponseCountMax;

    /// <summary>Writes the records. One write is in progress at a time.</summary>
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
        if (Unwritten.Length == 0 && (Error is null || waiting.Count == 0))
        {
            waiting.ForEach(static response => response());
            return;
        }

        _room -= Unwritten.Length;
        bool replaces = _room <= 0;
        if (replaces)
        {
            Unwritten.Clear();
            writeAll(Unwritten);
            _room = Math.Max(Unwritten.Length, GrowthMin);
        }

        byte[] bytes = Unwritten.Written.ToArray();
        Unwritten.Clear();
        _isWriting = true;
        write(bytes, replaces, error =>
        {
            (_isWriting, _hasWritten, Error) = (false, true, error);
            _room = error is null ? _room : 0;
            if (error is null)
            {
                waiting.ForEach(static response => response());
            }

            Flush();
        });
    }
}
