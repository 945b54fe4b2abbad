using System;
using Serf.Cluster;
using Serf.Posix;
using Serf.Primitives;

namespace Serf.Agent.Store;

/// <summary>The file of a <see cref="VoteBook"/>, in the directory of the event store.</summary>
internal static class VoteFile
{
    /// <param name="runner">Its thread waits for the disk.</param>
    /// <exception cref="SerfException">The file cannot be read, or a later version wrote it.</exception>
    public static VoteBook Open(string path, IStoreRunner runner, ILog log)
    {
        string? lastFault = null;
        return new VoteBook(
            RecordFile.Read(path, Limits.OnceFileSizeMax),
            Write,
            static () => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            static () => Environment.TickCount64,
            log);

        void Write(byte[] bytes, bool replaces, Action<string?> ended) => runner.Run((_, _) =>
        {
            int error = replaces ? AtomicFile.TryWrite(path, bytes) : RecordFile.Append(path, bytes);
            string? fault = error == 0 ? null : $"write {path}: {Spawn.ErrorText(error)}";
            if (fault is not null && fault != lastFault)
            {
                log.Write(LogLevel.Err, "serf: Once: cannot vote: " + fault);
            }

            lastFault = fault;
            return _ => ended(fault);
        });
    }
}
