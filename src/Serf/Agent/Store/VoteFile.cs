using System;
using Serf.Agent.Files;
using Serf.Cluster.Once;
using Serf.Cluster.Store.Pipeline;
using Serf.Linux.Interop;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Store;

/// <summary>The file of a <see cref="VoteStore"/>, in the directory of the event store.</summary>
internal static class VoteFile
{
    /// <summary>The limits of <see cref="VoteStore"/> keep the file smaller.</summary>
    private const int SizeMax = 512 << 20;

    /// <param name="runner">Its thread waits for the disk.</param>
    /// <exception cref="Primitives.SerfException">The file cannot be read, or a later version wrote it.</exception>
    public static VoteStore Open(string path, IStoreRunner runner, ILog log)
    {
        string? lastError = null;
        return new VoteStore(
            RecordFile.Read(path, SizeMax),
            Write,
            static () => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            static () => Environment.TickCount64,
            log);

        void Write(byte[] bytes, bool replaces, Action<string?> onCompleted) => runner.Run((_, _) =>
        {
            int error = replaces ? AtomicFile.WriteOrErrno(path, bytes) : RecordFile.Append(path, bytes);
            string? failure = error == 0 ? null : $"write {path}: {Errno.Text(error)}";
            if (failure is not null && failure != lastError)
            {
                log.Write(LogLevel.Err, "serf: Once: cannot vote: " + failure);
            }

            lastError = failure;
            return _ => onCompleted(failure);
        });
    }
}
