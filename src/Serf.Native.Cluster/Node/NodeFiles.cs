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
    private const string KeyHistoryName = "key-history";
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
    private KeyHistory _keyHistory = new(null);

    // Each write takes the latest keys, so a change beyond the limit still reaches the file.
    private volatile SavedKeys? _keys;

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

    /// <summary>The saved keys, and those of the configuration that the node has never had.</summary>
    /// <exception cref="IOException">A file cannot be read, or has another format.</exception>
    public Keyring LoadKeys(List<byte[]> configured)
    {
        Keyring? saved = ReadKeyring();
        byte[]? history = saved is null ? null : _directory.Read(KeyHistoryName);
        _keyHistory = new KeyHistory(history);
        Keyring keyring = saved ?? new();

        // Release 1.18 kept no history, so the cluster may have removed any key that its keyring lacks.
        bool isUpgraded = saved is not null && history is null;
        List<byte[]> unused = configured.FindAll(key => !isUpgraded && !keyring.Has(key) && !_keyHistory.Has(key));
        unused.ForEach(key => keyring.Add(key));

        // A saved primary key that is still configured stays: the cluster may not have the new one yet.
        _ = unused is [{ } first, ..] && first == configured[0]
            && !configured.Exists(key => keyring.KeyAt(0).SequenceEqual(key)) && keyring.Use(first);
        if (configured.Count > 0 && !configured.Exists(key => keyring.Has(key)))
        {
            _log.Write(
                LogLevel.Warn,
                "serf: Ignoring EncryptionKey: other keys have replaced it. To use it, delete the file 'keyring' in "
                + "the DataDirectory");
        }

        // An unused key reaches the history's file only with a change of the keyring, so each start tries it again.
        _keyHistory.Add(keyring);
        configured.ForEach(key => _keyHistory.Add(key));
        if (isUpgraded)
        {
            _directory.Replace(KeyHistoryName, _keyHistory.Content);
        }

        return keyring;
    }

    public void SaveKeyring(Keyring keyring, Action<string?, Instant> onSaved, Instant now)
    {
        const string Failed = "Failed to write keyring file: ";
        _keyHistory.Add(keyring);
        _keys = new SavedKeys(Encoding.ASCII.GetBytes(KeyringText.Of(keyring)), _keyHistory.Content);
        if (Interlocked.Increment(ref _keyringWriteCount) > KeyringWriteCountMax)
        {
            Interlocked.Decrement(ref _keyringWriteCount);
            onSaved(Failed + "too many changes wait for the disk", now);
            return;
        }

        _host.RunOnDisk(() =>
        {
            Interlocked.Decrement(ref _keyringWriteCount);

            // The history comes first, or a crash could bring a removed key back.
            SavedKeys keys = _keys!;
            string? error = Write(KeyHistoryName, keys.History, replaces: true, syncs: true)
                ?? Write(KeyringName, keys.Keyring, replaces: true, syncs: true);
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

    /// <returns>Null if the keys were never changed.</returns>
    /// <exception cref="IOException">The file cannot be read, or is not a keyring.</exception>
    private Keyring? ReadKeyring()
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

    private sealed record SavedKeys(byte[] Keyring, byte[] History);
}
