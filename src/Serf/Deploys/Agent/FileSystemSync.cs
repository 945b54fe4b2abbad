using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Agent.Files;
using Serf.Linux.Interop;
using Serf.Linux.Runtime;
using Serf.Primitives.Text;

namespace Serf.Deploys.Agent;

/// <summary>
/// Waits until the file systems have written what a deploy has installed (<c>docs/protocol/kept.md#runs</c>). A sync
/// cannot be interrupted, so each runs on a thread of its own, which stays behind if it hangs. One thread owns this.
/// </summary>
/// <param name="needed">Paths on the file systems without which no run succeeds.</param>
internal sealed class FileSystemSync(List<string> needed, Action<string> warn)
{
    // The last sync of each path. The empty one stands for all file systems.
    private readonly Dictionary<string, ManualResetEventSlim> _last = [];

    /// <summary>How long a file system may take that is not needed.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a needed one may take. A slow disk writes a large release in this time.</summary>
    public TimeSpan NeededTimeMax { get; init; } = TimeSpan.FromMinutes(5);

    public Action SyncAll { get; init; } = Libc.SyncFileSystems;

    public Action<string> SyncOne { get; init; } = Libc.SyncFileSystemOf;

    public Func<List<string>> ListMounts { get; init; } = MountTable.ReadWritable;

    /// <returns>Null, or why the run has failed.</returns>
    public string? Run()
    {
        // Only this call also reaches the file systems that the agent cannot see or open.
        if (!Hangs("") && Start("", SyncAll).Wait(Patience))
        {
            return null;
        }

        foreach (string path in needed)
        {
            ManualResetEventSlim done = Start(path, () => SyncOne(path));
            if (done.Wait(Patience))
            {
                continue;
            }

            warn($"agent: The deploy waits for the sync of the file system of {path}");
            if (!done.Wait(NeededTimeMax - Patience))
            {
                return $"the sync of the file system of {path} has not ended in {GoDuration.ToText(NeededTimeMax)}";
            }
        }

        SyncOthers();
        return null;
    }

    private void SyncOthers()
    {
        List<string> mounts = ListMounts();
        long deadline = Environment.TickCount64 + (long)Patience.TotalMilliseconds;
        List<ManualResetEventSlim> started =
            mounts.FindAll(path => !Hangs(path)).ConvertAll(path => Start(path, () => SyncOne(path)));
        foreach (ManualResetEventSlim done in started)
        {
            _ = done.Wait((int)Math.Max(deadline - Environment.TickCount64, 0));
        }

        foreach (string path in mounts.FindAll(Hangs))
        {
            warn($"agent: The sync of the file system {path} hangs. The deploy goes on without it");
        }
    }

    private bool Hangs(string path) => _last.GetValueOrDefault(path) is { IsSet: false };

    private ManualResetEventSlim Start(string path, Action sync)
    {
        ManualResetEventSlim done = new();
        _last[path] = done;
        new DiskWorker("sync", idleMilliseconds: 1).Run(() =>
        {
            sync();
            done.Set();
        });
        return done;
    }
}
