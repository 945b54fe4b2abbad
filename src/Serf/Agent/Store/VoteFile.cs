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
            Read(path), Write, static () => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), log);

        void Write(byte[] bytes, bool replaces, Action<string?> ended) => runner.Run((_, _) =>
        {
            int error = replaces ? AtomicFile.TryWrite(path, bytes) : Append(path, bytes);
            string? fault = error == 0 ? null : $"write {path}: {Spawn.ErrorText(error)}";
            if (fault is not null && fault != lastFault)
            {
                log.Write(LogLevel.Err, "serf: Once: cannot vote: " + fault);
            }

            lastFault = fault;
            return _ => ended(fault);
        });
    }

    private static ReadOnlySpan<byte> Read(string path)
    {
        int descriptor = Libc.OpenFile(path, Libc.OpenReadOnly);
        int error = descriptor == -Libc.ErrorNotFound ? 0 : Math.Max(-descriptor, 0);
        byte[] content = [];
        int count = 0;
        if (descriptor >= 0 && Libc.TryGetFacts(descriptor, out FileFacts facts))
        {
            content = new byte[Math.Min(facts.Size, Limits.OnceFileSizeMax)];
            error = Libc.ReadAt(descriptor, 0, content, out count);
        }

        Spawn.Close(ref descriptor);
        return AtomicFile.Fault(path, error) is { } fault
            ? throw new SerfException(fault)
            : content.AsSpan(0, count);
    }

    // A deleted file is not created here. The book writes all of it again after the fault.
    private static int Append(string path, byte[] bytes)
    {
        int descriptor = Libc.OpenFile(path, Libc.OpenWriteOnly | Libc.OpenAppend);
        int error = descriptor < 0 ? -descriptor : Libc.WriteAll(descriptor, bytes, out _);
        error = error != 0 ? error : Libc.SyncFile(descriptor);
        Spawn.Close(ref descriptor);
        return error;
    }
}
