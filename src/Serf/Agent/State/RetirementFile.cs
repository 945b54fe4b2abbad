using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster.Members;
using Serf.Linux.Interop;
using Serf.Linux.Runtime;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.State;

/// <summary>
/// Records that <c>serf leave</c> has retired a lasting node, so that no service manager brings it back
/// (<c>docs/operations.md#stop-retire-or-remove</c>). Only the existence of the file counts.
/// </summary>
internal sealed class RetirementFile(AgentConfig config)
{
    /// <summary>EX_CONFIG of <c>sysexits.h</c>. The packaged unit does not restart the agent after it.</summary>
    public const int ExitCode = 78;

    public const string Suffix = ".retired";

    // The snapshot comes first, because the manual has the event store of a removed worker deleted.
    private readonly string _path =
        config.Get(Settings.SnapshotPath) is { Length: > 0 } snapshot ? snapshot + Suffix
        : config.StorePath is { Length: > 0 } store ? Path.Join(store, "retired")
        : "";

    /// <summary>Why no service and no setup may bring the node back; null if it is not retired.</summary>
    public string? Refusal => IsKept && Exists ? Explanation : null;

    /// <summary>
    /// Only such a start ends a retirement while the file exists. The terminal of a container's process 1 does not
    /// count, because the engine provides it at each automatic restart too.
    /// </summary>
    public static bool IsStartFromTerminal => Terminal.HasControlling() && Libc.SessionOf(0) != 1;

    private bool IsKept => config.Lifetime == NodeLifetime.Lasting && _path.Length > 0;

    private bool Exists => Libc.TryStat(_path, followsLinks: false, out _);

    private string Explanation => "'serf leave' has retired this node. To return to the cluster, delete "
        + $"{Path.GetFullPath(_path)} and start the agent";

    /// <summary>Waits for the disk.</summary>
    public void Write(ILog log)
    {
        if (!IsKept)
        {
            return;
        }

        int error = AtomicFile.WriteOrErrno(_path, "serf-retired-1\n"u8);
        log.Write(
            error == 0 ? LogLevel.Info : LogLevel.Err,
            error == 0
                ? "agent: " + Explanation
                : "agent: Cannot record the retirement, so the next start rejoins: " + AtomicFile.Error(_path, error));
    }

    /// <summary>The node is set up anew, and must not wait for the peers that it kept for its return.</summary>
    public void RemoveWithPeers()
    {
        if (Exists)
        {
            Libc.RemoveFile(MemberFile.PathOf(config));
            Libc.RemoveFile(config.Get(Settings.SnapshotPath));
            Libc.RemoveFile(config.Get(Settings.SnapshotPath) + ChangedTagsFile.Suffix);
            Libc.RemoveFile(_path);
        }
    }

    /// <summary>The node is a member again.</summary>
    public void Remove(ILog log)
    {
        if (Exists)
        {
            log.Write(LogLevel.Warn, "agent: 'serf leave' had retired this node. It now returns to the cluster");
            Libc.RemoveFile(_path);
        }
    }
}
