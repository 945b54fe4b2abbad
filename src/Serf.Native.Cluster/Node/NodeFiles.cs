using System;
using System.Collections.Generic;
using System.IO;
using System.Text;
using System.Text.Json;
using System.Threading;
using Serf.Cluster;
using Serf.Cluster.Once;
using Serf.Cluster.Snapshot;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Crypto;

namespace Serf.Native.Node;

/// <summary>
/// The snapshot, keyring, votes and members of a node, in the agent's formats. The node's thread reads them before the
/// start, and never waits for a write.
/// </summary>
internal sealed class NodeFiles : ISnapshotStore, ISnapshotDisk
{
    private const string SnapshotName = "snapshot";
    private const string KeyringName = "keyring";
    private const string VotesName = "votes";
    private const string MembersName = "members";
    private const int KeyringWriteCountMax = 64;

    private readonly INodeDirectory _directory;
    private readonly INodeHost _host;
    private readonly ILog _log;
    private readonly SnapshotWriter _writer;
    private int _pendingSize;
    private int _pendingSyncCount;
    private bool _hasGap;
    private int _keyringWriteCount;

    // Each write takes the latest keys, so a change beyond the limit still reaches the file.
    private volatile string _keyringText = "";

    // Used by the disk's thread only.
    private long _snapshotSize;
    private string? _lastError;

    /// <exception cref="IOException">A file cannot be read.</exception>
    /// <exception cref="SerfException">A later version has written the votes.</exception>
    public NodeFiles(INodeDirectory directory, INodeHost host, ILog log)
    {
        (_directory, _host, _log) = (directory, host, log);

        // Every orderly end of an application is a leave, after which it must still find its cluster.
        SnapshotReader reader = new(rejoinAfterLeave: true, log);
        byte[]? content = directory.Read(SnapshotName);
        if (content is null)
        {
            directory.Replace(SnapshotName, []);
        }

        reader.Read(content);
        _snapshotSize = content?.Length ?? 0;
        Snapshot = new SnapshotLog(this, reader.Finish(), log);
        _writer = new SnapshotWriter(this, report => host.Post(now => report(Snapshot, now)));
        Votes = new VoteStore(
            directory.Read(VotesName), WriteVotes, () => host.WallTime, () => host.Now.Nanoseconds / 1_000_000, log);
    }

    public SnapshotLog Snapshot { get; }

    public VoteStore Votes { get; }

    /// <returns>Null if the keys were never changed.</returns>
    /// <exception cref="IOException">The file cannot be read, or is not a keyring.</exception>
    public Keyring? ReadKeyring()
    {
        if (_directory.Read(KeyringName) is not { } content)
        {
            return null;
        }

        const string Invalid = "the file 'keyring' is not a JSON list of keys";
        try
        {
            using JsonDocument json = JsonDocument.Parse(content);
            Keyring keyring = new();
            List<JsonElement> keys = [.. json.RootElement.EnumerateArray()];
            return keys.Count > 0 && keys.TrueForAll(key => keyring.Add(key.GetBytesFromBase64()))
                ? keyring
                : throw new IOException(Invalid);
        }
        catch (Exception exception) when (exception is JsonException or InvalidOperationException or FormatException)
        {
            throw new IOException(Invalid);
        }
    }

    public void SaveKeyring(Keyring keyring, Action<string?, Instant> onSaved, Instant now)
    {
        const string Failed = "Failed to write keyring file: ";
        _keyringText = KeyringText.Of(keyring);
        if (Interlocked.Increment(ref _keyringWriteCount) > KeyringWriteCountMax)
        {
            Interlocked.Decrement(ref _keyringWriteCount);
            onSaved(Failed + "too many changes wait for the disk", now);
            return;
        }

        _host.RunOnDisk(() =>
        {
            Interlocked.Decrement(ref _keyringWriteCount);
            string? error = Write(KeyringName, Encoding.ASCII.GetBytes(_keyringText), replaces: true, syncs: true);
            _host.Post(end => onSaved(error is null ? null : Failed + error, end));
        });
    }

    public void KeepMembers(SerfNode node) => node.KeepMembers(
        _directory.Read(MembersName),
        (content, onCompleted) => _host.RunOnDisk(() =>
        {
            Report(Write(MembersName, content, replaces: true, syncs: true), "serf: Cannot save the members: ");
            _host.Post(_ => onCompleted());
        }),
        _host.Now);

    bool ISnapshotStore.Append(ReadOnlySpan<byte> lines)
    {
        _hasGap |= Volatile.Read(ref _pendingSize) + lines.Length > SnapshotWriter.PendingSizeMax;
        if (!_hasGap)
        {
            byte[] copy = lines.ToArray();
            Interlocked.Add(ref _pendingSize, copy.Length);
            _host.RunOnDisk(() =>
            {
                Interlocked.Add(ref _pendingSize, -copy.Length);
                _writer.Check();
                _writer.Append(copy);
            });
        }

        return !_hasGap;
    }

    void ISnapshotStore.Replace(ByteBuffer content)
    {
        byte[] copy = content.Written.ToArray();
        content.Dispose();
        _hasGap = false;
        _host.RunOnDisk(() => _writer.Replace(copy));
    }

    // Of several that wait, only the last one goes to the disk.
    void ISnapshotStore.Sync()
    {
        Interlocked.Increment(ref _pendingSyncCount);
        _host.RunOnDisk(() =>
        {
            if (Interlocked.Decrement(ref _pendingSyncCount) == 0)
            {
                _writer.Sync();
            }
        });
    }

    string? ISnapshotDisk.Append(ReadOnlySpan<byte> lines) => WriteSnapshot(lines, replaces: false);

    string? ISnapshotDisk.Replace(ReadOnlySpan<byte> content) => WriteSnapshot(content, replaces: true);

    string? ISnapshotDisk.Sync() => Write(SnapshotName, [], replaces: false, syncs: true);

    bool ISnapshotDisk.IsInPlace() => _directory.SizeOf(SnapshotName) >= _snapshotSize;

    private string? WriteSnapshot(ReadOnlySpan<byte> bytes, bool replaces)
    {
        string? error = Write(SnapshotName, bytes, replaces, syncs: replaces);
        _snapshotSize = error is not null ? _snapshotSize : (replaces ? 0 : _snapshotSize) + bytes.Length;
        return error;
    }

    private void WriteVotes(byte[] bytes, bool replaces, Action<string?> onCompleted) => _host.RunOnDisk(() =>
    {
        string? error = Write(VotesName, bytes, replaces, syncs: true);
        Report(error, "serf: Once: cannot vote: ");
        _host.Post(_ => onCompleted(error));
    });

    /// <returns>Null, or the error.</returns>
    private string? Write(string name, ReadOnlySpan<byte> bytes, bool replaces, bool syncs)
    {
        try
        {
            if (replaces)
            {
                _directory.Replace(name, bytes);
            }
            else
            {
                _directory.Append(name, bytes, syncs);
            }

            return null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return exception.Message;
        }
    }

    private void Report(string? error, string prefix)
    {
        if (error is not null && error != _lastError)
        {
            _log.Write(LogLevel.Err, prefix + error);
        }

        _lastError = error;
    }
}
