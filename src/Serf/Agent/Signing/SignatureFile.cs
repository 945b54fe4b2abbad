using System;
using System.IO;
using System.Threading;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Signing;

/// <summary>
/// The file of <see cref="UsedSignatures"/>: in the event store, or else next to the snapshot.
/// </summary>
/// <param name="schedule">Calls <see cref="Save"/> soon, on a thread that may wait for the disk.</param>
internal sealed class SignatureFile(Journal journal, Action<Action> schedule, ILog log) : ISignatureFile
{
    public const string Suffix = ".signatures";

    // Guards the queue. Another lock guards the disk, so that the node's thread never waits for I/O.
    private readonly Lock _queueLock = new();
    private readonly Lock _diskLock = new();
    private readonly ByteBuffer _queued = new();
    private bool _isQueuedWhole;
    private long _addedCount;

    // The whole body as it should be, so that a failed write can be repeated from the beginning.
    private readonly ByteBuffer _content = new();
    private int _savedSize;
    private long _savedCount;
    private string? _lastError;

    public long SavedCount => Volatile.Read(ref _savedCount);

    /// <returns>The path; empty if the agent has neither an event store nor a snapshot.</returns>
    public static string PathOf(AgentConfig config) =>
        config.StorePath is { Length: > 0 } store ? Path.Join(store, "signatures")
        : config.Get(Settings.SnapshotPath) is { Length: > 0 } snapshot ? snapshot + Suffix
        : "";

    /// <inheritdoc cref="SignatureFile" path="/param"/>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public static SignatureGate OpenGate(AgentOptions options, StateDirectory files, Action<Action> schedule, ILog log)
    {
        if (!options.Signers.IsEmpty || options.Signers.OfCommands.Count > 0)
        {
            // Otherwise the node's thread would wait for the library at the first signed event.
            Sodium.Initialize();
        }

        string path = PathOf(options.Config);
        SignatureFile? file = null;
        FileContent content = FileContent.Missing;
        if (path.Length > 0)
        {
            Journal journal = new(files, path, new SignatureFormat());
            content = journal.Open(log);
            file = new SignatureFile(journal, schedule, log);
        }

        if (content.IsMissing && options.Get(Settings.SnapshotPath) is { Length: > 0 } snapshot)
        {
            // The event store may be new.
            content = new Journal(files, snapshot + Suffix, new SignatureFormat()).Open(log);
        }

        long openedAt = Environment.TickCount64;
        UsedSignatures used = new(
            content, file, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            runTime: () => Environment.TickCount64 - openedAt);
        return new SignatureGate(Sodium.Verify, used, file) { Signers = options.Signers };
    }

    public long Add(ReadOnlySpan<byte> bytes, bool replaces)
    {
        bool isFirst;
        lock (_queueLock)
        {
            isFirst = _queued.Length == 0;
            if (replaces)
            {
                _queued.Clear();
                _isQueuedWhole = true;
            }

            _queued.Write(bytes);
            _addedCount++;
        }

        if (isFirst)
        {
            schedule(() => Save());
        }

        return _addedCount;
    }

    public string? Save()
    {
        lock (_diskLock)
        {
            long count = TakeQueued();
            if (count == _savedCount)
            {
                return null;
            }

            string? error = _savedSize > 0 && journal.CanAppend
                ? journal.Append(_content.Written[_savedSize..])
                : journal.Rewrite(_content.Written);
            if (error is null)
            {
                _savedSize = _content.Length;
                Volatile.Write(ref _savedCount, count);
            }
            else if (error != _lastError)
            {
                log.Write(LogLevel.Err, "agent: Handlers for signed events cannot run: " + error);
            }

            _lastError = error;
            return error;
        }
    }

    private long TakeQueued()
    {
        lock (_queueLock)
        {
            if (_isQueuedWhole)
            {
                _content.Clear();
                (_savedSize, _isQueuedWhole) = (0, false);
            }

            _content.Write(_queued.Written);
            _queued.Clear();
            return _addedCount;
        }
    }
}
