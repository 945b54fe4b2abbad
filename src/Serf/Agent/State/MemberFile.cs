using System;
using System.Buffers.Binary;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Host;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.State;

/// <summary>
/// The file of members: in the event store, or else next to the snapshot. The agent also runs if it
/// cannot read or write the file.
/// </summary>
internal static class MemberFile
{
    public const string Suffix = ".members";

    /// <summary>Bytes of their file: enough for the longest names and tags.</summary>
    private const int SizeMax =
        (Limits.PersistedMemberCountMax + Limits.FormerTagsCountMax) * (Limits.NameSizeMax + (3 * Limits.MetaSizeMax));

    private const int MachineIdSize = 32;

    /// <param name="schedule">Does work soon, on a thread that may wait for the disk.</param>
    public static void Open(
        AgentConfig config, SerfNode node, NodeLoop loop, Action<Action> schedule, ILog log)
    {
        string path = PathOf(config);
        int lastError = 0;
        if (path.Length > 0)
        {
            node.KeepMembers(Read(path, log), Write, MonotonicClock.Now, PlaceOf(path));
        }

        void Write(byte[] content, Action onCompleted) => schedule(() =>
        {
            int error = AtomicFile.WriteOrErrno(path, content);
            if (error != 0 && error != lastError)
            {
                log.Write(
                    LogLevel.Warn,
                    $"agent: Cannot save the members: write {path}: {Errno.Text(error)}");
            }

            lastError = error;
            loop.Mailbox.PostAtOnce(_ => onCompleted());
        });
    }

    /// <summary>The hostname, unless the node knows another member of that name. It then keeps its own.</summary>
    public static string NameFor(string hostName, AgentConfig config, ConfigWarnings warnings)
    {
        string path = PathOf(config);
        ByteString last = path.Length == 0
            ? default
            : PersistedMembers.OwnerBeside(ByteString.FromText(hostName), Read(path, log: null), PlaceOf(path));
        if (last.IsEmpty)
        {
            return hostName;
        }

        warnings.Add(
            $"the hostname {hostName} is the name of another member, so this node is still called {last}. "
            + $"To take that member's place, set node_name to {hostName}");
        return last.ToString();
    }

    /// <returns>Empty if the agent has no such file.</returns>
    public static string PathOf(AgentConfig config) =>
        config.Get(Settings.EventStore) is { Length: > 0 } store ? Path.Join(store, "members")
        : config.Get(Settings.SnapshotPath) is { Length: > 0 } snapshot ? snapshot + Suffix
        : "";

    /// <returns>A fingerprint of the file's directory on this machine; 0 if it cannot be taken.</returns>
    public static ulong PlaceOf(string path, string machineIdPath = "/etc/machine-id")
    {
        // The number of the device is left out, because it may change with a reboot or a new container.
        if (!Libc.TryStat(Path.Join(Path.GetDirectoryName(path), "."), out FileStat directory))
        {
            return 0;
        }

        Span<byte> inode = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(inode, directory.Inode);
        try
        {
            return BucketChecksums.HashOf(inode, RecordFile.Read(machineIdPath, MachineIdSize)) | 1;
        }
        catch (SerfException)
        {
            return 0;
        }
    }

    private static ReadOnlySpan<byte> Read(string path, ILog? log)
    {
        try
        {
            return RecordFile.Read(path, SizeMax);
        }
        catch (SerfException exception)
        {
            log?.Write(LogLevel.Warn, "agent: Cannot load the members: " + exception.Message);
            return default;
        }
    }
}
