using System;
using System.Collections.Generic;
using System.IO;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Threading;
using Serf.Cluster;
using Serf.Cluster.Persistence;
using Serf.Cluster.Snapshot;
using Serf.Hosts;
using Serf.Once;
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
    private const string MembersName = "members";
    private const int KeyringWriteCountMax = 64;

    // Years of daily rotations. Configured keys are added at each start, so they are never the oldest.
    private const int KeyHistoryCountMax = 4096;

    private readonly INodeDirectory _directory;
    private readonly StateDirectory _files;
    private readonly StateFile _keyHistoryFile;
    private readonly INodePlatform _host;
    private readonly ILog _log;
    private readonly SnapshotWriter _writer;
    private int _pendingSize;
    private int _pendingSyncCount;
    private bool _hasGap;
    private int _keyringWriteCount;

    // Tells a configured key that the cluster has removed from one that it has installed while the node was down.
    private KeyList _keyHistory = new(FileContent.Missing, KeyHistoryCountMax);

    // Each write takes the latest keys, so a change beyond the limit still reaches the file.
    private volatile SavedKeys? _keys;

    // Used by the disk's thread only.
    private long _snapshotSize;

    /// <exception cref="IOException">A file cannot be read.</exception>
    /// <exception cref="SerfException">The votes are of a later version, or cannot be read.</exception>
    public NodeFiles(INodeDirectory directory, INodePlatform host, ILog log)
    {
        (_directory, _host, _log) = (directory, host, log);
        _files = new StateDirectory(directory);
        _keyHistoryFile = new StateFile(_files, KeyHistoryName, new KeyListFormat("serf-key-history "));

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
        Votes = new VoteStore(_files, RunOnDisk, () => host.WallTime, () => host.Now.Nanoseconds / 1_000_000, log);
    }

    public SnapshotLog Snapshot { get; }

    public VoteStore Votes { get; }

    /// <summary>The saved keys, and those of the configuration that the node has never had.</summary>
    /// <exception cref="IOException">The keyring cannot be read, or has another format.</exception>
    /// <exception cref="SerfException">The history is of a later version, or cannot be read or written.</exception>
    public Keyring LoadKeys(List<byte[]> configured)
    {
        Keyring? saved = ReadKeyring();
        FileContent history = _keyHistoryFile.Open(_log);

        // Without a keyring the history begins anew: the operator deletes the keyring to use a removed key again.
        _keyHistory = new KeyList(saved is null ? FileContent.Missing : history, KeyHistoryCountMax);
        Keyring keyring = saved ?? new();

        // Release 1.18 kept no history, so the cluster may have removed any key that its keyring lacks.
        bool isUpgraded = saved is not null && history.IsMissing;
        List<byte[]> unused = configured.FindAll(
            key => !isUpgraded && !keyring.Has(key) && !_keyHistory.Has(SHA256.HashData(key)));
        unused.ForEach(key => keyring.Add(key));

        // A saved primary key that is still configured stays: the cluster may not have the new one yet.
        if (unused is [{ } first, ..] && first == configured[0]
            && !configured.Exists(key => keyring.KeyAt(0).SequenceEqual(key)))
        {
            keyring.Use(first);
        }

        if (configured.Count > 0 && !configured.Exists(key => keyring.Has(key)))
        {
            _log.Write(
                LogLevel.Warn,
                "serf: Ignoring EncryptionKey: other keys have replaced it. To use it, delete the file 'keyring' in "
                + "the DataDirectory");
        }

        // An unused key reaches the history's file only with a change of the keyring, so each start tries it again.
        AddToHistory(keyring);
        configured.ForEach(key => _keyHistory.Add(SHA256.HashData(key)));
        if (isUpgraded && WriteHistory(_keyHistory.Body) is { } error)
        {
            throw new SerfException(error);
        }

        return keyring;
    }

    public void SaveKeyring(Keyring keyring, Action<string?, Instant> onSaved, Instant now)
    {
        const string Failed = "Failed to write keyring file: ";
        AddToHistory(keyring);
        _keys = new SavedKeys(Encoding.ASCII.GetBytes(KeyringText.Of(keyring)), _keyHistory.Body);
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
            string? error = WriteHistory(keys.History) ?? _files.Replace(KeyringName, keys.Keyring);
            _host.Post(end => onSaved(error is null ? null : Failed + error, end));
        });
    }

    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public void KeepMembers(SerfNode node) => node.KeepMembers(_files, MembersName, RunOnDisk, _host.Now);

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

    string? ISnapshotDisk.Sync() => _files.AppendSynced(SnapshotName, []);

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
        string? error = replaces
            ? _files.Replace(SnapshotName, bytes)
            : _files.Append(SnapshotName, bytes, syncs: false);
        if (error is null)
        {
            _snapshotSize = (replaces ? 0 : _snapshotSize) + bytes.Length;
        }

        return error;
    }

    private void AddToHistory(Keyring keyring)
    {
        for (int index = 0; index < keyring.Count; index++)
        {
            _keyHistory.Add(SHA256.HashData(keyring.KeyAt(index)));
        }
    }

    /// <param name="body">Null leaves a damaged file as it is.</param>
    private string? WriteHistory(byte[]? body) => body is null ? null : _keyHistoryFile.Replace(body);

    private void RunOnDisk(Func<string?> work, Action<string?, Instant> onCompleted) => _host.RunOnDisk(() =>
    {
        string? error = work();
        _host.Post(now => onCompleted(error, now));
    });

    private sealed record SavedKeys(byte[] Keyring, byte[]? History);
}
