using System;
using System.Threading;
using Microsoft.Win32.SafeHandles;
using Serf.Cluster.Handlers;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives.Text;

namespace Serf.Agent.Handlers;

/// <summary>
/// The file is written before the next run begins. If the agent is killed, the handler therefore repeats only
/// the interrupted run. A copy is used if the file is damaged.
/// </summary>
internal sealed class CheckpointFile(CheckpointDirectory directory, HandlerKey key) : HandlerCheckpoint(key)
{
    private readonly byte[] _written = new byte[HandlerProgress.StoredSize];
    private readonly Lock _syncLock = new();
    private HandlerKey? _writtenKey;
    private bool _isSetAside;
    private string _path = "";
    private volatile SafeFileHandle? _file;
    private string _copyPath = "";
    private SafeFileHandle? _copy;
    private volatile bool _isSynced = true;

    /// <summary>Takes ownership of the file and its copy. Until then nothing is saved.</summary>
    public void Attach(string path, int descriptor, string copyPath)
    {
        _path = path;
        _file = new SafeFileHandle(descriptor, ownsHandle: true);
        _copyPath = copyPath;
        _copy = Open(copyPath);
    }

    public override string? Save()
    {
        if (_file is not { } file)
        {
            return null;
        }

        WriteKey(file);
        Span<byte> present = stackalloc byte[HandlerProgress.StoredSize];
        Progress.Write(present);
        if (present.SequenceEqual(_written))
        {
            return null;
        }

        int error = Libc.WriteAt(DescriptorOf(file), 0, present);
        _isSynced = false;
        if (error != 0)
        {
            return Error(error);
        }

        present.CopyTo(_written);
        _ = _copy is null ? 0 : Libc.WriteAt(DescriptorOf(_copy), 0, present);
        return null;
    }

    public override string? Sync()
    {
        // Otherwise a thread would take the file for synced while the sync of another is still under way.
        lock (_syncLock)
        {
            return SyncIfChanged();
        }
    }

    /// <summary>The event store recreates the directory if it was deleted.</summary>
    public override void Restore()
    {
        if (_file is { } file && Libc.IsDeleted(DescriptorOf(file)) && Open(_path) is { } fresh)
        {
            file.Dispose();
            _copy?.Dispose();
            _file = fresh;
            _copy = Open(_copyPath);
            _written.AsSpan().Clear();
            _writtenKey = null;
        }
    }

    public override void Dispose()
    {
        _file?.Dispose();
        _copy?.Dispose();
        (_file, _copy) = (null, null);
    }

    private static int DescriptorOf(SafeFileHandle file) => (int)file.DangerousGetHandle();

    private static SafeFileHandle? Open(string path)
    {
        int descriptor = CheckpointDirectory.OpenFile(path);
        return descriptor < 0 ? null : new SafeFileHandle(descriptor, ownsHandle: true);
    }

    private string? SyncIfChanged()
    {
        if (_isSynced || _file is not { } file)
        {
            return null;
        }

        // Before the call, because it may miss what Save writes meanwhile.
        _isSynced = true;
        bool isHeld = false;
        try
        {
            file.DangerousAddRef(ref isHeld);
            int error = Libc.SyncFile(DescriptorOf(file));
            if (error == 0)
            {
                return null;
            }

            _isSynced = false;
            return Error(error);
        }
        catch (ObjectDisposedException)
        {
            // The handler was removed.
            return null;
        }
        finally
        {
            if (isHeld)
            {
                file.DangerousRelease();
            }
        }
    }

    private string Error(int error) => $"write {_path}: {Errno.Text(error)}";

    // The name of the file comes from the key, and the key as text follows the progress. The file is renamed
    // first: after a crash between the two steps, the handler finds the file by name.
    private void WriteKey(SafeFileHandle file)
    {
        if (Key == _writtenKey && IsRemoved == _isSetAside)
        {
            return;
        }

        string path = directory.PathOf(Key, IsRemoved);
        if (path != _path)
        {
            _ = Libc.MoveFile(_path, path);
            _path = path;
        }

        string copyPath = directory.CopyOf(Key);
        if (copyPath != _copyPath)
        {
            _ = Libc.MoveFile(_copyPath, copyPath);
            _copyPath = copyPath;
        }

        if (Key != _writtenKey)
        {
            int descriptor = DescriptorOf(file);
            _ = Libc.CutFile(descriptor, HandlerProgress.StoredSize);
            _ = Libc.WriteAt(descriptor, HandlerProgress.StoredSize, ByteText.ToBytes(Key.ToString()));
        }

        (_writtenKey, _isSetAside, _isSynced) = (Key, IsRemoved, false);
    }
}
